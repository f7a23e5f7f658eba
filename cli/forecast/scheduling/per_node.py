"""Recognize the pods that exist once for each node, and so need no replacement. No I/O."""

from collections import Counter, defaultdict
from functools import cache
from typing import Final, NamedTuple

from cli.forecast.preflight.operators import is_custom_resource, is_node_agent
from cli.forecast.scheduling.filters import taint_toleration
from cli.forecast.scheduling.placement import Placement
from drain.objects.pod import Pod

_APP_LABELS: Final = ("app.kubernetes.io/name", "app")


class _Family(NamedTuple):
    """Pods of one kind and application, each of which has a controller to itself."""

    namespace: str
    kind: str
    app: str


class PerNodePods:
    def __init__(self, placement: Placement) -> None:
        self._placement = placement
        sizes = Counter(pod.workload_key for pod in placement.pods)
        self._families: defaultdict[_Family, list[Pod]] = defaultdict(list)
        for pod in placement.pods:
            if pod.workload and sizes[pod.workload_key] == 1:
                self._families[_family(pod)].append(pod)
        self._covers_all_nodes = cache(self._is_on_every_node)

    def __contains__(self, pod: Pod) -> bool:
        """Also for other projects' DaemonSets, and for operators that work like one."""
        if pod.controller is None or pod.claims:
            return False
        if pod.workload.partition("/")[0].endswith(("DaemonSet", "Node")) or is_node_agent(pod):
            return True
        return self._covers_all_nodes(_family(pod))

    def _is_on_every_node(self, family: _Family) -> bool:
        pods = self._families[family]
        nodes = {pod.spec.node_name for pod in pods}
        if len(pods) <= 1 or len(nodes) < len(pods) or not all(map(self._may_be_bound, pods)):
            return False
        rules = self._placement.constraints[pods[0].key].node_rules
        return all(
            node.name in nodes or taint_toleration(rules.tolerations, node)
            for node in self._placement.nodes.values()
        )

    def _may_be_bound(self, pod: Pod) -> bool:
        """An operator may set ``nodeName``, which leaves no trace. Others need a selector."""
        rules = self._placement.constraints[pod.key].node_rules
        return is_custom_resource(pod.controller) or len(self._placement.labeled_nodes(rules)) == 1


def _family(pod: Pod) -> _Family:
    labels = pod.metadata.labels
    app = next((labels[key] for key in _APP_LABELS if key in labels), "")
    kind, _, name = pod.workload.partition("/")
    # Without such a label, only the kind of a custom resource says that pods belong together.
    own_app = "" if is_custom_resource(pod.controller) else name
    return _Family(pod.metadata.namespace, kind, app or own_app)
