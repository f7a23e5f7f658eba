"""What Karpenter and cluster-autoscaler publish about the nodes that they can add.

Sources: pkg/apis/v1 of Karpenter 1.14.1, and clusterstate/api and clusterstate/utils of
cluster-autoscaler, whose status has been YAML since 1.30.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple

import yaml

from cli.forecast.objects.fields import (
    EVALUATED,
    NO_BEARING,
    UNCHECKED,
    Only,
    Table,
    find_gaps,
    no_bearing,
)
from drain.objects.gap import Gap
from drain.objects.tolerations import Taint
from rules.model.api import ApiType, Condition, ObjectMeta
from rules.model.decode import decode_model
from rules.model.lifecycle.states import is_condition_true
from rules.model.policies import LabelRequirement

_MAX_STATUS_AGE: Final = timedelta(minutes=10)
"""A running cluster-autoscaler rewrites its status in every loop, by default every 10 seconds."""

NODE_POOL_SPEC: Final[Table] = {
    "template": {
        "metadata": {"labels": EVALUATED, "annotations": NO_BEARING},
        "spec": {
            "requirements": {
                "key": EVALUATED,
                "operator": Only(
                    ("In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt", "Gte", "Lte")
                ),
                "values": EVALUATED,
                "minValues": UNCHECKED,  # it counts instance types, which only the cloud knows
            },
            "taints": {
                "key": EVALUATED,
                "value": EVALUATED,
                "effect": Only(("NoSchedule", "PreferNoSchedule", "NoExecute")),
                "timeAdded": NO_BEARING,
            },
            **no_bearing("expireAfter", "nodeClassRef", "startupTaints", "terminationGracePeriod"),
        },
    },
    "limits": EVALUATED,
    "replicas": EVALUATED,
    **no_bearing("disruption", "weight"),
}


class _NodeClaimSpec(ApiType):
    taints: tuple[Taint, ...] = ()
    requirements: tuple[LabelRequirement, ...] = ()


class _NodeClaimTemplate(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _NodeClaimSpec = _NodeClaimSpec()


class _NodePoolSpec(ApiType):
    template: _NodeClaimTemplate = _NodeClaimTemplate()
    limits: dict[str, int | str] = {}
    replicas: int | None = None


class _NodePoolStatus(ApiType):
    resources: dict[str, int | str] = {}
    conditions: tuple[Condition, ...] = ()


class NodePool(ApiType):
    """A pool of Karpenter."""

    metadata: ObjectMeta = ObjectMeta()
    spec: dict[str, Any] = {}
    status: _NodePoolStatus = _NodePoolStatus()

    @property
    def settings(self) -> _NodePoolSpec:
        return decode_model(_NodePoolSpec, self.spec)

    @property
    def gaps(self) -> tuple[Gap, ...]:
        return find_gaps(NODE_POOL_SPEC, self.spec)

    @property
    def launches_nodes(self) -> bool:
        """Whether Karpenter uses it for Pending pods. A pool with ``replicas`` has a fixed size."""
        is_dynamic = self.settings.replicas is None and self.metadata.deletion_timestamp is None
        return is_dynamic and is_condition_true(self.status.conditions, "Ready")


class _Registered(ApiType):
    total: int = 0


class _NodeCounts(ApiType):
    registered: _Registered = _Registered()


class _Health(ApiType):
    status: str = ""
    node_counts: _NodeCounts = _NodeCounts()
    cloud_provider_target: int = 0
    max_size: int = 0


class _ScaleUp(ApiType):
    status: str = ""


class NodeGroup(ApiType):
    """A pool of cluster-autoscaler. Its status counts its nodes, but does not name them."""

    name: str = ""
    health: _Health = _Health()
    scale_up: _ScaleUp = _ScaleUp()
    source: str = ""
    """The namespace and name of the ConfigMap that lists the group."""

    @property
    def size(self) -> int:
        return self.health.node_counts.registered.total

    @property
    def spare_nodes(self) -> int:
        """How many nodes cluster-autoscaler can add now."""
        if self.health.status == "Unhealthy" or self.scale_up.status == "Backoff":
            return 0
        return max(self.health.max_size - self.health.cloud_provider_target, 0)


class _ClusterWide(ApiType):
    health: _Health = _Health()


class _Status(ApiType):
    time: str = ""
    cluster_wide: _ClusterWide = _ClusterWide()
    node_groups: tuple[NodeGroup, ...] = ()


class NodeAutoscalers(NamedTuple):
    node_pools: Sequence[NodePool] | None = ()
    """None if the cluster does not serve them in version v1, which Karpenter 1.0 introduced."""
    node_groups: Sequence[NodeGroup] = ()
    doubts: Sequence[str] = ()
    """Why an autoscaler might add nodes that are not known."""


def parse_node_groups(text: str, now: datetime) -> Sequence[NodeGroup]:
    """Return the groups in a status, or none if its cluster-autoscaler adds no nodes.

    That is so if it no longer runs, or if too many of the cluster's nodes are unready.
    """
    status = decode_model(_Status, yaml.safe_load(text))
    day, time, offset, _zone = status.time.split()
    is_current = now - datetime.fromisoformat(f"{day}T{time}{offset}") <= _MAX_STATUS_AGE
    is_healthy = status.cluster_wide.health.status != "Unhealthy"
    return status.node_groups if is_current and is_healthy else ()
