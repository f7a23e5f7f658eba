"""Finds out whether surge may remove a replaced pod, and whether its scale-down has an effect.

The gate's 429 has ended admission, so the cluster's other rules have not seen the eviction. A dry
run asks them. The times here are in memory, so a new leader counts from zero.
"""

import asyncio
from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from cluster.client import Cluster
from cluster.drain.call_annotations import PERMISSION_CHECK_ANNOTATION
from cluster.failures import ClusterFailure
from cluster.responses.denials import reports_denial
from cluster.responses.verdict import Verdict, is_denial, verdict_of
from controller.add_ons.surge.model import (
    Deployment,
    FailureReason,
    ReplacementPhase,
    ReplacementProblem,
    Surge,
)
from controller.add_ons.surge.turn import WaitingTurn
from controller.eviction.routing import WorkItem
from drain.objects.key import Key
from rules.model.hold_record import is_recent
from rules.text.times import format_duration

_ADMISSION_LIFETIME: Final = timedelta(seconds=30)
"""For how long an admitted dry run allows the scale-down, which takes several reads and writes."""
_DELETION_TIME: Final = timedelta(seconds=10)
"""How long after a scale-down the Deployment's status may still show an earlier failure."""


class _ScaleDown(NamedTuple):
    pods: set[str]
    since: datetime


class RemovalChecker:
    """Sets the ``refusal`` of each turn whose pod surge must leave to an eviction."""

    def __init__(self, cluster: Cluster, timeout: timedelta) -> None:
        self._cluster = cluster
        self._timeout = timeout
        self._scale_downs: dict[WorkItem, _ScaleDown] = {}

    def forget(self, item: WorkItem) -> None:
        self._scale_downs.pop(item, None)

    def clear(self) -> None:
        self._scale_downs.clear()

    async def ask_admission(
        self, namespace: str, planned: Surge, deployment: Deployment, turns: Collection[WaitingTurn]
    ) -> bool:
        """Send the dry runs that a planned scale-down needs, and return whether there were any.

        Raises ClusterFailure if one has no verdict.
        """
        if deployment.replicas <= planned.replicas.wanted:
            return False
        names = {e.pod: e.name for e in planned.replacements_in_phases(ReplacementPhase.LEAVING)}
        now = self._cluster.time.now()
        unasked = [
            turn
            for turn in turns
            if turn.pod in names and turn.pod not in planned.pods_left_to_eviction
            if not is_recent(_ADMISSION_LIFETIME, turn.admitted_time, now)
        ]
        if not unasked:
            return False
        await asyncio.gather(*(self._ask(Key(namespace, names[t.pod]), t) for t in unasked))
        return True

    async def _ask(self, pod: Key, turn: WaitingTurn) -> None:
        """The gate admits this call at once. Surge checks the pod's policies itself."""
        annotations = {PERMISSION_CHECK_ANNOTATION: "true"}
        try:
            await self._cluster.evict(pod, turn.pod, dry_run=True, annotations=annotations)
        except ClusterFailure as failure:
            # The planner judges PDBs itself, because their status includes the extra replicas.
            if verdict_of(failure) is not Verdict.BLOCKED_BY_PDB:
                self._handle_failed_dry_run(turn, failure)
                return
        turn.admitted_time, turn.unanswered_since = self._cluster.time.now(), None

    def _handle_failed_dry_run(self, turn: WaitingTurn, failure: ClusterFailure) -> None:
        now = self._cluster.time.now()
        turn.unanswered_since = turn.unanswered_since or now
        has_time = turn.limit is not None or now - turn.unanswered_since < self._timeout
        if has_time and not is_denial(failure):
            raise failure
        turn.refusal = _refusal(f"a dry run of the eviction failed: {failure.explanation}")

    def note_denied_scale_down(
        self, surge: Surge, turns: Collection[WaitingTurn], failure: ClusterFailure
    ) -> bool:
        """Return whether the denial is news for any turn."""
        affected = [t for t in turns if t.pod in surge.departing_pods and t.refusal is None]
        for turn in affected:
            turn.refusal = _refusal(f"the scale-down was denied: {failure.explanation}")
        return bool(affected)

    def check_scale_down(
        self,
        item: WorkItem,
        surge: Surge | None,
        deployment: Deployment,
        turns: Collection[WaitingTurn],
    ) -> ReplacementProblem | None:
        """Notice a scale-down that deletes nothing. Return why no other replacement can start."""
        if surge is None or not (cause := self._why_stuck(item, surge, deployment)):
            return None
        for turn in turns:
            if turn.pod in surge.departing_pods:
                turn.refusal = turn.refusal or _refusal(cause)
        if surge.pod_uids(ReplacementPhase.LEAVING):
            return None  # the evictions of those pods will complete the scale-down
        return ReplacementProblem(FailureReason.UNSUPPORTED, f"an extra pod is left: {cause}")

    def _why_stuck(self, item: WorkItem, surge: Surge, deployment: Deployment) -> str:
        now, last = self._cluster.time.now(), self._scale_downs.pop(item, None)
        pods = surge.departing_pods & {pod.uid for pod in deployment.pods}
        if not pods or len(deployment.pods) <= surge.replicas.wanted:
            return ""
        since = last.since if last and last.pods & pods else now
        self._scale_downs[item] = _ScaleDown(pods, since)
        error = deployment.trouble.message if deployment.trouble else ""
        if now - since < (_DELETION_TIME if reports_denial(error) else self._timeout):
            return ""
        if error:
            return f"the ReplicaSet cannot delete pods: {error}"
        return f"the scale-down has not finished within {format_duration(self._timeout)}"


def _refusal(cause: str) -> ReplacementProblem:
    message = f"a replacement is ready, but only an eviction can remove the pod, because {cause}"
    return ReplacementProblem(FailureReason.UNSUPPORTED, message)
