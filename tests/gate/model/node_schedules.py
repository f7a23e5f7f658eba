"""Draws the node model's clusters: nodes, their workloads, and what drains them."""

import math
import random
from dataclasses import dataclass, replace

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.callers import STYLES, Tool
from tests.gate.model.clock_rule import DAY, Pod, Policy
from tests.gate.model.node_autoscaler import Autoscaler

PATIENCE = 1200
"""``controller.gatePatience``, at its default."""
CAP = DAY
NO_LIMIT = CAP // 2
"""An ``atMost`` that no drain of the model reaches."""
PER_CLUSTER = 10
"""The pods that a cluster starts with."""
PERIODS = {0.1: 1, 1: 2, 5: 4, 20: 4, 65: 5, 150: 4, 400: 2, PATIENCE - 60: 1}
"""Seconds between a tool's calls, with their weights. Usher records a call only every 45 s."""
BURSTS = ((), (), (1, 1), (10,) * 11)
KINDS = ("job", "age", "window", "label", "annotation", "probe")
OVER_TWO_HOURS = 7500


@dataclass(frozen=True)
class Workload:
    name: str
    pods: tuple[Pod, ...]
    """Those on the drained node. They share their policies."""
    responder: float | None = None
    """How long its responder works on a pod, which is then unready."""
    has_budget: bool = False
    """Whether a PDB with ``maxUnavailable: 1`` selects it."""
    runs: float = math.inf
    """For a Job: how long each of its pods runs before the next one starts."""
    startup: float = 3
    """How long a replacement takes to become ready."""

    @property
    def policies(self):
        return self.pods[0].policies

    @property
    def is_protected(self):
        return bool(self.policies) or self.responder is not None

    @property
    def takes_turns(self):
        return len(self.pods) > 1 and (self.responder is not None or self.pods[0].has("probe"))


@dataclass(frozen=True)
class Node:
    name: str
    caller: Tool | Autoscaler
    workloads: tuple[Workload, ...]


@dataclass(frozen=True)
class Cluster:
    nodes: tuple[Node, ...]
    read_seconds: float | None = None
    """See ``World.read_seconds``."""
    restarts: bool = False
    controller_stops: float = math.inf

    @property
    def has_probes(self):
        return any(each.pods[0].has("probe") for node in self.nodes for each in node.workloads)


