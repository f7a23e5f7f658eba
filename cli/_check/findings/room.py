"""Replacements that may find no room, and what they take from others."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from cli._check.forecast import Forecast
from cli._check.nodes import longest_drain, pods_by_node
from cli._check.pods import PodForecast, subject_of
from cli._check.report.model import Outcome
from cli._check.scheduling.replacements import Shortage
from cli._finding import Findings, Occurrence
from cli.preflight._availability import keeps_available
from rules.times import format_duration

_ADD_ROOM: Final = "add a node with that much room before you drain"
FINDINGS: Final = Findings()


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


def _message(shortage: Shortage) -> str:
    return f"may find no room on the remaining nodes, which lack {shortage.missing}"


@FINDINGS.problem("no-room", is_abridged=True)
def _lacking(forecast: Forecast) -> Iterator[Occurrence]:
    """Replacements may find no room, so the drain waits in vain or the pods stay Pending."""
    # Report the longest waits first, because only wide output has all messages.
    found = sorted(_shortages(forecast), key=lambda e: (e[0].is_stranded, _wait(*e)), reverse=True)
    for each, shortage in found:
        if consequence := _consequence(each, shortage, forecast):
            yield Occurrence(each.subject, f"{_message(shortage)}. {consequence}", _ADD_ROOM)


@FINDINGS.note("no-room-until-uncordon", is_abridged=True)
def _lacking_until_uncordon(forecast: Forecast) -> Iterator[Occurrence]:
    """Replacements may find no room until their node returns. The drain does not wait."""
    for each, shortage in _shortages(forecast):
        if not _consequence(each, shortage, forecast):
            remedy = f"{_ADD_ROOM}, or uncordon each node before the next drain"
            yield Occurrence(each.subject, _message(shortage), remedy)


@FINDINGS.note("may-be-preempted", is_abridged=True)
def _preempted(forecast: Forecast) -> Iterator[Occurrence]:
    """A replacement with a higher priority may take a pod's room."""
    if not forecast.room.victims:
        return
    drains = {name: longest_drain(pods) for name, pods in pods_by_node(forecast.evictions, ())}
    for victim, preemptor in forecast.room.victims:
        message = f"may be preempted by the replacement of {subject_of(preemptor)}"
        if length := drains.get(preemptor.spec.node_name):
            message += f", and stay down for that whole drain of up to {format_duration(length)}"
        remedy = "add a node before you drain, because Usher cannot delay a preemption"
        yield Occurrence(subject_of(victim), message, remedy)


@FINDINGS.note("new-node")
def _new_nodes(forecast: Forecast) -> Iterator[Occurrence]:
    """Karpenter or cluster-autoscaler must add a node for the replacements."""
    for pool in forecast.room.grown_pools:
        message = "must add a node for the replacements"
        if pool.source:
            message += f", and can grow according to the ConfigMap {pool.source}"
        remedy = "none is needed, if atMost leaves time for a node to start"
        yield Occurrence(pool.subject, message, remedy)
