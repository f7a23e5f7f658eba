"""The node pools that can grow, and what their new nodes look like. No I/O.

A new node is a copy of one that the pool has, with its DaemonSets. Karpenter can also launch
other types, whose room is unknown.

Karpenter can grow a NodePool that is Ready, has no ``replicas``, and has ``limits`` that admit
another node. cluster-autoscaler can grow a node group if its recent status says that the cluster
and the group are healthy, that the group is below its maximum, and that it is not backing off.

A node's group is known on GKE, on AKS and in EKS's managed node groups. For the other nodes, growth
counts only if all remaining groups can grow, and together have at least that many nodes.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from cli.forecast.objects.autoscalers import NodeAutoscalers, NodeGroup, NodePool
from cli.forecast.objects.requests import MILLI, in_thousandths
from cli.forecast.scheduling.filters import (
    PER_NODE_KEYS,
    NodeInfo,
    meets,
    read_node,
)
from drain.objects.node import Node
from drain.objects.pod import Pod
from drain.objects.tolerations import Taint
from rules.model.policies import LabelRequirement

_NODE_POOL_LABEL: Final = "karpenter.sh/nodepool"
_EKS_LABEL: Final = "eks.amazonaws.com/nodegroup"
_CONTROL_PLANE_LABEL: Final = "node-role.kubernetes.io/control-plane"
ZONE_LABEL: Final = "topology.kubernetes.io/zone"
_TEMPORARY_TAINTS: Final = (
    "node.kubernetes.io/",
    "karpenter.sh/",
    "ToBeDeletedByClusterAutoscaler",
)
_CHOSEN_LABELS: Final = (
    ZONE_LABEL,
    "node.kubernetes.io/instance-type",
    "kubernetes.io/arch",
    "karpenter.sh/capacity-type",
)
"""Karpenter picks their values for each node, even if no requirement names them."""
_SYSTEM_DOMAINS: Final = frozenset({"kubernetes", "k8s", "karpenter", "topology"})
"""The words in the prefixes of the labels that a node gets without its NodePool naming them."""
_NO_NAMES: Final = {key: [LabelRequirement(key, "In")] for key in PER_NODE_KEYS}
"""Karpenter launches no node for a pod that selects or avoids nodes by name."""
_NEW_NAME: Final = "(a new node)"
EXPENDABLE_BELOW: Final = -10
"""The default of cluster-autoscaler's ``--expendable-pods-priority-cutoff``."""

type Daemons = Mapping[str, Sequence[Pod]]
"""The pods that each node has because it is a node."""


@dataclass(frozen=True, slots=True, eq=False)
class NewNode:
    node: NodeInfo
    model: Node | None = None
    """The node that it is a copy of. Without one, its room is unknown."""
    daemons: Sequence[Pod] = ()


@dataclass(frozen=True, slots=True, eq=False)
class Pool:
    subject: str
    new_nodes: Sequence[NewNode]
    """The largest copy is first, and those without a model are last."""
    spare_nodes: int | None = None
    """How many nodes it may add. None is no limit."""
    headroom: Mapping[str, int] = field(default_factory=dict)
    """How many thousandths it may add, of the resources that have a limit."""
    least_priority: int | None = None
    """A pod with a lower priority gets no node."""
    doubt: str = ""
    """Why the room on a new node without a model is unknown."""
    source: str = ""
    """The ConfigMaps that say so. The report names them, because any namespace can have one."""
    is_upgrade: bool = False
    """Whether a platform adds the node, before its upgrade drains one."""


class Pools(NamedTuple):
    growing: Sequence[Pool]
    doubts: Sequence[str]
    """Why further pools might grow."""


