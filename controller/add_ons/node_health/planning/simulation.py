"""Simulates node health evictions for a timeline of node failures and recoveries. Pure.

An eviction is assumed to last until its node recovers, as it does without a working kubelet.
Kubernetes is assumed to taint a failed node as soon as its zone is not partly disrupted.
"""

import sys
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Annotated, Final, NamedTuple

from msgspec import Meta

from controller.add_ons.node_health.planning.agenda import Agenda
from controller.add_ons.node_health.planning.plan import (
    EvictionTiming,
    NodeHealthPlan,
    NodeHealthSnapshot,
    plan_node_health,
    plan_nodes,
    request_key,
)
from controller.add_ons.node_health.planning.pods import NodeHealthRequest
from controller.add_ons.node_health.planning.token_bucket import CAPACITY, ZoneBucket
from controller.add_ons.node_health.planning.zones import (
    ClusterStatus,
    Health,
    Node,
    Zone,
    ZoneRateLimits,
    ZoneState,
    ZoneStatus,
    assess_zones,
)
from rules.model.api import ApiType, Time

HORIZON: Final = 3600.0
"""The default duration of a simulation, in seconds."""


class TimelineError(ValueError):
    """A simulation's timeline names an unknown node, zone or health state."""


class TimelineEvent(ApiType):
    """A failure or recovery of named nodes, a zone, or a fraction of either."""

    after_seconds: Annotated[float, Meta(ge=0, le=sys.float_info.max)] = 0.0
    state: str = ""
    """``ready``, ``not-ready`` or ``unreachable``."""
    nodes: tuple[str, ...] = ()
    zone: str | None = None
    """The zone as ``region/name``. None selects all zones."""
    fraction: Annotated[float, Meta(ge=0, le=1)] = 1.0
    """The share of the selected nodes, taken in name order and rounded to whole nodes."""


class Timeline(ApiType):
    start: Time | None = None
    until_seconds: Annotated[float, Meta(ge=0, le=366 * 24 * 3600)] = HORIZON
    """The duration of the simulation."""
    events: tuple[TimelineEvent, ...] = ()


class NodeChange(NamedTuple):
    time: datetime
    nodes: tuple[str, ...]
    health: Health


class SimulatedEviction(NamedTuple):
    """A simulated eviction or withdrawal for the pods of one node."""

    time: datetime
    zone: Zone
    node: str
    pods: int


class ZoneChange(NamedTuple):
    time: datetime
    zone: Zone
    status: ZoneStatus


@dataclass(slots=True)
class SimulationResult:
    """The result of a simulation. Each list is in chronological order."""

    start: datetime
    end: datetime
    zone_changes: list[ZoneChange] = field(default_factory=list)
    departures: list[SimulatedEviction] = field(default_factory=list)
    withdrawals: list[SimulatedEviction] = field(default_factory=list)
    waiting: dict[Zone, int] = field(default_factory=dict)
    """How many nodes of each zone still wait for their turn at the end."""


def resolve_timeline(
    timeline: Timeline, nodes: Iterable[Node], start: datetime
) -> list[NodeChange]:
    """Turn timeline events into node health changes, sorted by time. Raises TimelineError."""
    nodes = sorted(nodes, key=lambda node: node.name)
    resolved = []
    for position, event in enumerate(timeline.events):
        where = f"events[{position}]"
        if event.state not in tuple(Health):
            raise TimelineError(f"{where}.state: must be one of {', '.join(Health)}")
        time = start + timedelta(seconds=min(event.after_seconds, timeline.until_seconds + 1))
        resolved.append(NodeChange(time, _selected_nodes(event, nodes, where), Health(event.state)))
    return sorted(resolved, key=lambda change: change.time)


def with_full_token_buckets(
    snapshot: NodeHealthSnapshot, now: datetime, limits: ZoneRateLimits
) -> NodeHealthSnapshot:
    full = ZoneBucket(now, CAPACITY, limits.eviction_rate)
    return replace(snapshot, token_buckets={node.zone: full for node in snapshot.nodes.values()})


def simulate(
    snapshot: NodeHealthSnapshot,
    happenings: Iterable[NodeChange],
    start: datetime,
    duration: timedelta,
    limits: ZoneRateLimits,
    timing: EvictionTiming,
    watch: Callable[[timedelta], object],
) -> SimulationResult:
    """Simulate the evictions that ``happenings``, node health changes sorted by time, cause.

    ``watch`` is called with the simulated time that has elapsed.
    """
    run = _Simulation(snapshot, SimulationResult(start, start + duration), limits, timing)
    pending = list(happenings)[::-1]
    now: datetime | None = start
    while now is not None and now <= run.result.end:
        has_changed = now == start
        while pending and pending[-1].time <= now:
            run.apply_change(pending.pop())
            has_changed = True
        if has_changed:
            run.taint_failed_nodes(now)
        watch(now - start)
        wait = run.tick(now, has_changed=has_changed)
        times = [change.time for change in pending[-1:]]
        if wait is not None and wait <= run.result.end - now:
            times.append(now + wait)
        now = min(times, default=None)
    run.count_waiting_nodes()
    return run.result


