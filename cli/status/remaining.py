"""Explain the pods that remain on a cordoned node without an eviction in progress. No I/O.

The gate admits calls for pods that it does not hold, so a drain that a PDB blocks leaves no trace.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from cli.forecast.preflight.check import AcceptedRisks, DrainEffect, PreflightContext
from cli.forecast.preflight.results import PreflightResult, check_pod
from drain.objects.key import Key
from drain.objects.pod import Pod

_ALL_RISKS: Final = AcceptedRisks(ignore_daemonsets=True, delete_emptydir_data=True, force=True)
"""The drain tool's flags are unknown, so no pod is blamed on a missing flag."""
_NOT_CALLED: Final = "Check that the drain is running and selects this pod."
_NO_RECORD: Final = "Check that the drain is running, selects this pod, and reports no error."
"""A call for a protected pod leaves a record. If the gate cannot write one, its answer says why."""


class PodOnCordonedNode(NamedTuple):
    """A pod on a cordoned node that has no eviction in progress."""

    pod: Key
    uid: str
    node: str
    state: str
    """blocked, terminating or remaining."""
    message: str
    unschedulable: str = ""
    """The scheduler's reason for not placing a pod that this pod's PDB waits for."""
    is_protected: bool = False
    """Whether the pod has a policy or a responder."""


def remaining_pods(
    pods: Iterable[Pod], context: PreflightContext, *, are_pdbs_known: bool = True
) -> Iterator[PodOnCordonedNode]:
    """Describe each pod that a drain would evict."""
    context = replace(context, permits=_ALL_RISKS)
    for pod in pods:
        result = check_pod(pod, context)
        if not result.is_skipped:
            state, message = _describe(result, are_pdbs_known=are_pdbs_known)
            pdbs = (Key(pod.metadata.namespace, each.metadata.name) for each in result.budgets)
            reason = "".join(context.unschedulable.get(each, "") for each in pdbs)
            uid, node = pod.metadata.uid, pod.spec.node_name
            yield PodOnCordonedNode(pod.key, uid, node, state, message, reason, result.is_protected)


def _describe(result: PreflightResult, *, are_pdbs_known: bool) -> tuple[str, str]:
    if result.pod.is_terminating:
        finalizers = ", ".join(result.pod.metadata.finalizers)
        return "terminating", finalizers and f"The pod has the finalizers {finalizers}."
    if blocks := [each.text for each in result.remarks if each.effect is DrainEffect.BLOCK]:
        return "blocked", " ".join(f"The pod {text}." for text in blocks)
    for finding in result.remarks:
        if finding.reason in ("operator-budget", "recent-eviction"):
            return "remaining", f"The pod {finding.text}."
    if result.wait.holds_now:
        return "remaining", f"A policy will hold it. {_NO_RECORD}"
    if any(each.reason == "spent-budget" for each in result.remarks):
        return "remaining", f"Its responders have not been asked. {_NO_RECORD}"
    hint = _NO_RECORD if result.total_timeout else _NOT_CALLED
    return "remaining", f"No PDB blocks its eviction. {hint}" if are_pdbs_known else ""
