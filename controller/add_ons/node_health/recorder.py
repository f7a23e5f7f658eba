"""Reports node health's actions as log lines, Events and metrics."""

from collections import Counter
from collections.abc import Iterable

import structlog

from cluster.event import Event, ObjectReference
from cluster.leases.controller_lease import LeaderRole
from cluster.recorder import Record
from controller.add_ons.node_health.index import NodeHealthIndex
from controller.add_ons.node_health.metrics import NodeMetrics
from controller.add_ons.node_health.planning.events import (
    eviction_requested_event,
    taint_event,
    withdrawal_event,
    zone_changed,
)
from controller.add_ons.node_health.planning.plan import NodeHealthPlan
from controller.add_ons.node_health.planning.pods import NodeHealthRequest
from controller.add_ons.node_health.planning.zones import Zone, ZoneState

_log = structlog.get_logger()


class NodeRecorder:
    """Logs each node eviction and zone change once, with an Event unless it is a dry run."""

    def __init__(
        self,
        nodes: NodeHealthIndex,
        lead: LeaderRole,
        record: Record,
        metrics: NodeMetrics,
        *,
        dry_run: bool,
    ) -> None:
        self._nodes = nodes
        self._leader = lead
        self._record = record
        self._metrics = metrics
        self._dry_run = dry_run
        metrics.dry_run.set(dry_run)
        self.clear()

    def clear(self) -> None:
        """Forget the reported zone states, so that disrupted zones are reported again."""
        self._zone_states: dict[Zone, tuple[ZoneState, float]] = {}

    def record(self, plan: NodeHealthPlan, withdrawals: Iterable[NodeHealthRequest]) -> None:
        """Report the plan's zone changes and evictions, and the given ``withdrawals``."""
        self._record_zone_changes(plan)
        for node, pods in plan.turns:
            self._metrics.turns.labels(*node.zone).inc()
            self._record_node_event(node.name, eviction_requested_event(node, len(pods)))
        for node, pods in plan.tainted:
            self._record_node_event(node.name, taint_event(node, len(pods)))
        nodes = (self._nodes.node_of_pod(request.pod_uid) for request in withdrawals)
        withdrawn = Counter(node.name for node in nodes if node is not None)
        for name, count in withdrawn.items():
            self._record_node_event(name, withdrawal_event(count, is_down=plan.status.is_down))

    def _record_zone_changes(self, plan: NodeHealthPlan) -> None:
        before, self._zone_states = self._zone_states, {}
        for zone, status in plan.status.zones.items():
            self._zone_states[zone] = current = status.state, status.rate
            previous = before.get(zone)
            if current == previous or (previous is None and status.state is ZoneState.NORMAL):
                continue
            # A zone is not an API object, so its Events go on the controller's Lease.
            self._log_and_record_event(
                zone_changed(zone, status), self._leader.reference, zone=str(zone)
            )

    def _record_node_event(self, name: str, event: Event) -> None:
        self._log_and_record_event(event, self._nodes.node_reference(name), node=name)

    def _log_and_record_event(
        self, event: Event, reference: ObjectReference | None, **fields: str
    ) -> None:
        log = _log.warning if event.is_warning else _log.info
        log(event.message, **fields, **({"dry_run": True} if self._dry_run else {}))
        if reference is not None and not self._dry_run:
            self._record(event, [reference])
