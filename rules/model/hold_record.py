"""The EvictionHold: the one record of a held pod, named after the pod's UID.

Only the pure functions of this package change it. Timestamps are by the API server's clock.
"""

from datetime import datetime, timedelta
from enum import StrEnum
from hashlib import sha256
from typing import Annotated, Any, Final

from msgspec.structs import replace

from rules.constraints import Immutable, Required
from rules.model.api import ApiType, Int32, ObjectMeta, PodReference, Time
from rules.model.policies import POLICY_API_VERSION
from rules.text.times import ZERO

HOLD_KIND: Final = "EvictionHold"
RELEASE_ANNOTATION: Final = "usher.dev/release"
"""``true`` overrides the hold. It is the only part of the record that users write."""
OWNER_ANNOTATION: Final = "usher.dev/scale-down-disabled"
"""On a node: Usher has disabled its scale-down for a hold, and may enable it again."""

PROBE_LIFETIME: Final = timedelta(seconds=10)
"""How long an answer of 200, or a turn, is valid. kubectl retries every 5 seconds."""
LAPSE_TIME: Final = PROBE_LIFETIME + timedelta(seconds=5)
"""How long after a yes the caches show an eviction that was admitted on it."""
CLOCK_ERROR: Final = timedelta(seconds=2)
"""How far two processes' estimates of the API server's time may differ."""
WAIT_RETRY_WINDOW: Final = timedelta(minutes=7)
"""The caller for a waiting pod counts as retrying for this long after a recorded call."""
MAX_TEXT: Final = 1024
"""The characters of a stored reason or user name."""


class Protection(StrEnum):
    """What keeps a workload available while one of its ready pods is evicted."""

    TURNS = "Turns"
    """Its pods take turns, as under a PDB."""
    SURGE = "Surge"
    """A replacement starts first."""
    PDB = "PodDisruptionBudget"
    NONE = "None"
    """The workload will have no ready pod for a time, so its pod goes last on its node."""
    LAST = "GoesLast"
    """The pod can return only to its node, so it awaits its neighbors before its turn or PDB."""


class Phase(StrEnum):
    """The chart's admission policy denies failed calls for a pod that is Waiting or Responding."""

    NONE = ""
    """The record has not been stored."""
    WAITING = "Waiting"
    """A policy held the pod at the last attempt, or its replacement would have been denied."""
    RESPONDING = "Responding"
    """The pod waits for a slot or for its responders."""
    RELEASED = "Released"
    """Usher lets the pod go. The clocks stay, because a PDB may still refuse the eviction."""
    ABANDONED = "Abandoned"
    """The drain was given up. The clocks stay for its return."""
    GONE = "Gone"
    """The pod has left. The calls stay, to keep a retry from evicting its successor."""


OPEN_PHASES: Final = (Phase.WAITING, Phase.RESPONDING, Phase.RELEASED)
"""The phases of a drain that is running."""


class ConditionKind(StrEnum):
    """The kinds of condition, in the order in which policies get their time."""

    TIME = "Time"
    """It has a known end: ``minAge``, a window, or an annotation with a duration."""
    WORK = "Work"
    """Labels, other annotations, and "until it ends"."""
    PROBE = "Probe"
    AVAILABILITY = "Availability"
    """``keepAvailable``. It is last, so that a pod takes a turn only when it can use one."""


class PolicyClock(ApiType):
    policy: str = ""
    condition: str = ""
    start_time: Annotated[Time | None, Required()] = None
    started_by: str = ""
    met_time: Time | None = None

    @property
    def is_probe(self) -> bool:
        return self.condition == ConditionKind.PROBE

    @property
    def is_availability(self) -> bool:
        return self.condition == ConditionKind.AVAILABILITY

    @property
    def ends_with_drain(self) -> bool:
        """Whether the leader checks its condition, which it does only during a drain."""
        return self.is_probe or self.is_availability


class Clocks(ApiType):
    start_time: Time | None = None
    attempt_time: Time | None = None
    started_by: str = ""
    policies: tuple[PolicyClock, ...] = ()
    """While this is empty, every policy counts from the two times above."""

    @property
    def running_since(self) -> datetime | None:
        """When the first clock started, or None if none has."""
        return self.start_time or self.attempt_time


class HoldSpec(ApiType):
    pod: Annotated[PodReference, Required(), Immutable()] = PodReference()
    node: str = ""


class LastPlace(ApiType):
    """What a pod that must go down waits for. See :mod:`drain.hold.order`."""

    after: str = ""
    limit_time: Time = ZERO


