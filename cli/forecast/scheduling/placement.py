"""Where the pods are, and which nodes could take them. No I/O.

Equal pods share each search, so that the time stays linear in a large cluster.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from functools import cache
from typing import NamedTuple
from zlib import crc32

from cli.forecast.objects.requests import Demand, read_demand
from cli.forecast.scheduling.constraints import (
    NODE_NAME,
    Constraints,
    NodeRules,
    NodeSelector,
    PodSelector,
    SpreadScope,
    read_constraints,
)
from cli.forecast.scheduling.filters import (
    PER_NODE_KEYS,
    MarkedDomains,
    NodeInfo,
    counts_as_domain,
    filter_by_labels,
    filter_by_taints,
    is_open,
    marked_domains,
    read_node,
)
from cli.forecast.scheduling.pools import NewNode, Pool, find_pools
from cli.forecast.state import ClusterState
from drain.objects.key import Key
from drain.objects.pod import Pod


class Domains(NamedTuple):
    """The topology domains that a spread constraint counts."""

    of_node: Mapping[str, str]
    sizes: Counter[str]
    """The number of nodes in each domain."""


class Placement:
    def __init__(self, state: ClusterState, cordoned: Collection[str]) -> None:
        """Treat the nodes in ``cordoned`` as cordoned, so that no search has to skip them."""
        self.pods = [pod for pod in state.pods if pod.spec.node_name and pod.is_active]
        """The pods that take up room. The scheduler ignores the others, or soon will."""
        nodes = [read_node(each) for each in state.nodes]
        nodes = [n._replace(is_cordoned=True) if n.name in cordoned else n for n in nodes]
        # Mix the nodes: their names sort by zone and pool, which would make searches long.
        mixed = sorted(nodes, key=lambda node: crc32(node.name.encode()))
        self.nodes = {node.name: node for node in mixed}
        self._with_label: defaultdict[tuple[str, str], list[NodeInfo]] = defaultdict(list)
        for node in mixed:
            for label in node.labels.items():
                self._with_label[label].append(node)
        self.waiting = [pod for pod in state.pods if not pod.spec.node_name and pod.is_active]
        """The pods that have no node yet."""
        pods = self.pods + self.waiting
        self.demands = _read_demands(state, pods)
        constraints = read_constraints(state, pods, self.demands)
        self.constraints = dict(zip((pod.key for pod in pods), constraints, strict=True))
        self.marks = self.count_marks(self.pods)
        self._counted_pods: defaultdict[PodSelector, list[Pod]] = defaultdict(list)
        for pod in self.pods:
            for selector in self.constraints[pod.key].counted_by:
                self._counted_pods[selector].append(pod)
        self.daemons: defaultdict[str, list[Pod]] = defaultdict(list)
        for pod in (each for each in self.pods if each.stays_on_node):
            self.daemons[pod.spec.node_name].append(pod)
        self.pools = find_pools(state.node_autoscalers, state.nodes, self.daemons)
        self.labeled_nodes = cache(self._labeled_nodes)
        self.open_nodes = cache(self._open_nodes)
        self.new_nodes = cache(self._new_nodes)
        self.open_node_groups = cache(self._open_node_groups)
        self.open_nodes_by_domain = cache(self._open_nodes_by_domain)
        self.alike_nodes = cache(self._alike_nodes)
        self.domains = cache(self._domains)
        self.counted_by_domain = cache(self._counted_by_domain)

    def node_of(self, pod: Pod) -> NodeInfo:
        """A pod can outlast its node."""
        name = pod.spec.node_name
        return self.nodes.get(name) or NodeInfo(name, {NODE_NAME: name})

    def count_marks(self, pods: Iterable[Pod]) -> MarkedDomains:
        marks: MarkedDomains = Counter()
        for pod in pods:
            marks.update(marked_domains(self.constraints[pod.key].marks, self.node_of(pod)))
        return marks

    def _labeled_nodes(self, rules: NodeRules) -> Sequence[NodeInfo]:
        """Return the nodes that have the labels that a pod and its volumes require."""
        candidates = self._candidates((*rules.affinity, *rules.volume_affinity))
        return [node for node in candidates if not filter_by_labels(rules, node)]

    def _open_nodes(self, rules: NodeRules) -> frozenset[str]:
        """Return the names of the nodes whose labels and taints fit a pod."""
        groups = self.open_node_groups(rules, frozenset())
        return frozenset(node.name for group in groups for node in group)

    def _new_nodes(self, rules: NodeRules) -> Sequence[tuple[Pool, NewNode]]:
        """Return the nodes that an autoscaler can add, and whose labels and taints fit a pod."""
        return [
            (pool, new)
            for pool in self.pools.growing
            for new in pool.new_nodes
            if is_open(rules, new.node)
        ]

    def _open_node_groups(self, rules: NodeRules, keys: frozenset[str]) -> list[list[NodeInfo]]:
        """Group the nodes whose labels and taints fit a pod, by their domains for ``keys``."""
        groups: defaultdict[tuple[str | None, ...], list[NodeInfo]] = defaultdict(list)
        for node in self.labeled_nodes(rules):
            if not filter_by_taints(rules.tolerations, node):
                groups[tuple(node.labels.get(key) for key in keys)].append(node)
        return list(groups.values())

    def _alike_nodes(self, own: Constraints) -> Collection[list[list[NodeInfo]]]:
        """Join the groups of open nodes that today's pods make equally fit or unfit for a pod."""

        def state(node: NodeInfo, key: str) -> Hashable:
            domain = node.labels.get(key)
            if domain is None or key not in PER_NODE_KEYS or self._with_label[key, domain][1:]:
                return domain
            counts = (self.counted_by_domain(each.selector, each.scope) for each in own.spreads)
            marks = (self.marks[each, domain] for each in own.conflicts)
            return *(each[domain] for each in counts), *marks

        alike: defaultdict[Hashable, list[list[NodeInfo]]] = defaultdict(list)
        keys = own.topology_keys
        for group in self.open_node_groups(own.node_rules, keys):
            alike[tuple(state(group[0], key) for key in keys)].append(group)
        return alike.values()

    def _open_nodes_by_domain(self, rules: NodeRules, key: str) -> dict[str, list[NodeInfo]]:
        groups = self.open_node_groups(rules, frozenset({key}))
        return {each[0].labels[key]: each for each in groups if key in each[0].labels}

    def _domains(self, scope: SpreadScope) -> Domains:
        nodes = (each for each in self._candidates(scope.affinity) if counts_as_domain(scope, each))
        of_node = {node.name: node.labels[scope.topology_key] for node in nodes}
        return Domains(of_node, Counter(of_node.values()))

    def _counted_by_domain(self, selector: PodSelector, scope: SpreadScope) -> Counter[str]:
        """Count the pods that a spread constraint counts today, in each of its domains."""
        of_node = self.domains(scope).of_node
        nodes = (pod.spec.node_name for pod in self._counted_pods[selector])
        return Counter(of_node[node] for node in nodes if node in of_node)

    def _candidates(self, selectors: Iterable[NodeSelector]) -> Collection[NodeInfo]:
        """Narrow a search to the nodes with the rarest label that ``selectors`` require."""
        only_terms = (selector[0] for selector in selectors if len(selector) == 1)
        choices = [
            self._with_label[requirement.key, requirement.values[0]]
            for term in only_terms
            for requirement in term
            if requirement.operator == "In" and len(requirement.values) == 1
        ]
        if not choices:
            return self.nodes.values()
        return min(choices, key=len)


def _read_demands(state: ClusterState, pods: Iterable[Pod]) -> dict[Key, Demand]:
    allocatable = {node.metadata.name: node.status.allocatable for node in state.nodes}
    found = {}
    for pod in pods:
        template, listed = state.templates.template_of(pod), allocatable.get(pod.spec.node_name, {})
        found[pod.key] = read_demand(pod, template.spec if template else None, listed)
    return found
