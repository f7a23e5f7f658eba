"""Draws the availability model's scenes: workloads, nodes and their drains.

Every duration is drawn here, so the plays with and without Usher get the same ones.
"""

import math
import random
from dataclasses import dataclass, fields, replace
from enum import StrEnum
from typing import NamedTuple

from tests.fakes.hold_cluster import BEGIN
from tests.fakes.lagging_watch import CONTROLLER, GATE, Lag
from tests.fakes.wrong_clock import WrongDate
from tests.gate.model.availability_rollouts import Strategy
from tests.gate.model.callers import STYLES

PER_CLUSTER = 12
"""The pods of one scene. Each counts as a schedule."""
SPARE = "spare"
"""The node that nothing drains."""
NEW_NODE = "new"
NEVER = math.inf
LONG_LIMIT = 12 * 3600
"""An ``atMost`` that no drain of a healthy workload reaches."""
ALL_AT_ONCE = "all at once"
IN_GROUPS = "in two groups"
"""The tool calls for the second group when the first is gone, as Karpenter does."""


class Fault(NamedTuple):
    """The pod in one of a workload's places stops being ready."""

    place: int
    after: float
    """Seconds after the first drain begins. If negative, the pod was broken before."""
    is_lasting: bool
    """Whether the pod's replacements are broken too."""
    seconds: float = NEVER
    """When the pod recovers."""


class PassingPdb(NamedTuple):
    """A PDB that exists for a time, in seconds after the first drain begins."""

    created: float
    deleted: float
    max_unavailable: int


class Ban(StrEnum):
    """What one of the cluster's other admission rules denies for a workload."""

    EVICTION = "every eviction"
    USHERS_EVICTION = "evictions by Usher's controller"
    SCALING = "scaling"
    SCALE_DOWN = "scaling down"
    DELETION = "the deletion of pods by their ReplicaSet"


class Moment(StrEnum):
    """When an owner changes its workload. Only the first such moment counts."""

    ANY_TIME = "the first drain begins"
    TURN = "one of its pods gets a turn between two calls"
    GRACE = "one of its pods is evicted"
    SURGE = "surge adds a replica"
    NEW_LEADER = "the leader stops"
    BETWEEN_DRAINS = "a node has been drained"


class Action(StrEnum):
    SCALE = "scale"
    RESTART = "restart"
    RECREATE = "delete, and create again"
    PAUSE = "pause the rollout"
    QUOTA = "limit the number of pods"
    DELETE_POD = "delete the newest pod"


class Change(NamedTuple):
    moment: Moment
    after: float
    """Seconds after that moment. They can be negative for the beginning of the first drain."""
    action: Action
    replicas: int = 0
    """The new size, or a quota's limit. A quota also counts the pods that are stopping."""
    seconds: float = 0
    """How long a pause or a quota lasts, or the pods of a restart stay unready."""


