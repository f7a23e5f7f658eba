"""The protected pods whose node can go, or lose Usher, while they are held."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.platform_drains import doubtful_holds
from cli.forecast.prediction.platforms import Autoscaler, autoscaler_of, find_skips
from cli.forecast.prediction.pods import PodForecast
from cli.forecast.scheduling.pools import EXPENDABLE_BELOW
from drain.objects.node import Node
from rules.text.hazards import RESTARTS

_SPOT_LABELS: Final = {
    "karpenter.sh/capacity-type": "spot",
    "eks.amazonaws.com/capacityType": "SPOT",
    "cloud.google.com/gke-spot": "true",
    "cloud.google.com/gke-preemptible": "true",
    "kubernetes.azure.com/priority": "spot",
    "kubernetes.azure.com/scalesetpriority": "spot",
}
ONLY_NODE: Final = "only-node"
WITHOUT_USHER: Final = "app.kubernetes.io/part-of!=usher"
"""A pod selector for all pods but those of the chart."""
FINDINGS: Final = Findings()


def _protected_pods(forecast: Forecast) -> Iterator[tuple[PodForecast, Node]]:
    """Yield each pod that Usher can hold, with its node."""
    nodes = {node.metadata.name: node for node in forecast.state.nodes}
    for each in forecast.evictions:
        if each.result.total_timeout:
            yield each, nodes.get(each.pod.spec.node_name, Node())


@FINDINGS.note("spot-node")
def _on_spot_nodes(forecast: Forecast) -> Iterator[Occurrence]:
    """A protected pod runs on a spot node, which can be reclaimed while the pod is held.

    Remedy: Move work that must finish to other nodes (restarts the pods).
    See docs/drain-tools.md#spot-nodes.
    """
    for each, node in _protected_pods(forecast):
        if any(node.metadata.labels.get(key) == value for key, value in _SPOT_LABELS.items()):
            yield Occurrence(
                each.subject,
                "has pods on spot nodes, which are reclaimed even while the pods are held",
                f"move work that must finish to other nodes {RESTARTS}; see "
                "docs/drain-tools.md#spot-nodes",
            )


@FINDINGS.note("never-evicted", explains_hang=True)
def _never_evicted(forecast: Forecast) -> Iterator[Occurrence]:
    """A platform or node autoscaler makes no eviction call for a pod, or may make none.

    Usher cannot hold such a pod. It ends with its node, or Cluster API waits until it has finished.

    Remedy: Change the label, toleration or priority that the report names (restarts the pods), or
    the platform's setting. Or drain the node with `usher drain` before it is replaced.
    See docs/drain-tools.md.
    """
    for each, platform in doubtful_holds(forecast):
        yield Occurrence(
            each.subject,
            f"may not be held at all: {platform.name} removes its node without evicting it, unless "
            f"you have set {platform.drain_setting}, which this command cannot see",
            "check that setting, or drain the node with 'usher drain' before it is replaced",
        )
    for each in forecast.evictions:
        is_protected = bool(each.result.total_timeout)
        platforms = forecast.platforms.get(each.pod.spec.node_name, ())
        for skip in find_skips(each.pod, platforms):
            if is_protected:
                message = f"{skip.message}. Its hold still delays other tools, such as kubectl"
                yield Occurrence(each.subject, message, skip.remedy)
            elif skip.waits_for_pod:
                yield Occurrence(each.subject, skip.message, skip.remedy)
        if is_protected and each.pod.spec.priority < EXPENDABLE_BELOW:
            yield from _expendable(each, autoscaler_of(platforms))


def _expendable(each: PodForecast, autoscaler: Autoscaler) -> Iterator[Occurrence]:
    if autoscaler is Autoscaler.KARPENTER:
        return
    remedy = f"raise its priority {RESTARTS}"
    if autoscaler is Autoscaler.SELF_MANAGED:
        remedy += ". Or, if you run the autoscaler, lower its --expendable-pods-priority-cutoff"
    yield Occurrence(
        each.subject,
        f"has a priority below {EXPENDABLE_BELOW}, so cluster-autoscaler would remove its node "
        "without evicting it, and Usher could not hold it",
        remedy,
    )


@FINDINGS.note(ONLY_NODE)
def _on_only_node(forecast: Forecast) -> Iterator[Occurrence]:
    """A drain of the only node would evict Usher before the pods that it holds.

    Held pods would then stay, even after they have finished.

    Remedy: Drain with `--pod-selector 'app.kubernetes.io/part-of!=usher'`.
    """
    if len(forecast.state.nodes) == 1 and forecast.state.leader_pod:
        for each, _ in _protected_pods(forecast):
            yield Occurrence(
                each.subject,
                "shares the only node with Usher. If a drain evicts Usher, held pods cannot be "
                "evicted, even after they have finished",
                f"drain with --pod-selector '{WITHOUT_USHER}'",
            )
