"""What has happened in one play of a scene. The judges read nothing else."""

from collections import Counter
from dataclasses import dataclass, field
from typing import NamedTuple

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.availability_rollouts import ReplicaSets
from tests.gate.model.availability_schedules import NEVER, Ban, WorkloadSpec

INSTANT = 1e-7
"""Subtract it from the time of a change to see the state before."""
LONG_AGO = -3600
"""When the first pods were created."""


@dataclass
class Span:
    start: float
    end: float = NEVER

    def __contains__(self, time):
        return self.start <= time < self.end


class Spans(list):
    """The times at which something was true."""

    def at(self, time):
        return next((span for span in self if time in span), None)

    def covers(self, start, end):
        span = self.at(start)
        return span is not None and end in span

    def overlaps(self, start, end):
        return any(span.start <= end and start < span.end for span in self)

    @property
    def is_open(self):
        return bool(self) and self[-1].end == NEVER

    def record(self, time, *, is_true):
        """Return whether this is a change."""
        if is_true == self.is_open:
            return False
        if is_true:
            self.append(Span(time))
        else:
            self[-1].end = time
        return True


def moments(start, end):
    """Yield a time in each second of a range."""
    while start < end:
        yield start
        start += 1


UNANSWERED = "the tool stopped before the answer"


class Call(NamedTuple):
    began: float
    answered: float
    denial: str
    """The gate's message, ``UNANSWERED``, or "" if it has admitted the call."""


class ScaleDown(NamedTuple):
    time: float
    replicas: int
    """The new number."""


@dataclass(eq=False)
class Node:
    name: str
    room: float
    """How many pods fit, besides those that are tied to it."""
    awaits_drain: bool = False
    is_deleted: bool = False
    """Whether an autoscaler has begun to remove it."""
    is_removed: bool = False
    cordons: Spans = field(default_factory=Spans)
    attempts: Spans = field(default_factory=Spans)
    """When a tool was evicting its pods."""
    pauses: Spans = field(default_factory=Spans)
    """When an interrupted tool had left it cordoned."""
    pods: list[Pod] = field(default_factory=list)
    """Every pod that has ever run on it."""

    def pods_at(self, time):
        return [pod for pod in self.pods if pod.scheduled <= time < pod.deleted]

    def free_room(self, time):
        return self.room - sum(pod.gone > time and not pod.is_tied for pod in self.pods)


@dataclass(eq=False)
class Pod:
    name: str
    workload: Workload
    place: int
    """A replacement has the place of the pod that it replaces."""
    created: float
    node: Node | None = None
    scheduled: float = NEVER
    started: float = NEVER
    """When it had a node and the workload that it needs."""
    broke: float = NEVER
    recovers: float = NEVER
    refused: float = NEVER
    """When its PDB first refused its eviction."""
    deleted: float = NEVER
    gone: float = NEVER
    is_evicted: bool = False
    is_deleted_by_user: bool = False
    revision: int = 0
    incarnation: int = 0
    deletion_cost: int = 0
    annotations: dict[str, str] = field(default_factory=dict)
    annotation_changes: int = 0
    do_not_disrupt_until: float = -NEVER
    ready: Spans = field(default_factory=Spans)
    prepared: Spans = field(default_factory=Spans)
    """When its responder had taken it out of service."""
    calls: list[Call] = field(default_factory=list)

    @property
    def spec(self):
        return self.workload.spec

    @property
    def is_extra(self):
        """Whether it is a new pod of a stuck rollout."""
        return self.place >= self.spec.size and not self.spec.changes

    @property
    def is_tied(self):
        return self.spec.is_tied and self.place not in self.spec.untied_places

    @property
    def home(self):
        return (*self.spec.nodes, *self.spec.stuck_nodes)[self.place]

    @property
    def busy_until(self):
        is_held = self.spec.busy_seconds and self.created < BEGIN
        return BEGIN + self.spec.busy_seconds if is_held else -NEVER

    def state(self, time):
        """Return something that differs after each change which a controller would see."""
        return (
            self.node,
            self.ready.is_open,
            self.deleted,
            time < self.gone,
            self.annotation_changes,
        )

    def is_pending(self, time):
        return self.created <= time < min(self.scheduled, self.deleted)

    def calls_in_attempt(self, time):
        """Return the calls that the attempt which runs at ``time`` has begun by then."""
        attempt = self.node.attempts.at(time)
        return [call for call in self.calls if attempt and attempt.start <= call.began <= time]