def find_pools(autoscalers: NodeAutoscalers, nodes: Iterable[Node], daemons: Daemons) -> Pools:
    members: defaultdict[str, list[NewNode]] = defaultdict(list)
    for node in nodes:
        members[node.metadata.labels.get(_NODE_POOL_LABEL, "")].append(_copy(node, daemons))
    groups = _cluster_autoscaler_pools(autoscalers.node_groups, members.pop("", []))
    return Pools(
        (*_karpenter_pools(autoscalers.node_pools, members), *groups.growing),
        (*autoscalers.doubts, *groups.doubts),
    )


def upgrade_pool(name: str, drained: Node, daemons: Daemons, *, keeps_zone: bool) -> Pool:
    """Return the one node that the platform ``name`` adds before it drains a node."""
    new = _copy(drained, daemons)
    if not keeps_zone:
        zone = new.node.labels.get(ZONE_LABEL)
        labels = {key: value for key, value in new.node.labels.items() if value != zone}
        new = replace(new, node=new.node._replace(labels=labels | {ZONE_LABEL: _NEW_NAME}))
    return Pool(name, [new], spare_nodes=1, is_upgrade=True)


def _karpenter_pools(
    node_pools: Sequence[NodePool] | None, members: Mapping[str, Sequence[NewNode]]
) -> Iterator[Pool]:
    if node_pools is None:
        doubt = "the cluster serves no NodePools of karpenter.sh/v1"
        for name, copies in members.items():
            yield Pool(f"NodePool/{name}", _distinct(NewNode(e.node) for e in copies), doubt=doubt)
    for pool in (each for each in node_pools or () if each.launches_nodes):
        copies, used = members.get(pool.metadata.name, ()), in_thousandths(pool.status.resources)
        limits = in_thousandths(pool.settings.limits)
        headroom = {name: limit - used.get(name, 0) for name, limit in limits.items()}
        if _admits_a_node(headroom, copies):
            yield _karpenter_pool(pool, copies, headroom)


def _admits_a_node(headroom: Mapping[str, int], copies: Sequence[NewNode]) -> bool:
    """The instance types are unknown, so a new node is at least as large as the smallest one."""
    for name in headroom.keys() & {"cpu", "memory", "nodes"}:
        smallest = min((_size(each).get(name, 0) for each in copies), default=0)
        if headroom[name] < max(smallest, 1):
            return False
    return all(left >= 0 for left in headroom.values())


def _karpenter_pool(pool: NodePool, copies: Sequence[NewNode], headroom: Mapping[str, int]) -> Pool:
    template = pool.settings.template
    own_labels = template.metadata.labels | {_NODE_POOL_LABEL: pool.metadata.name}
    taints, requirements = template.spec.taints, template.spec.requirements
    choices = _choices(requirements, own_labels)
    gaps, models, others = pool.gaps, [], []
    for copy in copies or [NewNode(_new_node({"kubernetes.io/os": "linux"}, ()))]:
        node = copy.node._replace(labels={**copy.node.labels, **own_labels}, taints=taints)
        others.append(NewNode(node._replace(resources=None, choices=choices | _NO_NAMES)))
        if copy.model and not gaps and all(meets(each, node) for each in requirements):
            named = own_labels.keys() | choices.keys()
            # Any other label was added by hand, or by an earlier version of the pool.
            labels = {k: v for k, v in node.labels.items() if k in named or _is_system(k)}
            models.append(replace(copy, node=node._replace(labels=labels, choices=_NO_NAMES)))
    doubt = f"it {gaps[0].text}" if gaps else "it has no node that fits and that it still allows"
    spare = headroom["nodes"] // MILLI if "nodes" in headroom else None
    new_nodes = (*_distinct(models), *_distinct(others))
    return Pool(f"NodePool/{pool.metadata.name}", new_nodes, spare, headroom, doubt=doubt)


def _choices(
    requirements: Iterable[LabelRequirement], fixed: Container[str]
) -> dict[str, list[LabelRequirement]]:
    """Return the labels whose values Karpenter picks, each with what it must meet."""
    choices: dict[str, list[LabelRequirement]] = {key: [] for key in _CHOSEN_LABELS}
    for each in requirements:
        choices.setdefault(each.key, []).append(each)
    return {key: each for key, each in choices.items() if key not in fixed}


