"""Replacements that are not created, fit no node or lack room, and what they take from others."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.nodes import longest_drain, pods_by_node
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast, subject_of
from cli.forecast.prediction.switchovers import StuckSwitchover
from cli.forecast.preflight.closed_pdbs import why_unscheduled
from cli.forecast.preflight.operators import Operator, known_operator
from cli.forecast.preflight.predicted_protection import keeps_available
from cli.forecast.preflight.spent_pdb import NEW_NODE_REMEDY, UNREADY_REMEDY
from cli.forecast.scheduling.needs import NodeNeed
from cli.forecast.scheduling.replacements import Shortage
from cli.forecast.state import is_part_of_usher
from rules.text.hazards import AT_A_SAFE_TIME, RESTARTS
from rules.text.times import format_duration

_MOVE_BARE_POD: Final = f"delete it {AT_A_SAFE_TIME}, and create it again on another node"
FINDINGS: Final = Findings()
_ADD_ROOM: Final = "add a node with that much room before you drain"


@FINDINGS.problem("unschedulable-replacement", explains_hang=True)
def _awaited(forecast: Forecast) -> Iterator[Occurrence]:
    """A PDB would wait for a replacement or a standby that fits no node.

    Remedy: Add a node that fits, or a standby on a node that stays. Do not loosen the PDB, because
    the workload could lose its quorum.
    """
    # No remedy loosens the PDB, because that could cost a quorum.
    for each in (each for each in forecast.evictions if each.is_stranded):
        shortage = forecast.strandings[each.pod.key].awaited
        if shortage.predecessor or shortage.missing:
            continue
        is_bare = each.pod.controller is None
        remedy = _MOVE_BARE_POD if is_bare else _remedy(shortage.need)
        message = f"{_message(shortage)}. Its PDB blocks the drain until their replacements run"
        yield Occurrence(each.subject, message, remedy)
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


@FINDINGS.problem("replacement-not-created", explains_hang=True)
def _not_created(forecast: Forecast) -> Iterator[Occurrence]:
    """A StatefulSet waits for an unready pod before it recreates an evicted one.

    With `OrderedReady`, it creates no pod while one with a lower ordinal is unready.

    Remedy: Fix the unready pod. If that pod fits no node, add one or uncordon one.
    """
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
    """Pods fit only the nodes that you are removing, so their replacements stay Pending.

    Remedy: Add a node with the zone or label that the report names. If a pod can run only on its
    own node, move it and its data yourself, or keep the node.
    See docs/check.md#pods-that-fit-no-other-node.
    """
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
    """Replacements fit no other node, so they stay Pending until you uncordon theirs.

    Remedy: Uncordon each node before you drain the next.
    """
    if forecast.selection:
        return
    for subject, shortage in _pending(forecast):
        yield Occurrence(
            subject, _message(shortage), "uncordon each drained node before you drain the next one"
        )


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
        return (
            "add a node, or delete each node once it is drained, or set nodeTaintsPolicy: Honor "
            f"in the spread constraint {RESTARTS}"
        )
    if need.is_physical:
        return "add a node that fits"
    if need.text:
        return f"add a node that fits, or relax the constraint {RESTARTS}"
    return "add a node"


def _shortages(forecast: Forecast) -> Iterator[tuple[PodForecast, Shortage]]:
    for each in forecast.evictions:
        stranding = forecast.strandings.get(each.pod.key)
        if stranding and stranding.shortage.missing:
            yield each, stranding.shortage


def _wait(each: PodForecast, shortage: Shortage) -> timedelta:
    """Return how long Usher holds the pod for a replacement that stays Pending."""
    wait = each.result.wait
    takes_turns = len(shortage.pods) > 1 and any(map(keeps_available, wait.policies))
    return each.wait + each.turns if each.has_surge or takes_turns else timedelta()


def _consequence(each: PodForecast, shortage: Shortage, forecast: Forecast) -> str:
    """Return "" if the drain goes on, and its uncordon brings the room back."""
    if each.is_stranded and each.outcome in (Outcome.MAY_BLOCK, Outcome.BLOCKED):
        return "Its PDB then blocks the drain, with no time limit"
    if wait := _wait(each, shortage):
        return f"The drain then waits up to {format_duration(wait)}, and evicts it anyway"
    return "Its pods then stay Pending" if forecast.selection else ""


def _describe_lack(shortage: Shortage) -> str:
    return f"may find no room on the remaining nodes, which lack {shortage.missing}"


@FINDINGS.problem("no-room", is_abridged=True, explains_hang=True)
def _lacking(forecast: Forecast) -> Iterator[Occurrence]:
    """Replacements may find no room, so the drain waits in vain or the pods stay Pending.

    Remedy: Before you drain, add a node with the room that the report names.
    See docs/check.md#free-room.
    """
    # Report the longest waits first, because only wide output has all messages.
    found = sorted(_shortages(forecast), key=lambda e: (e[0].is_stranded, _wait(*e)), reverse=True)
    for each, shortage in found:
        if consequence := _consequence(each, shortage, forecast):
            yield Occurrence(each.subject, f"{_describe_lack(shortage)}. {consequence}", _ADD_ROOM)


@FINDINGS.note("no-room-until-uncordon", is_abridged=True)
def _lacking_until_uncordon(forecast: Forecast) -> Iterator[Occurrence]:
    """Replacements may find no room until their node returns. The drain does not wait.

    Remedy: Add a node before you drain, or uncordon each node before you drain the next.
    See docs/check.md#free-room.
    """
    for each, shortage in _shortages(forecast):
        if not _consequence(each, shortage, forecast):
            remedy = f"{_ADD_ROOM}, or uncordon each node before the next drain"
            yield Occurrence(each.subject, _describe_lack(shortage), remedy)


@FINDINGS.note("may-be-preempted", is_abridged=True)
def _preempted(forecast: Forecast) -> Iterator[Occurrence]:
    """A replacement with a higher priority may take a pod's room.

    Remedy: Add a node before you drain, because Usher cannot delay a preemption. If the pod is
    one of Usher's, evictions fail without it, so set the chart value `priorityClassName`.
    """
    if not forecast.room.victims:
        return
    drains = {name: longest_drain(pods) for name, pods in pods_by_node(forecast.evictions, ())}
    for victim, preemptor in forecast.room.victims:
        message = f"may be preempted by the replacement of {subject_of(preemptor)}"
        if length := drains.get(preemptor.spec.node_name):
            message += f", and stay down for that whole drain of up to {format_duration(length)}"
        remedy = "add a node before you drain, because Usher cannot delay a preemption"
        if is_part_of_usher(victim.metadata):
            message += (
                ". If all of Usher's pods go, evictions fail in namespaces with a policy or "
                "responders (docs/outages.md)"
            )
            remedy = f"set the chart value priorityClassName=system-cluster-critical, or {remedy}"
        yield Occurrence(subject_of(victim), message, remedy)


@FINDINGS.note("new-node")
def _new_nodes(forecast: Forecast) -> Iterator[Occurrence]:
    """An autoscaler or a platform's upgrade must add a node for the replacements.

    Remedy: Make sure that `atMost` leaves time for a node to start. If only an upgrade adds the
    node, add one yourself before any other drain.
    See docs/check.md#pools-that-an-autoscaler-grows.
    """
    for pool in forecast.room.grown_pools:
        if pool.is_upgrade:
            message = (
                "adds a node by default before an upgrade drains one, and replacements need it"
            )
            yield Occurrence(pool.subject, message, "add a node yourself before any other drain")
            continue
        message = "must add a node for the replacements"
        if pool.source:
            message += f", and can grow according to the ConfigMap {pool.source}"
        remedy = "none is needed, if atMost leaves time for a node to start"
        yield Occurrence(pool.subject, message, remedy)
