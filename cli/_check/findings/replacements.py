"""Replacements that fit no node, or that are not created."""

from collections.abc import Iterator
from typing import Final

from cli._check.forecast import Forecast
from cli._check.pods import subject_of
from cli._check.scheduling.needs import NodeNeed
from cli._check.scheduling.replacements import Shortage
from cli._check.scheduling.switchovers import StuckSwitchover
from cli._finding import Findings, Occurrence
from cli.preflight._closed_pdbs import why_unscheduled
from cli.preflight._operators import Operator, known_operator
from cli.preflight._spent_pdb import NEW_NODE_REMEDY, UNREADY_REMEDY

FINDINGS: Final = Findings()


@FINDINGS.problem("unschedulable-replacement")
def _awaited(forecast: Forecast) -> Iterator[Occurrence]:
    """A PDB would wait for a replacement or a standby that fits no node."""
    # No remedy loosens the PDB, because that could cost a quorum.
    for each in (each for each in forecast.evictions if each.is_stranded):
        shortage = forecast.strandings[each.pod.key].awaited
        if shortage.predecessor or shortage.missing:
            continue
        is_bare = each.pod.controller is None
        remedy = "recreate each pod on another node" if is_bare else _remedy(shortage.need)
        yield Occurrence(each.subject, f"{_message(shortage)}. Its PDB waits for them", remedy)
    for each in forecast.evictions:
        if stuck := forecast.switchovers.get(each.pod.key):
            cause, remedy = _explain_switchover(stuck)
            message = f"has a primary whose PDB waits for a switchover, but {cause}"
            yield Occurrence(each.subject, message, remedy)


def _explain_switchover(stuck: StuckSwitchover) -> tuple[str, str]:
    """Return the cause and the remedy."""
    if not stuck.shortages:
        return "its standbys are on cordoned nodes", "drain or uncordon a standby's node first"
    shortage = stuck.shortages[0]
    need = shortage.need
    remedy = "add a standby on a node that stays" if need.is_pinned else _remedy(need)
    return f"its standbys {_fit_no_node(shortage)}", remedy


def _pending(forecast: Forecast) -> Iterator[tuple[str, Shortage]]:
    """Yield the replacements that stay Pending while the drain goes on, with their workloads."""
    awaited = {each.pod.key for each in forecast.evictions if each.is_stranded}
    for stuck in forecast.switchovers.values():
        awaited.update(pod.key for shortage in stuck.shortages for pod in shortage.pods)
    for pod in forecast.pods:
        stranding = forecast.strandings.get(pod.key)
        if stranding is None or stranding.shortage.predecessor or pod.key in awaited:
            continue
        # The findings bare-pod and no-room cover the others.
        if stranding.shortage.most and pod.controller and not stranding.shortage.missing:
            yield subject_of(pod), stranding.shortage


@FINDINGS.problem("replacement-not-created")
def _not_created(forecast: Forecast) -> Iterator[Occurrence]:
    """A StatefulSet waits for an unready pod before it recreates an evicted one."""
    for pod in forecast.pods:
        stranding = forecast.strandings.get(pod.key)
        if stranding is None or (unready := stranding.shortage.predecessor) is None:
            continue
        message = "recreates no evicted pod while one with a lower ordinal"
        if unready.scheduling_error:
            message, remedy = f"{message} {why_unscheduled(unready)}", NEW_NODE_REMEDY
        else:
            message, remedy = f"{message} is not ready", UNREADY_REMEDY
        yield Occurrence(subject_of(pod), message, remedy)


@FINDINGS.problem("no-remaining-node")
def _pending_for_good(forecast: Forecast) -> Iterator[Occurrence]:
    """Pods fit no node outside the selection, so they stay Pending."""
    if not forecast.selection:
        return
    operators = {
        each.subject: known_operator(each.pod, budget)
        for each in forecast.evictions
        for budget in each.result.budgets
    }
    for subject, shortage in _pending(forecast):
        remedy = _remedy(shortage.need, operators.get(subject))
        yield Occurrence(subject, _message(shortage), remedy)


@FINDINGS.note("pending-replacement")
def _pending_until_uncordon(forecast: Forecast) -> Iterator[Occurrence]:
    """Pods fit no other node, so they stay Pending until theirs returns."""
    if forecast.selection:
        return
    for subject, shortage in _pending(forecast):
        yield Occurrence(subject, _message(shortage), "uncordon each node before the next drain")


def _message(shortage: Shortage) -> str:
    return f"has pods that {_fit_no_node(shortage)}"


def _fit_no_node(shortage: Shortage) -> str:
    verb = "fit" if shortage.least else "may fit"
    return f"{verb} no remaining node{shortage.need.text}"


def _remedy(need: NodeNeed, operator: Operator | None = None) -> str:
    if need.is_pinned and operator and operator.for_pinned_pods:
        return operator.for_pinned_pods
    if need.is_pinned:
        return "move the pods and their data yourself, or keep the node"
    if need.counts_drained_nodes:
        return "add a node, delete each node once it is drained, or set nodeTaintsPolicy: Honor"
    if need.is_physical:
        return "add a node that fits"
    return "add a node that fits, or relax the constraint" if need.text else "add a node"