@dataclass(frozen=True)
class WorkloadSpec:
    name: str
    kind: str
    nodes: tuple[str, ...]
    """For each of its places, the node of the first pod."""
    at_most: int
    recreation: float = 0.01
    """How long the workload's controller takes to create a replacement."""
    startup: float = 3
    grace: int = 0
    strategy: str = "RollingUpdate"
    is_tied: bool = False
    """Whether a replacement can run only on the node of the pod that it replaces."""
    untied_places: tuple[int, ...] = ()
    needs: str = ""
    """The workload that must have a ready pod before a replacement can start."""
    follows: bool = False
    """Whether running pods are also unready while that workload is down."""
    faults: tuple[Fault, ...] = ()
    stuck_nodes: tuple[str, ...] = ()
    """The nodes of the extra pods of a stuck rollout, which never become ready."""
    rollout_after: float = NEVER
    """When a single replica begins a rollout that gets stuck, in seconds after the first drain."""
    budget: int = 0
    """The ``maxUnavailable`` of its PDB, or 0 without a PDB."""
    passing_pdb: PassingPdb | None = None
    """Only for a workload without a ``budget``."""
    has_responder: bool = False
    busy_seconds: float = 0
    """For how long a second policy holds the pods. A Job then ends."""
    ban: Ban | None = None
    shares_pdb: bool = False
    """Whether the scene's one PDB with ``minAvailable: 1`` selects it. Not with a ``budget``."""
    reports_steps: bool = False
    """Whether a new pod's container is created in the first half of its start, and then runs."""
    pull_error: str = ""
    """With ``reports_steps``, what the status says in that first half."""
    changes: tuple[Change, ...] = ()
    """What its owner does. Such a workload is otherwise healthy."""
    is_ordered: bool = True
    """With ``changes``, whether a StatefulSet's pod management policy is ``OrderedReady``."""
    quota_seconds: float = 0
    """With ``changes``, for how long a quota denies its new pods."""
    quick_pods: int = 0
    """How many of its first places have pods that stop at once, despite their grace period."""
    lists_surge: bool = False
    conflict: str = ""
    """Why its new pods fit only a node that is added later, in the scheduler's words."""
    rolling_update: Strategy = Strategy()  # noqa: RUF009 - it is immutable
    quorum: int = 0
    """How many members must be up for any of them to be ready."""
    probe_seconds: float = 0
    """How long its pods stay ready without that quorum."""

    @property
    def size(self):
        return len(self.nodes)

    @property
    def quarter(self):
        return math.ceil(self.size / 4)

    @property
    def is_service(self):
        return self.kind != "Job"

    def max_unavailable(self, time):
        """Return the setting of the PDB that it has at ``time``, or None."""
        if (pdb := self.passing_pdb) and pdb.created <= time - BEGIN < pdb.deleted:
            return pdb.max_unavailable
        return self.budget or None

    def is_left_to_pdb(self, time):
        return self.max_unavailable(time) is not None and self.size > 1

    @property
    def takes_turns(self):
        return self.is_service and self.size > 1 and not self.budget


class Ending(StrEnum):
    """What happens to a drained node."""

    REBOOT = "reboot and uncordon"
    REPLACE = "remove, and add a new node"
    REMOVE = "remove"


class OnTimeout(StrEnum):
    FORCE = "delete the remaining pods"
    GIVE_UP = "uncordon and give up"
    START_OVER = "uncordon, and drain again after the pause"
    RESUME = "keep the cordon, and resume after the pause"


@dataclass(frozen=True)
class DrainSpec:
    node: str
    style: str = ALL_AT_ONCE
    ending: Ending = Ending.REBOOT
    boot_seconds: float = 5
    timeout: float | None = None
    """When the first attempt times out or is interrupted."""
    on_timeout: OnTimeout = OnTimeout.RESUME
    pause: float = 0


class AutoscalerSpec(NamedTuple):
    launches_first: bool
    """Whether a drain waits for the new node, as after a drift. After an expiry, it does not."""
    boot_seconds: float = 30


class BalancerSpec(NamedTuple):
    """A caller that wants only some of a node's pods, and does not cordon it."""

    excess: int
    """How many pods it wants to move."""
    per_cycle: float = math.inf


class WrongClocks(NamedTuple):
    """By how many seconds other machines' clocks are ahead."""

    kubelets: float
    api_server: float
    """It jumps just before the first drain."""
    date: WrongDate | None


@dataclass(frozen=True)
class Scene:
    workloads: tuple[WorkloadSpec, ...]
    drains: tuple[DrainSpec, ...]
    period: float = 5
    """The time between a tool's retries."""
    is_parallel: bool = False
    spare_room: float = math.inf
    """How many more pods fit on the spare node. The other nodes are full."""
    order: int = 0
    """The seed of the order in which the tools call for the pods."""
    has_surge: bool = True
    autoscaler: AutoscalerSpec | None = None
    """If set, the autoscaler is also the drain tool."""
    restarts: bool = False
    read_seconds: float | None = None
    may_read_volumes: bool = True
    lag: Lag | None = None
    balancer: BalancerSpec | None = None
    """If set, it takes the place of the drain tool, with one cycle in each ``period``."""
    taints: bool = False
    """Whether the tools use a ``NoSchedule`` taint of their own instead of a cordon."""
    clocks: WrongClocks | None = None
    may_read_scale: bool = True
    leaderless_seconds: float = 0
    """If set, the leader stops just after the first eviction, and the next starts so much later."""
    new_node_after: float = NEVER
    """When a node with room for every pod is added, in seconds after the first drain begins."""
    cleanup_seconds: float = 30
    """For how long Usher runs after the drains, so that it can undo a surge."""

    def is_controller_late(self, time):
        return bool(self.lag) and self.lag.process == CONTROLLER and self.lag.is_active(time)

    def seen_by_controller(self, time):
        """Return the time up to which all of the controller's caches are complete."""
        if not self.is_controller_late(time):
            return time
        return max(self.lag.start, time - self.lag.delay)

    def describe(self):
        return [
            _describe(self, skip=("workloads", "drains")),
            *map(_describe, self.workloads),
            *map(_describe, self.drains),
        ]


