"""Follow how a command's pods leave, to name those that did not go prepared."""

import asyncio
from collections.abc import Collection, Iterator
from contextlib import suppress
from datetime import datetime
from typing import Any, Final, NamedTuple

from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.waits import selecting_policies
from cli.status.live import StatusCache
from cluster.caches.store import Change
from cluster.key import PodId
from controller.eviction.planning.progression import COMPLETION_GRACE
from controller.eviction.routing import target_uid
from drain.hold.pod_view import observe_pod, waiting_pod
from drain.objects.pod import Pod
from drain.outcome.decision import Outcome, Verdict, awaits_reports, decide_outcome
from drain.outcome.departure import Departure, departure_cause, with_met_conditions
from drain.outcome.evictions import FollowedEviction, follow_eviction
from rules.model.api import Eviction
from rules.model.hold_record import EvictionHold, Phase

_REPORT_SECONDS: Final = COMPLETION_GRACE.total_seconds() + 1
"""How long a command waits for the last reports about a pod that is gone."""
_HEADINGS: Final = {
    Outcome.NOT_REPLACED: "These pods went without a ready replacement:",
    Outcome.UNPREPARED: "These pods went unprepared:",
}


class DepartedPod(NamedTuple):
    pod: Pod
    verdict: Verdict


def describe_departures(pods: Collection[DepartedPod]) -> Iterator[str]:
    for outcome, heading in _HEADINGS.items():
        if found := [each for each in pods if each.verdict.outcome is outcome]:
            yield f"\n{heading}"
            yield from (f"  {'/'.join(each.pod.key)}: {each.verdict.reason}" for each in found)


class OutcomeTracker:
    """Keeps the last versions of holds and Evictions, which can be deleted with their pods.

    Each kind has its own watch, so their changes arrive in any order.
    """

    def __init__(self, cache: StatusCache[Pod], context: PreflightContext) -> None:
        """Start from the filled ``cache``."""
        self._cache = cache
        self._context = context
        self._holds: dict[PodId, EvictionHold] = {}
        self._evictions: dict[PodId, FollowedEviction] = {}
        self._departures: dict[PodId, tuple[Pod, Departure]] = {}
        for hold in cache.holds():
            self._note_hold(hold)
        for eviction in cache.evictions():
            self._note_eviction(eviction)
        cache.listeners.append(self._note_change)

    def _note_change(self, change: Change[Any]) -> None:
        old, new = (entry.value if entry else None for entry in change)
        if isinstance(new, EvictionHold):
            self._note_hold(new)
        elif isinstance(new, Eviction):
            self._note_eviction(new)
        elif isinstance(old, Pod) and old.is_active:
            if new is None:
                self._note_departure(old, is_deleted=True)
            elif isinstance(new, Pod) and not new.is_active:
                self._note_departure(new, is_deleted=new.is_terminating)

    def _note_hold(self, hold: EvictionHold) -> None:
        pod = PodId(hold.metadata.namespace, hold.spec.pod.uid)
        if hold.status.phase != Phase.GONE:
            self._holds[pod] = hold

    def _note_eviction(self, eviction: Eviction) -> None:
        pod = PodId(eviction.metadata.namespace, target_uid(eviction))
        before = self._evictions.pop(pod, None)
        followed = follow_eviction(before, eviction)
        if followed is None and pod in self._departures:
            followed = before  # the stop has canceled it, after the pod had left
        if followed is not None:
            self._evictions[pod] = followed

    def _note_departure(self, pod: Pod, *, is_deleted: bool) -> None:
        cause = departure_cause(pod.status.phase, pod.status.conditions, is_deleted=is_deleted)
        responders = () if pod.status.phase == "Pending" else pod.responders
        departure = Departure(self._cache.cluster.time.now(), cause, responders=responders)
        self._departures[PodId(pod.metadata.namespace, pod.metadata.uid)] = pod, departure

    async def await_reports(self, requested: Collection[str]) -> None:
        """Wait briefly while a report about a pod that has left can still change its outcome."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_REPORT_SECONDS):
                while any(_may_change(each) for _, each in self._departures_of(requested)):
                    await self._cache.wait_for_change()

    def not_prepared(self, requested: Collection[str]) -> list[DepartedPod]:
        """Return the pods with these UIDs that have left, and did not go prepared."""
        departures = self._departures_of(requested)
        found = (DepartedPod(pod, decide_outcome(departure)) for pod, departure in departures)
        return [each for each in found if each.verdict.outcome is not Outcome.PREPARED]

    def _departures_of(self, uids: Collection[str]) -> Iterator[tuple[Pod, Departure]]:
        for pod_id, (pod, departure) in self._departures.items():
            hold, followed = self._holds.get(pod_id), self._evictions.get(pod_id)
            if pod_id.uid in uids and (hold or followed):
                hold = hold and self._with_met_conditions(hold, pod, departure.time)
                yield pod, departure._replace(hold=hold, followed=followed)

    def _with_met_conditions(self, hold: EvictionHold, pod: Pod, time: datetime) -> EvictionHold:
        """A pod can meet a condition and be deleted before the controller has recorded that."""
        running = observe_pod(pod)._replace(is_terminating=False)
        waiting = waiting_pod(running, selecting_policies(pod, self._context))
        known = self._context.policies or ()
        return with_met_conditions(hold, waiting, known, time) if waiting else hold


def _may_change(departure: Departure) -> bool:
    """A watch that lags behind that of the pods can make a pod look unprepared."""
    if departure.followed is None or departure.followed.has_ended:
        return False
    return awaits_reports(departure) or decide_outcome(departure).outcome is not Outcome.PREPARED