class _Draw:
    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.left = PER_CLUSTER

    def pick(self, *choices):
        return self.chance.choice(choices)

    def nodes(self, *draws):
        """Draw a node of each kind, and more of the last kind until the cluster is full."""
        nodes = []
        while self.left:
            name = f"node-{len(nodes)}"
            caller, workloads = draws[min(len(nodes), len(draws) - 1)]()
            named = (replace(w, name=f"{name}-{w.name}-{n}") for n, w in enumerate(workloads) if w)
            nodes.append(Node(name, caller, tuple(named)))
        return tuple(nodes)

    def workload(self, name, pods, **options):
        """Return None if the cluster is full."""
        pods = tuple(pods[: self.left])
        self.left -= len(pods)
        return Workload(name, pods, startup=self.pick(0.5, 8, 40), **options) if pods else None

    def policy(self, unit, kinds, lengths):
        """All its times are a few times ``unit``, so that a caller needs only a few calls."""
        drawn = tuple(dict.fromkeys(self.chance.choices(kinds, k=self.pick(1, 1, 1, 2))))
        opens = BEGIN + 60 * math.ceil(unit * self.pick(0.5, 1.5) / 60)
        at_most = round(unit * self.pick(0.7, 1.5, 2.5))
        return Policy(("job",) if "job" in drawn else drawn, at_most, opens, self.pick(*lengths))

    def pod(self, policies, unit, *, comes_back):
        """Only a pod that ``comes_back`` can turn busy again."""
        idle = self.pick(BEGIN - 20, BEGIN + unit * self.chance.uniform(0.2, 1.4), math.inf)
        flips = [idle] if idle < math.inf else []
        if flips and comes_back and self.chance.random() < 0.3:
            flips.append(max(idle, BEGIN) + self.pick(20, 110, unit))
        return Pod(policies, flips, CAP)

    def held(self, unit, kinds=KINDS, *, comes_back=False, **options):
        lengths = (45, DAY // 2) if comes_back else (DAY // 2,)
        policies = [self.policy(unit, kinds, lengths) for _ in range(self.pick(1, 1, 2))]
        return self.workload("held", [self.pod(policies, unit, comes_back=comes_back)], **options)

    def plain(self):
        return self.workload("plain", [Pod([], [], CAP)])

    def job(self, at_most, **options):
        return self.workload("job", [Pod([Policy(("job",), at_most, 0, 0)], [], CAP)], **options)

    def prepared(self, replicas, **options):
        pods = [Pod([], [], CAP)] * replicas
        return self.workload("prepared", pods, responder=self.pick(2, 45, 170), **options)

    def store(self, replicas, unit):
        """Pods with a probe. Each answers 200 sooner or later, and must leave on that answer."""
        policies = [Policy(("probe",), NO_LIMIT, 0, 0)]
        idle = (BEGIN + self.pick(-20, -20, unit / 2) for _ in range(replicas))
        return self.workload("store", [Pod(policies, [each], CAP) for each in idle])

    def tool_node(self):
        (period,) = self.chance.choices(list(PERIODS), list(PERIODS.values()))
        unit = min(max(period, 8 if period < 5 else 30), 600)
        most = 3 if period < 400 else 2  # every turn costs a period
        draws = [
            self.plain,
            lambda: self.held(unit, comes_back=True),
            lambda: self.held(unit, comes_back=True),
        ]
        if period >= 1:  # faster calls through these long waits cost much and add nothing
            draws += [
                lambda: self.held(unit, responder=self.pick(2, 45)),
                lambda: self.prepared(
                    self.chance.randint(1, most), has_budget=self.chance.random() < 0.5
                ),
                lambda: self.store(self.chance.randint(1, most), unit),
            ]
        burst = tuple(seconds for seconds in self.pick(*BURSTS) if seconds < period)
        tool = Tool(period, self.pick(*STYLES), burst, cordons=self.chance.random() < 0.7)
        return tool, [self.pick(*draws)() for _ in range(self.pick(1, 2, 3))]

    def autoscaler(self, unneeded=120, attempt=25):
        """The default is about a fifth of the real times."""
        return Autoscaler(unneeded, attempt, self.chance.uniform(0, 10))

    def autoscaler_node(self, *, has_probes=True):
        kinds = [kind for kind in KINDS if has_probes or kind != "probe"]
        cause = self.pick(
            lambda: self.job(self.pick(100, 450)),
            lambda: self.job(900, runs=self.chance.uniform(60, 300)),
            lambda: self.held(150, kinds),
        )
        neighbors = [
            self.plain,
            lambda: self.held(100, kinds),
            lambda: self.held(100, kinds, responder=self.pick(2, 45)),
            lambda: self.prepared(1),
            lambda: self.prepared(1),
        ]
        if has_probes:
            neighbors.append(lambda: self.store(self.pick(1, 2), 100))
        others = self.chance.choices(neighbors, k=self.pick(0, 1, 1, 2))
        return self.autoscaler(), [draw() for draw in (cause, *others)]

    def unprobed_autoscaler_node(self):
        return self.autoscaler_node(has_probes=False)

    def long_pause_node(self):
        """One hold outlasts the other by more than the two hours that reset a clock."""
        jobs = [self.job(OVER_TWO_HOURS), self.job(self.pick(150, 250))]
        return self.autoscaler(600, 120), jobs

    def absent_tool_node(self):
        """Nothing here needs a controller."""
        leaves = BEGIN + self.pick(10, 30)
        tool = Tool(20, absence=(leaves, leaves + self.pick(600, OVER_TWO_HOURS)))
        held = self.held(60, ("job", "label", "annotation"))
        return tool, [held, self.plain() if self.chance.random() < 0.3 else None]


def _tools(draw):
    return Cluster(draw.nodes(draw.tool_node))


def _slow_api(draw):
    return Cluster(draw.nodes(draw.tool_node), read_seconds=draw.pick(0.3, 0.6, 0.6))


def _scale_down(draw):
    return Cluster(draw.nodes(draw.autoscaler_node), read_seconds=draw.pick(None, None, 0.6))


def _restarts(draw):
    return Cluster(draw.nodes(draw.unprobed_autoscaler_node), restarts=True)


def _long_pause(draw):
    return Cluster(draw.nodes(draw.long_pause_node, draw.unprobed_autoscaler_node))


def _no_controller(draw):
    return Cluster(draw.nodes(draw.absent_tool_node), controller_stops=BEGIN + draw.pick(-10, 40))


_THEMES = (
    *(_tools, _scale_down, _slow_api, _no_controller, _restarts),
    *(_tools, _scale_down, _slow_api, _no_controller, _long_pause),
    *(_tools, _scale_down, _slow_api, _no_controller, _restarts),
    *(_tools, _scale_down, _slow_api, _tools, _scale_down),
)


def draw_cluster(seed):
    """The seeds take the themes in turn, so that the first ten cover them all."""
    return _THEMES[seed % len(_THEMES)](_Draw(seed))