def _describe(spec, skip=()):
    """Leave out the fields that have their default."""
    shown = [
        f"{field.name}={value}"
        for field in fields(spec)
        if field.name not in skip and (value := getattr(spec, field.name)) != field.default
    ]
    return f"{type(spec).__name__}({', '.join(shown)})"


class _Chance(random.Random):
    def pick(self, *choices):
        return self.choice(choices)

    def happens(self, probability):
        return self.random() < probability


def draw(seed, theme=""):
    """Without a named theme, themes take turns, so that a short run has rare scenes."""
    if theme:
        return (SURGE_THEMES | TURN_THEMES)[theme](_Chance(seed))
    themes = (_anything, _healthy, _tied_beside_held, _resumed, _anything, _degraded)
    return themes[seed % len(themes)](_Chance(seed))


def _anything(chance, *given):
    """Draw a scene around the ``given`` workloads, which may use node-0 and the spare node."""
    nodes = [f"node-{number}" for number in range(chance.pick(1, 1, 2, 3))]
    workloads = list(given)
    for size in _sizes(chance, PER_CLUSTER - sum(each.size for each in given)):
        spec = _workload(chance, f"app{len(workloads)}", size, nodes)
        workloads.append(_with_trouble(chance, spec, workloads))
    restarts, read_seconds = chance.pick((False, None), (False, None), (False, 0.2), (True, None))
    return Scene(
        tuple(workloads),
        tuple(_drain(chance, node) for node in nodes),
        period=chance.pick(5, 5, 5, 10, 10, 10, 20, 20, 20, 65),
        is_parallel=chance.happens(0.5),
        spare_room=chance.pick(math.inf, math.inf, math.inf, 0, 2, 5),
        order=chance.randrange(1000),
        has_surge=chance.happens(0.8),
        restarts=restarts,
        read_seconds=read_seconds,
    )


def _healthy(chance):
    """Every replacement starts, so the drains must end without the help of ``atMost``."""
    scene = _anything(chance)
    nodes = [drain.node for drain in scene.drains]
    workloads = [
        replace(_workload(chance, f"app{number}", size, nodes), at_most=LONG_LIMIT)
        for number, size in enumerate(_sizes(chance, PER_CLUSTER))
    ]
    period = chance.pick(1, 1, 5, 5, 5, 5, 10, 20, 20, 20, 65, 65, 400)
    return replace(scene, workloads=tuple(workloads), spare_room=math.inf, period=period)


def _tied_beside_held(chance):
    database = WorkloadSpec(
        "db",
        chance.pick("StatefulSet", "StatefulSet", "Deployment"),
        ("node-0",) * chance.pick(1, 1, 1, 2),
        at_most=chance.pick(40, 120),
        strategy=chance.pick("RollingUpdate", "Recreate"),
        is_tied=True,
    )
    held = chance.pick(
        WorkloadSpec("job", "Job", ("node-0",), at_most=60, busy_seconds=150),
        WorkloadSpec("web", "Deployment", ("node-0",), at_most=90, startup=40, needs="db"),
        WorkloadSpec("web", "Deployment", ("node-0",) * 2, at_most=90, startup=40, needs="db"),
    )
    return _with_first_drain(_anything(chance, database, held), DrainSpec("node-0"))


