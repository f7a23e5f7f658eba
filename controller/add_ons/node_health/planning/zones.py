"""Computes each zone's disruption state and eviction rate from its nodes. Pure.

Source: Kubernetes' documentation of nodes, "Rate limits on eviction".
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Final, NamedTuple

from drain.objects.node import Node as NodeObject
from rules.model.api import Condition, ConditionStatus

EVICTION_RATE: Final = 0.1
"""Nodes per second, in a zone where most nodes are healthy (``--node-eviction-rate``)."""
SECONDARY_EVICTION_RATE: Final = 0.01
"""Nodes per second, in a partly disrupted zone of a large cluster
(``--secondary-node-eviction-rate``)."""
UNHEALTHY_ZONE_THRESHOLD: Final = 0.55
"""The unhealthy fraction at which a zone is partly disrupted (``--unhealthy-zone-threshold``)."""
LARGE_CLUSTER_SIZE_THRESHOLD: Final = 50
"""The node count above which a cluster is large (``--large-cluster-size-threshold``)."""

REGION_LABEL: Final = "topology.kubernetes.io/region"
ZONE_LABEL: Final = "topology.kubernetes.io/zone"
EXCLUDED_LABEL: Final = "node.kubernetes.io/exclude-disruption"
"""Excludes a node from its zone's state, whatever the value (node_lifecycle_controller.go,
``labelNodeDisruptionExclusion``). Meant for control plane nodes, which stay ready in a
partition."""
NO_EXECUTE: Final = "NoExecute"


class Health(StrEnum):
    """A node's health by its Ready condition. The values match the names of the taints."""

    READY = "ready"
    NOT_READY = "not-ready"
    """The Ready condition is False."""
    UNREACHABLE = "unreachable"
    """The Ready condition is Unknown or missing."""

    @property
    def taint(self) -> str:
        """The key of the NoExecute taint for this state (core/v1, well_known_taints.go)."""
        return f"node.kubernetes.io/{self}"


HEALTH_TAINTS: Final = frozenset({Health.NOT_READY.taint, Health.UNREACHABLE.taint})
"""The taints that mirror the Ready condition. The condition takes precedence."""


class CustomTaint(NamedTuple):
    """A NoExecute taint that is unrelated to the node's Ready condition."""

    key: str
    value: str = ""
    since: datetime | None = None
    """When tolerationSeconds start. None without ``timeAdded``; see ``with_timestamps_from``."""


class Zone(NamedTuple):
    """A failure domain. Nodes without topology labels form one zone."""

    region: str = ""
    name: str = ""

    def __str__(self) -> str:
        return "/".join(filter(None, self)) or "(no zone)"


@dataclass(frozen=True, slots=True)
class Node:
    """A node's zone, health and taints, precomputed because each plan reads all nodes."""

    name: str
    zone: Zone
    health: Health = Health.READY
    since: datetime | None = None
    """When tolerationSeconds start. If it is unknown, no pod becomes due."""
    is_excluded: bool = False
    """Whether it does not count for the state of its zone, see :data:`EXCLUDED_LABEL`."""
    down_since: datetime | None = None
    """The first failure of a node that has since switched between not-ready and unreachable.
    Kubernetes keeps that time too (taint_eviction.go, ``scheduledEviction.CreatedAt``)."""
    taints: tuple[CustomTaint, ...] = ()
    awaits_taint: bool = False
    """Whether it has failed, but Kubernetes has not added the NoExecute taint for that yet."""

    @classmethod
    def from_api_object(cls, node: NodeObject) -> Node:
        labels = node.metadata.labels
        zone = Zone(labels.get(REGION_LABEL, ""), labels.get(ZONE_LABEL, ""))
        ready = node.ready_condition
        health = _node_health(ready)
        times = [
            taint.time_added
            for taint in node.spec.taints
            if (taint.key, taint.effect) == (health.taint, NO_EXECUTE)
        ]
        # A taint follows its condition change. An older taint belongs to an earlier failure.
        known_times = [time for time in (*times, ready and ready.last_transition_time) if time]
        others = tuple(
            CustomTaint(taint.key, taint.value, taint.time_added)
            for taint in node.spec.taints
            if taint.effect == NO_EXECUTE and taint.key not in HEALTH_TAINTS
        )
        is_tainted = any(
            taint.effect == NO_EXECUTE and taint.key in HEALTH_TAINTS for taint in node.spec.taints
        )
        return cls(
            node.metadata.name,
            zone,
            health,
            max(known_times, default=None),
            is_excluded=EXCLUDED_LABEL in labels,
            taints=others,
            awaits_taint=health is not Health.READY and not is_tainted,
        )

    def with_timestamps_from(self, before: Node | None, now: datetime) -> Node:
        """Carry the failure and taint times over from the node's previous state.

        As in Kubernetes, a taint without ``timeAdded`` counts from when it was first observed.
        """
        node = self if before is None else self._with_first_failure_time(before)
        if all(taint.since for taint in node.taints):
            return node
        first_seen = {taint[:2]: taint.since for taint in before.taints} if before else {}
        taints = tuple(
            taint if taint.since else taint._replace(since=first_seen.get(taint[:2]) or now)
            for taint in node.taints
        )
        return replace(node, taints=taints)

    def _with_first_failure_time(self, before: Node) -> Node:
        """Keep the first failure time until the node is ready, or gets or loses its taint."""
        if self.is_healthy or before.is_healthy or self.awaits_taint != before.awaits_taint:
            return self
        down_since = before.down_since
        if down_since is None and self.health is not before.health:
            down_since = before.since
        if down_since is None:
            return self
        since = min(self.since or down_since, down_since)
        return replace(self, since=since, down_since=down_since)

    @property
    def is_healthy(self) -> bool:
        return self.health is Health.READY


