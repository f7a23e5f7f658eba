"""Run the preflight checks on a pod."""

from collections.abc import Iterable, Iterator
from datetime import timedelta
from typing import NamedTuple

from cli.preflight.catalog import REASONS
from cli.preflight.check import DrainEffect, PreflightContext
from cli.preflight.pods import DrainedPod
from rules.api import Eviction, TargetResponder
from rules.pdbs import DisruptionBudget, pdbs_for_pod
from rules.responders import effective_responders_pod, responders_of
from rules.states import HEARTBEAT_DEADLINE, sort_responders


class PreflightFinding(NamedTuple):
    reason: str
    effect: DrainEffect
    text: str


class PreflightResult(NamedTuple):
    pod: DrainedPod
    remarks: tuple[PreflightFinding, ...] = ()
    responders: tuple[str, ...] = ()
    """In the order of their turns."""
    budgets: tuple[DisruptionBudget, ...] = ()
    """The PDBs that apply to the pod's eviction."""

    @property
    def is_skipped(self) -> bool:
        return self.has_effect(DrainEffect.LEAVE)

    def has_effect(self, effect: DrainEffect) -> bool:
        return any(finding.effect is effect for finding in self.remarks)

    @property
    def total_timeout(self) -> timedelta:
        """The total heartbeat timeout: how long the pod waits if no responder reports."""
        return len(self.responders) * HEARTBEAT_DEADLINE


def check_pod(pod: DrainedPod, surroundings: PreflightContext) -> PreflightResult:
    findings = tuple(_run_checks(pod, surroundings))
    result = PreflightResult(pod, findings)
    if result.is_skipped or pod.is_terminating:
        return result
    responders = sort_responders(
        TargetResponder(name=each.name, priority=each.priority)
        for each in responders_of(effective_responders_pod(pod))
    )
    names = tuple(responder.name for responder in responders)
    budgets = pdbs_for_pod(pod.pdb_check_input, surroundings.budgets)
    return PreflightResult(pod, findings, names, budgets)


def _run_checks(pod: DrainedPod, context: PreflightContext) -> Iterator[PreflightFinding]:
    for check in REASONS:
        if pod.is_terminating and not check.ends_look:
            return
        finding = check.look(pod, context)
        if finding is not None:
            yield PreflightFinding(check.name, *finding)
            if check.ends_look:
                return


def responders_that_reported(evictions: Iterable[Eviction]) -> frozenset[str]:
    """Return the responders that have sent a heartbeat or completed in ``evictions``.

    A start time does not count, because the controller writes it.
    """
    return frozenset(
        report.name
        for eviction in evictions
        for report in eviction.status.responders
        if report.heartbeat_time or report.completion_time
    )