@dataclass(eq=False)
class Workload:
    spec: WorkloadSpec
    replicas: int
    needs: Workload | None
    pods: list[Pod] = field(default_factory=list)
    """Every pod that it has ever had."""
    outages: Spans = field(default_factory=Spans)
    wanted: int = 0
    """The replicas that its owner wants, which leave out those of a surge."""
    exists: bool = True
    incarnation: int = 0
    """How often it has been deleted and created again."""
    revision: int = 0
    surged_to: set[int] = field(default_factory=set)
    """The replicas that surge has set when it added one."""
    sizes: list[tuple[float, int]] = field(default_factory=list)
    """Since when it has had each size. A scale-up counts once its pods exist."""
    whole: Spans = field(default_factory=Spans)
    """When its owner wanted several pods, and they were all ready."""
    turns: list[float] = field(default_factory=list)
    """When Usher has stored a turn for one of its pods."""
    wanted_sizes: list[tuple[float, int]] = field(default_factory=list)
    """Since when its owner has wanted each number of pods."""
    replica_sets: ReplicaSets = field(init=False)
    observed: tuple | None = None
    """With ``changes``, the ``wishes`` that its controller has last acted on."""
    scale_downs: list[ScaleDown] = field(default_factory=list)
    """Those of surge."""
    splits: list[tuple[float, Counter]] = field(default_factory=list)
    """With ``changes``, since when its ReplicaSets have had each set of sizes."""
    needs_extra_replica: Spans = field(default_factory=Spans)
    """When the removal of surge's replica could have cost its rollout a working pod."""
    quorums: Spans = field(default_factory=Spans)
    """When enough of its members were up."""
    unready_until: dict[int, float] = field(default_factory=dict)
    """By revision, the end of a rollout's trouble."""
    is_paused: bool = False
    backoffs: Spans = field(default_factory=Spans)
    """When only a controller's backoff kept it from creating a pod."""
    promptable: Spans = field(default_factory=Spans)
    """When such a controller had a pod, whose change would have made it retry."""
    denials: Spans = field(default_factory=Spans)
    """From a controller's denied attempt until no pod was missing."""
    prompts: list[float] = field(default_factory=list)
    """When Usher has prompted its controller."""
    counted_replicas: int = 0
    """The replicas that the disruption controller found when it last counted."""
    miscounts: Spans = field(default_factory=Spans)
    """When its PDB still counted a replica that surge had removed."""

    def __post_init__(self):
        self.replica_sets = ReplicaSets(self.spec.rolling_update, self.replicas)
        self.replica_sets.resize(0, self.replicas)
        self.splits.append((LONG_AGO, self.replica_sets.sizes.copy()))

    @property
    def is_denied(self):
        return self.denials.is_open

    @property
    def wishes(self):
        """Return something that differs after each change of its spec."""
        return self.replicas, self.revision, self.is_paused

    def split_at(self, time):
        return next(sizes for since, sizes in reversed(self.splits) if since <= time)

    def ready_by_revision(self, time):
        return Counter(pod.revision for pod in self.ready_pods(time))

    @property
    def wanted_pods(self):
        """An Argo Rollout wants the sum of the ReplicaSets that its pods name."""
        if self.spec.kind != "Rollout":
            return self.wanted
        named = {pod.revision for pod in self.pods if pod.deleted == NEVER or pod.is_evicted}
        return sum(self.replica_sets.sizes[revision] for revision in named)

    def wanted_between(self, start, end):
        """Return each number of pods that its owner has wanted in that time."""
        *_, first = (size for since, size in self.wanted_sizes if since <= start)
        return [first, *(size for since, size in self.wanted_sizes if start < since <= end)]

    def record_size(self, time):
        if not self.wanted_sizes or self.wanted_sizes[-1][1] != self.wanted_pods:
            self.wanted_sizes.append((time, self.wanted_pods))
        before = self.sizes[-1][1] if self.sizes else 0
        size = min(self.wanted, self.wanted_pods, max(before, len(self.active_pods)))
        if size != before:
            self.sizes.append((time, size))
        ready = self.ready_pods(time)
        if self.spec.kind == "StatefulSet":
            ready = [pod for pod in ready if pod.place < self.wanted]
        is_whole = 1 < self.wanted_pods <= len(ready)
        self.whole.record(time, is_true=self.spec.is_service and is_whole)

    def smallest_size(self, start, end):
        *_, first = (size for since, size in self.sizes if since <= start)
        return min((first, *(size for since, size in self.sizes if start < since <= end)))

    @property
    def active_pods(self):
        return [pod for pod in self.pods if pod.deleted == NEVER]

    @property
    def has_undeletable_pods(self):
        return self.spec.ban is Ban.DELETION and len(self.active_pods) > self.replicas

    def ready_pods(self, time):
        return [pod for pod in self.pods if pod.ready.at(time)]

    def has_room(self, time):
        return self.spec.size - len(self.ready_pods(time)) < self.spec.quarter

    def empty_places(self, time):
        """Return, for each place without a ready pod, since when it has had none."""
        last_ready = [LONG_AGO] * self.spec.size
        for pod in self.pods:
            for span in pod.ready:
                if span.start <= time:
                    last_ready[pod.place] = max(last_ready[pod.place], span.end)
        return [since for since in last_ready if since <= time]

    def seconds_down(self, end):
        """Return a time in each second without a ready pod, from the first drain until ``end``."""
        ranges = (moments(max(each.start, BEGIN), min(each.end, end)) for each in self.outages)
        return [time for each in ranges for time in each]


def template_hash(revision):
    return f"restart{revision}" if revision else "old"


def deletion_rank(pod):
    """A ReplicaSet deletes the pod with the lowest rank first."""
    return pod.node is not None, pod.ready.is_open, pod.deletion_cost, -pod.created