def _standby_beside_held(chance):
    """Replicas on local volumes, of which the drained node has one or two."""
    here = ("node-0",) * chance.pick(1, 1, 1, 2)
    database = WorkloadSpec(
        "db",
        "StatefulSet",
        (*here, *(SPARE,) * chance.pick(1, 2, 3)),
        at_most=chance.pick(40, 120, 240),
        is_tied=True,
        untied_places=chance.pick((), (1,)),
        budget=chance.pick(0, 0, 1),
    )
    held = chance.pick(
        WorkloadSpec("job", "Job", ("node-0",), at_most=60, busy_seconds=150),
        WorkloadSpec("web", "Deployment", ("node-0",), at_most=90, startup=60),
        WorkloadSpec("web", "Deployment", ("node-0",) * 2, at_most=90, startup=60),
    )
    return _with_first_drain(_anything(chance, database, held), DrainSpec("node-0"))


def _resumed(chance):
    kind, size = chance.pick("StatefulSet", "Deployment"), chance.pick(3, 3, 4)
    store = WorkloadSpec("store", kind, ("node-0",) * size, at_most=90, startup=20)
    drain = DrainSpec("node-0", timeout=chance.pick(8, 18), pause=chance.pick(110, 160))
    return _with_first_drain(replace(_anything(chance, store), spare_room=math.inf), drain)


def _degraded(chance):
    nodes = (chance.pick(SPARE, SPARE, "node-0"), *("node-0",) * chance.pick(2, 3))
    fault = Fault(0, -600, is_lasting=True)
    kind = chance.pick("Deployment", "StatefulSet")
    broken = WorkloadSpec("broken", kind, nodes, at_most=180, faults=(fault,))
    stuck = WorkloadSpec("stuck", "Deployment", nodes[1:], at_most=180, stuck_nodes=nodes[:1])
    scene = replace(_anything(chance, broken, stuck), spare_room=math.inf)
    return _with_first_drain(scene, DrainSpec("node-0"))


def _autoscaled(chance):
    """An autoscaler replaces a full node whose replacements all start."""
    workloads = [
        WorkloadSpec(
            f"app{number}",
            chance.pick("Deployment", "Deployment", "Deployment", "StatefulSet"),
            ("node-0",) * size,
            at_most=LONG_LIMIT,
            startup=chance.pick(3, 20, 60, 60, 400 if size == 1 else 20),
            grace=chance.pick(0, 2, 30),
        )
        for number, size in enumerate(_sizes(chance, PER_CLUSTER))
    ]
    return Scene(
        tuple(workloads),
        (DrainSpec("node-0", ending=Ending.REMOVE),),
        period=10,
        spare_room=chance.pick(0, 0, 2, PER_CLUSTER),
        order=chance.randrange(1000),
        autoscaler=AutoscalerSpec(chance.happens(0.5), chance.pick(5, 30, 90)),
    )


def _bad_rollouts(chance):
    """Rollouts of single replicas begin before, during or after their surges."""
    singles = [
        WorkloadSpec(
            f"single{number}",
            "Deployment",
            ("node-0",),
            at_most=chance.pick(40, 130),
            startup=chance.pick(8, 25, 25, 60),
            grace=chance.pick(0, 2, 30),
            rollout_after=chance.uniform(0, 45),
        )
        for number in range(3)
    ]
    return replace(_anything(chance, *singles), spare_room=math.inf, has_surge=True)


def _healthy_deployments(chance, *sizes):
    return [
        WorkloadSpec(
            f"app{number}",
            "Deployment",
            ("node-0",) * size,
            at_most=chance.pick(90, 240),
            startup=chance.pick(3, 8, 25),
            grace=chance.pick(0, 2, 30),
        )
        for number, size in enumerate(sizes)
    ]


def _balanced(chance):
    """A descheduler moves some of a node's single replicas and pairs."""
    pairs = chance.pick(0, 0, 1, 3)
    workloads = _healthy_deployments(chance, *[2] * pairs, *[1] * (PER_CLUSTER - 2 * pairs))
    return Scene(
        tuple(workloads),
        (DrainSpec("node-0"),),
        period=chance.pick(10, 45, 120),
        order=chance.randrange(1000),
        restarts=chance.happens(0.25),
        balancer=BalancerSpec(chance.pick(1, 2, 4), chance.pick(1, math.inf)),
    )


