"""What stops ``kubectl drain`` besides PDBs and Usher: nodes, pods and other webhooks."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast

FINDINGS: Final = Findings()


@FINDINGS.problem("node-not-ready", explains_hang=True)
def _unready_nodes(forecast: Forecast) -> Iterator[Occurrence]:
    """A node is not ready, so its kubelet may never confirm that its pods have stopped.

    Remedy: Repair the node. If its pods may be killed despite their policies and responders, you
    can shut it down and delete it instead.
    """
    for stop in (each for each in forecast.stops if each.stuck_pod is None):
        yield Occurrence(
            stop.subject,
            "is not ready, so its evicted pods can stay Terminating",
            "repair the node, or if its pods may be killed, shut it down and delete it",
        )


@FINDINGS.problem("stuck-pod", explains_hang=True)
def _stuck_pods(forecast: Forecast) -> Iterator[Occurrence]:
    """The drain would wait for a pod that does not finish terminating.

    Remedy: Repair the controller that should remove the pod's finalizers. If the pod has none, read
    the log of its node's kubelet.
    """
    for stop in forecast.stops:
        if stop.stuck_pod is None:
            continue
        message = "is still Terminating after its grace period"
        remedy = "read the log of its node's kubelet"
        if finalizers := stop.stuck_pod.metadata.finalizers:
            message += f", with the finalizers {', '.join(finalizers)}"
            remedy = "repair the controller that removes them"
        yield Occurrence(stop.subject, message, remedy)


@FINDINGS.problem("self-blocking-webhook", explains_hang=True)
def _deadlocks(forecast: Forecast) -> Iterator[Occurrence]:
    """The drain evicts all pods of a webhook that must admit their replacements.

    The webhook fails closed, so no pod that it covers can be created afterwards.

    Remedy: Exclude the webhook's own pods with its `namespaceSelector` or `objectSelector`.
    """
    for each in forecast.deadlocks:
        yield Occurrence(
            each.webhook,
            f"must admit new pods, including its own. Once the drain has evicted "
            f"{' and '.join(each.workloads)}, no pod that it covers can be created",
            "exclude its own pods with its namespaceSelector or objectSelector",
        )


@FINDINGS.note("other-webhook", explains_hang=True)
def _on_evictions(forecast: Forecast) -> Iterator[Occurrence]:
    """Another webhook, such as KubeVirt's, can deny evictions.

    It can delay even a workload that shows as `evicted`. The verdict leaves out webhooks with
    wildcard rules.

    Remedy: Look up what the webhook waits for, or make sure that none of its rules denies
    evictions.
    """
    for each in forecast.webhooks:
        if each.is_general:
            message = "sees evictions among many other requests"
            yield Occurrence(each.subject, message, "make sure that none of its rules denies them")
        else:
            yield Occurrence(each.subject, "can deny evictions", "look up what it waits for")
