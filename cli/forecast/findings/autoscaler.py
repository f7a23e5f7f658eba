"""Holds that delay cluster-autoscaler, and node marks that no controller removes."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.platforms import Autoscaler, autoscaler_of
from cli.forecast.prediction.pods import subject_of
from cli.forecast.preflight.waits import decide_pod_hold, hold_of, selecting_policies
from drain.hold.autoscaler import (
    PAUSE_TAINT_KEY,
    SCALE_DOWN_DISABLED,
    scale_down_remedy,
)
from drain.objects.node import Node
from rules.model.hold_record import OWNER_ANNOTATION

FINDINGS: Final = Findings()


def _unmanaged_nodes(forecast: Forecast) -> list[Node]:
    """Return the checked nodes, if it is known that no controller removes Usher's marks."""
    state, selection = forecast.state, forecast.selection
    if state.leadership is None:
        return []
    if state.leadership.leader and state.context.settings.annotates_nodes:
        return []
    return [node for node in state.nodes if not selection or node.metadata.name in selection]


@FINDINGS.problem("leftover-annotation")
def _leftover_annotations(forecast: Forecast) -> Iterator[Occurrence]:
    """A node keeps Usher's annotation, so cluster-autoscaler skips it.

    Usher has disabled the node's scale-down, and cannot enable it again:
    `controller.annotateHeldNodes` is off, or the controller has no leader.

    Remedy: Remove the node's annotations `cluster-autoscaler.kubernetes.io/scale-down-disabled` and
    `usher.dev/scale-down-disabled`.
    See docs/upgrade-and-uninstall.md#remove-ushers-annotations-and-taint-from-nodes.
    """
    for node in _unmanaged_nodes(forecast):
        if OWNER_ANNOTATION in node.metadata.annotations:
            yield Occurrence(
                f"Node/{node.metadata.name}",
                "is never scaled down, because no controller removes Usher's annotation",
                f"run 'kubectl annotate node NAME {SCALE_DOWN_DISABLED}- {OWNER_ANNOTATION}-'",
            )


@FINDINGS.problem("leftover-taint")
def _leftover_taints(forecast: Forecast) -> Iterator[Occurrence]:
    """A node keeps Usher's taint, so the scheduler avoids it.

    The taint is left from a scale-down that Usher disabled. Nothing removes it while
    `controller.annotateHeldNodes` is off, or the controller has no leader.

    Remedy: Run `kubectl taint node NAME usher.dev/scale-down-paused-`.
    """
    for node in _unmanaged_nodes(forecast):
        if any(taint.key == PAUSE_TAINT_KEY for taint in node.spec.taints):
            yield Occurrence(
                f"Node/{node.metadata.name}",
                "is avoided by new pods, because no controller removes Usher's taint",
                f"run 'kubectl taint node NAME {PAUSE_TAINT_KEY}-'",
            )


@FINDINGS.note("autoscaler-delayed")
def _delays(forecast: Forecast) -> Iterator[Occurrence]:
    """cluster-autoscaler keeps trying to drain a node whose pod is held.

    Each attempt evicts the node's other pods, and delays the removal of other nodes.

    Remedy: If the policy waits for the pod's end, `minAge` or `windows`, set the chart value
    `controller.annotateHeldNodes=true`. Otherwise, lower `atMost`, or move the workload to nodes
    that are not scaled down (restarts the pods).
    See docs/drain-tools.md#cluster-autoscaler.
    """
    if forecast.state.leadership is None:
        return
    context = forecast.state.context
    for pod in forecast.pods:
        has_hold = pod.metadata.uid in context.holds
        owners = {owner.kind for owner in pod.metadata.owner_references}
        if not has_hold or "DaemonSet" in owners:  # the autoscaler does not wait for those
            continue
        hold = hold_of(pod, context)
        decision = decide_pod_hold(pod, selecting_policies(pod, context), context)
        autoscaler = autoscaler_of(forecast.platforms.get(pod.spec.node_name, ()))
        remedy = scale_down_remedy(
            hold,
            decision,
            can_pause=context.settings.annotates_nodes,
            is_managed=autoscaler is Autoscaler.MANAGED,
        )
        if remedy:
            yield Occurrence(
                subject_of(pod),
                "is held on a node that cluster-autoscaler keeps trying to drain, which evicts "
                "the node's other pods and delays the removal of other nodes",
                remedy,
            )