def _late_answers(chance):
    """The controller answers a periodic caller late, whose next round may come after ``atMost``."""
    lag = Lag(CONTROLLER, "evictionholds", BEGIN - 5, BEGIN + chance.pick(5, 20, 60))
    return replace(_balanced(chance), period=chance.pick(45, 120, 300, 300), lag=lag)


def _wrong_clocks(chance):
    """Every replacement starts in time, whatever other machines' clocks say."""
    kubelets, api_server = chance.pick(900, 900, -900, 10**9), chance.pick(0, 0, 900, -900)
    date = None if api_server else WrongDate.draw(chance, BEGIN)
    return Scene(
        tuple(_healthy_deployments(chance, 2, 2, *[1] * (PER_CLUSTER - 4))),
        (DrainSpec("node-0"),),
        period=chance.pick(5, 10, 20),
        order=chance.randrange(1000),
        clocks=WrongClocks(kubelets, api_server, date),
    )


def _banned(chance):
    """Each admission rule applies to one single replica, and a pair may not be evicted.

    Another single replica and another pair have no rule.
    """
    bans = (*Ban, None, None, Ban.EVICTION)
    workloads = _healthy_deployments(chance, *[1] * len(Ban), 1, 2, 2)
    return Scene(
        tuple(replace(each, ban=ban) for each, ban in zip(workloads, bans, strict=True)),
        (DrainSpec("node-0", style=chance.pick(ALL_AT_ONCE, IN_GROUPS, *STYLES)),),
        period=chance.pick(5, 10, 20),
        order=chance.randrange(1000),
        restarts=chance.happens(0.25),
    )


SURGE_THEMES = {
    "autoscaler": _autoscaled,
    "rollouts": _bad_rollouts,
    "balancer": _balanced,
    "bans": _banned,
    "late": _late_answers,
    "clocks": _wrong_clocks,
}


def _late_cache(chance):
    """One cache is late while replicas take turns, and their replacements are slow to start."""
    kind, size = chance.pick("Deployment", "StatefulSet"), chance.pick(2, 2, 3)
    faults = chance.pick((), (), (Fault(0, chance.pick(-3, 12), is_lasting=False),))
    nodes = (SPARE if faults else "node-0", *("node-0",) * (size - 1))
    slow = WorkloadSpec("slow", kind, nodes, at_most=240, startup=100, faults=faults)
    watch = chance.pick(*[(CONTROLLER, "pods")] * len(_WATCHES), *_WATCHES)
    scene = replace(_anything(chance, slow), lag=_lag(chance, *watch))
    return _with_first_drain(scene, DrainSpec("node-0"))


def _passing_pdbs(chance):
    """Operators delete a PDB that blocks the drain, or add one. Usher may learn of it late."""
    workloads = [
        WorkloadSpec(
            f"guarded{number}",
            chance.pick("Deployment", "StatefulSet"),
            ("node-0",) * chance.pick(2, 2, 3),
            at_most=chance.pick(90, 240),
            startup=chance.pick(8, 40),
            passing_pdb=PassingPdb(created, chance.uniform(20, 60), chance.pick(0, 0, 1)),
        )
        for number, created in enumerate((-600, chance.pick(-600, -3, 7)))
    ]
    watch = chance.pick(CONTROLLER, CONTROLLER, GATE), "poddisruptionbudgets"
    scene = replace(_anything(chance, *workloads), lag=chance.pick(None, _lag(chance, *watch)))
    return _with_first_drain(scene, DrainSpec("node-0"))


def _tainted(chance):
    """A tool drains each node once, under a taint that Usher does not know."""
    scene = _tied_beside_held(chance)
    drains = tuple(replace(drain, timeout=None) for drain in scene.drains)
    return replace(scene, drains=drains, taints=True)