def _is_system(label: str) -> bool:
    prefix = label.rpartition("/")[0]
    return label in PER_NODE_KEYS or not _SYSTEM_DOMAINS.isdisjoint(prefix.split("."))


def _cluster_autoscaler_pools(groups: Iterable[NodeGroup], copies: Iterable[NewNode]) -> Pools:
    """Match nodes to groups by name, and the rest by their number."""
    rest = {c: c.model for c in copies if c.model and _CONTROL_PLANE_LABEL not in c.node.labels}
    growing, unmatched = [], []
    for group in groups:
        members = [copy for copy, node in rest.items() if _is_named_after(node, group)]
        if not members or len(members) != group.size:
            unmatched.append(group)
            continue
        for copy in members:
            del rest[copy]
        if group.spare_nodes:
            growing.append(_node_group(f"NodeGroup/{_short_name(group)}", members, [group]))
    used = [each for each in unmatched if each.size]
    covers_rest = 0 < len(rest) <= sum(each.size for each in used)
    if covers_rest and all(each.spare_nodes for each in used):
        growing.append(_node_group("cluster-autoscaler", rest, used))
        unmatched = [each for each in unmatched if not each.size]
    if names := ", ".join(_short_name(each) for each in unmatched if each.spare_nodes):
        return Pools(growing, [f"cluster-autoscaler does not say which nodes belong to {names}"])
    return Pools(growing, ())


def _short_name(group: NodeGroup) -> str:
    """On Google Cloud, the name is a URL."""
    return group.name.rpartition("/")[2]


def _is_named_after(node: Node, group: NodeGroup) -> bool:
    """Nodes start with their group's name on Google Cloud and Azure. EKS labels them."""
    name = _short_name(group)
    if node_group := node.metadata.labels.get(_EKS_LABEL):
        return name.startswith(f"eks-{node_group}-")
    return node.metadata.name.startswith(name.removesuffix("grp"))


def _node_group(subject: str, members: Iterable[NewNode], groups: Sequence[NodeGroup]) -> Pool:
    """Each of the ``members`` is in one of the ``groups``."""
    spare = min(each.spare_nodes for each in groups)
    source = ", ".join(sorted({each.source for each in groups}))
    return Pool(subject, _distinct(members), spare, least_priority=EXPENDABLE_BELOW, source=source)


def _distinct(new_nodes: Iterable[NewNode]) -> list[NewNode]:
    """Keep one of each kind, so that a large pool is quick to search. The largest is first."""
    kinds = {}
    for each in new_nodes:
        daemons = frozenset(pod.workload_key for pod in each.daemons if pod.is_daemon)
        labels, size = frozenset(each.node.labels.items()), frozenset(_size(each).items())
        kinds[labels, each.node.taints, size, daemons] = each
    return sorted(kinds.values(), key=lambda each: -_size(each).get("cpu", 0))


def _size(new: NewNode) -> Mapping[str, int]:
    return in_thousandths(new.model.status.allocatable) if new.model else {}


def _copy(member: Node, daemons: Daemons) -> NewNode:
    """Return a new node like ``member``, without the labels that tie a local volume to it."""
    node = read_node(member)
    labels = {key: value for key, value in node.labels.items() if value != node.name}
    taints = (each for each in node.taints if not each.key.startswith(_TEMPORARY_TAINTS))
    new = _new_node(labels, taints)._replace(resources=node.resources)
    return NewNode(new, member, daemons.get(node.name, ()))


def _new_node(labels: Mapping[str, str], taints: Iterable[Taint]) -> NodeInfo:
    return NodeInfo(_NEW_NAME, {**labels, **dict.fromkeys(PER_NODE_KEYS, _NEW_NAME)}, tuple(taints))