class ZoneState(StrEnum):
    """A zone's level of disruption."""

    NORMAL = "normal"
    PARTIAL = "partial disruption"
    FULL = "full disruption"


@dataclass(frozen=True, slots=True)
class ZoneRateLimits:
    """Eviction rates and thresholds. The defaults are those of the node controller."""

    eviction_rate: float = EVICTION_RATE
    secondary_eviction_rate: float = SECONDARY_EVICTION_RATE
    unhealthy_zone_threshold: float = UNHEALTHY_ZONE_THRESHOLD
    large_cluster_size_threshold: int = LARGE_CLUSTER_SIZE_THRESHOLD


DEFAULTS: Final = ZoneRateLimits()


@dataclass(frozen=True, slots=True)
class ZoneStatus:
    nodes: int
    """The number of nodes, not counting excluded ones."""
    unhealthy: int
    state: ZoneState
    rate: float
    """How many nodes per second may be evicted; 0: none."""

    @property
    def unhealthy_fraction(self) -> float:
        return self.unhealthy / self.nodes if self.nodes else 0.0


@dataclass(frozen=True, slots=True)
class ClusterStatus:
    zones: dict[Zone, ZoneStatus]
    """Every zone that has a node, sorted by region and name."""
    is_down: bool
    """Whether all nodes are unhealthy, which suggests that the control plane is cut off."""


def assess_zones(nodes: Iterable[Node], limits: ZoneRateLimits) -> ClusterStatus:
    """Compute the state and eviction rate of every zone.

    If a cluster's only zone fails completely, that is a total outage. Excluded nodes are still
    evicted, but they count towards zone states only if all nodes are excluded.
    """
    listed = list(nodes)
    counted = [node for node in listed if not node.is_excluded] or listed
    totals = Counter({node.zone: 0 for node in listed})
    totals.update(node.zone for node in counted)
    unhealthy = Counter(node.zone for node in counted if not node.is_healthy)
    size = totals.total()
    is_down = 0 < size == unhealthy.total()
    zones = {}
    for zone in sorted(totals):
        state = _zone_state(unhealthy[zone], totals[zone], limits)
        rate = 0.0 if is_down else _eviction_rate(state, size, limits)
        zones[zone] = ZoneStatus(totals[zone], unhealthy[zone], state, rate)
    return ClusterStatus(zones, is_down)


def _node_health(ready: Condition | None) -> Health:
    if ready is not None and ready.status == ConditionStatus.TRUE:
        return Health.READY
    if ready is not None and ready.status == ConditionStatus.FALSE:
        return Health.NOT_READY
    return Health.UNREACHABLE


def _zone_state(unhealthy: int, nodes: int, limits: ZoneRateLimits) -> ZoneState:
    if not nodes:
        return ZoneState.NORMAL
    if unhealthy == nodes:
        return ZoneState.FULL
    if unhealthy / nodes >= limits.unhealthy_zone_threshold:
        return ZoneState.PARTIAL
    return ZoneState.NORMAL


def _eviction_rate(state: ZoneState, cluster_size: int, limits: ZoneRateLimits) -> float:
    """Return a zone's eviction rate in nodes per second, if the cluster has a healthy node."""
    if state is not ZoneState.PARTIAL:
        return limits.eviction_rate
    is_large = cluster_size > limits.large_cluster_size_threshold
    return limits.secondary_eviction_rate if is_large else 0.0