def _shared_pdb(chance):
    """One PDB selects a whole release, and the workers on the spare node always satisfy it."""
    kind, nodes = chance.pick("Deployment", "StatefulSet"), ("node-0",) * chance.pick(2, 2, 3, 5)
    web = WorkloadSpec("web", kind, nodes, 240, startup=chance.pick(8, 40), shares_pdb=True)
    worker = WorkloadSpec("worker", "Deployment", (SPARE,) * 2, 240, shares_pdb=True)
    return _anything(chance, web, worker)


TURN_THEMES = {
    "shared": _shared_pdb,
    "caches": _late_cache,
    "pdbs": _passing_pdbs,
    "standbys": _standby_beside_held,
    "taints": _tainted,
}
_SHARED_WATCHES = ("evictionholds", "evictions", "evictionrequests", "poddisruptionbudgets")
_WATCHES = [(process, each) for process in (GATE, CONTROLLER) for each in _SHARED_WATCHES]


def _lag(chance, process, resource):
    start = BEGIN + chance.pick(-5, -5, 0.3, chance.uniform(0, 30))
    return Lag(process, resource, start, start + chance.pick(90, 140), chance.pick(10, 60, NEVER))


def _with_first_drain(scene, drain):
    return replace(scene, drains=(drain, *scene.drains[1:]))


def _sizes(chance, total):
    while total:
        size = min(total, chance.pick(1, 1, 1, 1, 2, 2, 3, 4, 5, 9))
        total -= size
        yield size


def _workload(chance, name, size, nodes):
    kind = chance.pick(*["Deployment"] * 3, "StatefulSet", "StatefulSet", "ReplicaSet", "Job")
    recreation, startup = chance.pick((0.01, 3), (0.01, 3), (1, 8), (1, 8), (3, 40))
    spec = WorkloadSpec(
        name,
        kind,
        tuple(chance.pick(*nodes, *nodes, *nodes, SPARE) for _ in range(size)),
        at_most=chance.pick(40, 60, 130),
        recreation=recreation,
        startup=startup,
        grace=chance.pick(0, 2, 2, 30),
    )
    if kind == "Job":
        return replace(spec, busy_seconds=chance.pick(0, 50, 150))
    if kind == "Deployment" and chance.happens(0.25):
        spec = replace(spec, strategy="Recreate")
    has_responder = chance.happens(0.08)
    # A PDB that refuses can make a responder wait forever. The node model covers that pair.
    budget = 99 if has_responder else 1
    return replace(
        spec,
        has_responder=has_responder,
        budget=budget if chance.happens(0.15) else 0,
        busy_seconds=50 if chance.happens(0.1) else 0,
    )


def _with_trouble(chance, spec, earlier):
    if not spec.is_service:
        return spec
    spec = replace(spec, is_tied=chance.happens(0.2))
    services = [each.name for each in earlier if each.is_service]
    if services and chance.happens(0.25):
        spec = replace(spec, needs=chance.choice(services), follows=chance.happens(0.5))
    if chance.happens(0.1):
        spec = replace(spec, **{chance.pick("startup", "recreation"): NEVER})
    if chance.happens(0.2):
        places = range(min(spec.size, chance.pick(1, 1, 2)))
        faults = [Fault(n, chance.pick(-600, -30, 12, 47), chance.happens(0.5)) for n in places]
        spec = replace(spec, faults=tuple(faults))
    if (spec.kind, spec.strategy) == ("Deployment", "RollingUpdate") and chance.happens(0.15):
        spec = replace(spec, stuck_nodes=(chance.pick(SPARE, *spec.nodes),) * spec.quarter)
    return spec


def _drain(chance, node):
    drain = DrainSpec(
        node,
        style=chance.pick(ALL_AT_ONCE, ALL_AT_ONCE, IN_GROUPS, *STYLES),
        ending=chance.pick(Ending.REBOOT, Ending.REBOOT, *Ending),
        boot_seconds=chance.pick(5, 40),
    )
    if not chance.happens(0.3):
        return drain
    timeout, pause = chance.pick(18, 43, 103), chance.pick(20, 150)
    return replace(drain, timeout=timeout, on_timeout=chance.pick(*OnTimeout), pause=pause)