class _Simulation:
    def __init__(
        self,
        snapshot: NodeHealthSnapshot,
        result: SimulationResult,
        limits: ZoneRateLimits,
        timing: EvictionTiming,
    ) -> None:
        self.result = result
        self._limits = limits
        self._timing = timing
        self._nodes = dict(snapshot.nodes)
        self._pods = snapshot.pods
        self._requests = dict(snapshot.requests)
        self._buckets = snapshot.token_buckets
        self._outage = snapshot.outage
        self._zone_statuses: dict[Zone, ZoneStatus] = {}
        self._status = ClusterStatus({}, is_down=False)
        self._agenda: Agenda | None = None

    def apply_change(self, change: NodeChange) -> None:
        """Set the health of the named nodes. Those already in that state keep their timestamp."""
        for name in change.nodes:
            node = self._nodes[name]
            if node.health is not change.health:
                is_untainted = node.is_healthy or node.awaits_taint
                changed = replace(
                    node,
                    health=change.health,
                    since=change.time,
                    down_since=None,
                    awaits_taint=is_untainted and change.health is not Health.READY,
                )
                self._nodes[name] = changed.with_timestamps_from(node, change.time)

    def taint_failed_nodes(self, now: datetime) -> None:
        zones = assess_zones(self._nodes.values(), self._limits).zones
        for name, node in self._nodes.items():
            if node.awaits_taint and node.since and zones[node.zone].state is not ZoneState.PARTIAL:
                since = max(node.since, now)
                self._nodes[name] = replace(node, since=since, down_since=None, awaits_taint=False)

    def tick(self, now: datetime, *, has_changed: bool) -> timedelta | None:
        """Simulate one reconciliation at ``now``, and return the delay until the next one."""
        if has_changed or self._status.is_down:  # A total outage keeps restarting tolerations.
            plan = plan_node_health(self._snapshot(), now, self._limits, self._timing)
            self._status, self._agenda = plan.status, None
        else:
            plan = plan_nodes(self._next_part(now), self._status, now, self._timing)
        self._buckets, self._outage = plan.token_buckets, plan.outage
        self._record_zones(plan, now)
        for node, pods in plan.turns + plan.tainted:
            for pod in pods:
                request = NodeHealthRequest(request_key(pod), pod.uid, pod.key.name)
                self._requests[pod.uid] = request
            self.result.departures.append(SimulatedEviction(now, node.zone, node.name, len(pods)))
        self._withdraw_requests(plan, now)
        waits = (plan.requeue_after, self._agenda.time_until_due(now) if self._agenda else None)
        return min((wait for wait in waits if wait is not None), default=None)

    def count_waiting_nodes(self) -> None:
        plan = plan_node_health(self._snapshot(), self.result.end, self._limits, self._timing)
        self.result.waiting = {zone: len(queue) for zone, queue in plan.queues.items()}
        for turn in plan.turns:
            self.result.waiting[turn.node.zone] += 1

    def _snapshot(self) -> NodeHealthSnapshot:
        return NodeHealthSnapshot(
            self._nodes, self._pods, self._requests, self._buckets, outage=self._outage
        )

    def _next_part(self, now: datetime) -> NodeHealthSnapshot:
        """Return the part of the cluster that the plan at ``now`` depends on."""
        whole = self._snapshot()
        self._agenda = self._agenda or Agenda(whole, self._status, self._timing.lead)
        names = self._agenda.nodes_to_plan(now, self._buckets)
        uids = (pod.uid for name in names for pod in self._pods.by_node[name])
        return replace(
            whole,
            nodes={name: self._nodes[name] for name in names},
            requests={uid: self._requests[uid] for uid in uids if uid in self._requests},
        )

    def _record_zones(self, plan: NodeHealthPlan, now: datetime) -> None:
        for zone, status in plan.status.zones.items():
            if self._zone_statuses.get(zone) != status:
                self._zone_statuses[zone] = status
                self.result.zone_changes.append(ZoneChange(now, zone, status))

    def _withdraw_requests(self, plan: NodeHealthPlan, now: datetime) -> None:
        withdrawn: Counter[str] = Counter()
        for request in plan.withdrawals:
            withdrawn[self._pods.by_uid[request.pod_uid].node] += 1
            del self._requests[request.pod_uid]
        for name, pods in withdrawn.items():
            zone = self._nodes[name].zone if name in self._nodes else Zone()
            self.result.withdrawals.append(SimulatedEviction(now, zone, name, pods))


def _selected_nodes(event: TimelineEvent, nodes: list[Node], where: str) -> tuple[str, ...]:
    names = {node.name for node in nodes}
    for name in event.nodes:
        if name not in names:
            raise TimelineError(f"{where}.nodes: there is no node '{name}'")
    zones = {str(node.zone) for node in nodes}
    if event.zone is not None and event.zone not in zones:
        raise TimelineError(f"{where}.zone: must be one of {', '.join(sorted(zones))}")
    named = set(event.nodes) or names
    chosen = [
        node.name for node in nodes if node.name in named and event.zone in (None, str(node.zone))
    ]
    return tuple(chosen[: round(event.fraction * len(chosen))])