class WorkloadStatus(ApiType):
    """The leader's answer for ``keepAvailable``. See :mod:`drain.hold.workload_answer`."""

    name: str = ""
    protection: str = ""
    turn_time: Time | None = None
    size: Int32 = 0
    problem: str = ""
    ready: Int32 = 0
    last: LastPlace | None = None

    @property
    def takes_turns(self) -> bool:
        return self.protection in (Protection.TURNS, Protection.LAST)

    @property
    def awaits_neighbors(self) -> bool:
        """Whether its workload can spare the pod, which stays only for its node's other pods."""
        return self.protection == Protection.LAST

    @property
    def awaits_replacement(self) -> bool:
        """Whether the pod has had a turn, and its workload has not recovered from that."""
        return bool(self.size or (self.ready and self.turn_time))

    @property
    def is_surged(self) -> bool:
        return self.protection == Protection.SURGE

    @property
    def is_left_to_pdb(self) -> bool:
        return self.protection == Protection.PDB

    def may_be_saved(self, *, has_surge_ended: bool) -> bool:
        """Whether a turn or a replacement can still keep the workload up."""
        return self.takes_turns or (self.is_surged and not has_surge_ended)

    def has_turn(self, now: datetime) -> bool:
        return not self.problem and is_recent(PROBE_LIFETIME, self.turn_time, now)

    def last_place(self, now: datetime) -> LastPlace | None:
        return self.last if self.last and now < self.last.limit_time else None

    def leaves_pod_alone(self, now: datetime) -> bool:
        return self.protection in (Protection.PDB, Protection.NONE) and not self.last_place(now)


class HoldStatus(ApiType):
    """See :mod:`cli.crd.hold` for each field's description."""

    phase: str = ""
    reason: str = ""
    limit_time: Time | None = None
    expired: bool = False
    clocks: Clocks = Clocks()
    last_call_time: Time | None = None
    last_caller: str = ""
    callers: dict[str, Time] = {}
    requested: bool = False
    cordoned: bool = False
    autoscaler: bool = False
    deferred: bool = False
    node_not_ready_time: Time | None = None
    probe_passed_time: Time | None = None
    probe_problem: str = ""
    workload: WorkloadStatus = WorkloadStatus()


class EvictionHold(ApiType):
    api_version: str = ""
    kind: str = ""
    metadata: ObjectMeta = ObjectMeta()
    spec: HoldSpec = HoldSpec()
    status: HoldStatus = HoldStatus()

    @property
    def is_stored(self) -> bool:
        return bool(self.metadata.resource_version)

    @property
    def is_open(self) -> bool:
        """Whether it belongs to a drain that goes on."""
        return self.status.phase in OPEN_PHASES

    @property
    def is_waiting(self) -> bool:
        return self.status.phase == Phase.WAITING

    @property
    def has_availability_clock(self) -> bool:
        return any(clock.is_availability for clock in self.status.clocks.policies)

    @property
    def is_kept_available(self) -> bool:
        """Whether ``keepAvailable`` has taken charge of the pod in a drain that goes on."""
        return self.is_open and (self.has_availability_clock or bool(self.status.workload.name))

    @property
    def is_overridden(self) -> bool:
        return self.metadata.annotations.get(RELEASE_ANNOTATION) == "true"

    def with_status(self, **changes: Any) -> EvictionHold:
        return replace(self, status=replace(self.status, **changes))

    def without_override(self) -> EvictionHold:
        annotations = self.metadata.annotations.items()
        kept = {name: value for name, value in annotations if name != RELEASE_ANNOTATION}
        return replace(self, metadata=replace(self.metadata, annotations=kept))


_NO_CLOCKS: Final = Clocks()


def new_hold(
    namespace: str, pod: PodReference, node: str, clocks: Clocks = _NO_CLOCKS
) -> EvictionHold:
    """Return the record of a pod that has none. ``clocks`` are an earlier attempt's."""
    return EvictionHold(
        POLICY_API_VERSION,
        HOLD_KIND,
        ObjectMeta(name=pod.uid, namespace=namespace),
        HoldSpec(pod, node),
        HoldStatus(clocks=clocks),
    )


def caller_digest(user: str) -> str:
    return sha256(user.encode()).hexdigest()[:16]


def is_recent(span: timedelta, time: datetime | None, now: datetime) -> bool:
    """Whether ``time`` is within ``span`` of ``now``. It may be ahead after a clock change."""
    return time is not None and abs(now - time) < span
