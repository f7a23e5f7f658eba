"""Run the preflight checks on a pod."""

from collections.abc import Iterable, Iterator
from datetime import timedelta
from typing import NamedTuple

from cli.forecast.preflight.catalog import REASONS
from cli.forecast.preflight.check import DrainEffect, PreflightContext
from cli.forecast.preflight.upstream import responders_in_order, why_request_skips_wait
from cli.forecast.preflight.waits import PodWait, predict_wait
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.model.api import Eviction
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE
from rules.model.policies import WAIT_RESPONDER


class PreflightFinding(NamedTuple):
    reason: str
    effect: DrainEffect
    text: str
    """The problem, followed by its remedy."""
    remedy: str = ""
    summary: str = ""
    """The problem as ``usher check`` prints it, or "" if only a drain reports it."""
    keeps_pod: bool = False


class PreflightResult(NamedTuple):
    pod: Pod
    remarks: tuple[PreflightFinding, ...] = ()
    responders: tuple[str, ...] = ()
    """In the order of their turns."""
    budgets: tuple[Pdb, ...] = ()
    """The PDBs that apply to the pod's eviction."""
    wait: PodWait = PodWait()
    deadline: timedelta = timedelta.max
    """The controller's limit on the duration of an Eviction."""

    @property
    def is_skipped(self) -> bool:
        return self.has_effect(DrainEffect.LEAVE)

    @property
    def is_kept(self) -> bool:
        """Whether the pod should go, but the drain does not request its eviction."""
        return any(finding.keeps_pod for finding in self.remarks)

    @property
    def is_protected(self) -> bool:
        """Whether the pod has a wait policy or a responder, or lists one that cannot be read."""
        is_unreadable = any(each.reason == "unreadable-responders" for each in self.remarks)
        return bool(self.responders or self.pod.responders) or is_unreadable

    def has_effect(self, effect: DrainEffect) -> bool:
        return any(finding.effect is effect for finding in self.remarks)

    @property
    def total_timeout(self) -> timedelta:
        """How long the pod can be held by its policies, and by responders that do not report."""
        return min(self.wait.limit + self.turns_timeout, self.deadline)

    @property
    def turns_timeout(self) -> timedelta:
        """The total heartbeat timeout of the responders that follow the wait."""
        turns = sum(name != WAIT_RESPONDER for name in self.responders)
        return min(turns * HEARTBEAT_DEADLINE, self.deadline)


def check_pod(pod: Pod, surroundings: PreflightContext) -> PreflightResult:
    findings = tuple(_run_checks(pod, surroundings))
    result = PreflightResult(pod, findings)
    if result.is_skipped or pod.is_terminating:
        return result
    names = responders_in_order(pod, surroundings)
    is_wait_skipped = surroundings.is_requested and why_request_skips_wait(pod, surroundings)
    wait = PodWait() if is_wait_skipped else predict_wait(pod, surroundings)
    if wait.limit:  # the wait comes first, whatever the pod lists
        names = (WAIT_RESPONDER, *(name for name in names if name != WAIT_RESPONDER))
    settings = surroundings.settings
    deadline = timedelta.max if settings.is_standing_down else settings.eviction_deadline
    return PreflightResult(pod, findings, names, surroundings.pdbs_of(pod), wait, deadline)


def _run_checks(pod: Pod, context: PreflightContext) -> Iterator[PreflightFinding]:
    for check in REASONS:
        if pod.is_terminating and not check.skips_later_checks:
            return
        finding = check.look(pod, context)
        if finding is not None:
            text = "; ".join(filter(None, (finding.text, finding.remedy)))
            summary = finding.summary or finding.text
            yield PreflightFinding(
                check.name, finding.effect, text, finding.remedy, summary, finding.keeps_pod
            )
            if check.skips_later_checks:
                return


def responders_that_reported(evictions: Iterable[Eviction]) -> frozenset[str]:
    """Return the responders that have written a report in ``evictions``.

    A start time does not count, because the controller writes it.
    """
    return frozenset(
        report.name
        for eviction in evictions
        for report in eviction.status.responders
        if report.heartbeat_time
        or report.completion_time
        or report.expected_completion_time
        or report.message
    )
