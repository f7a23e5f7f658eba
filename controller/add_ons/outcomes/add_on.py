"""Collects what is known about a pod when it leaves, and awaits its responders' last reports.

It reads only the caches and stores nothing, so a change of leader can lose or repeat a report.
"""

from contextlib import suppress
from dataclasses import dataclass
from itertools import islice
from typing import Final, NamedTuple

from msgspec.structs import replace

from cluster.caches.store import Change, decode_metadata
from cluster.failures import ClusterFailure
from cluster.key import PodId
from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.outcomes.reporter import DepartedPod, OutcomeReporter
from controller.eviction.caches import PodCacheEntry, PodHealth
from controller.eviction.loop import has_eviction_just_ended
from controller.eviction.routing import WorkItem, target_uid
from controller.workloads.pdb_inputs import to_eviction_candidate
from drain.hold.node import NodeState
from drain.hold.pod_view import observe_pod
from drain.objects.key import Key
from drain.objects.pod import Pod
from drain.outcome.decision import awaits_reports
from drain.outcome.departure import Cause, Departure, departure_cause, with_current_conditions
from drain.outcome.evictions import FollowedEviction, follow_eviction
from rules.model.api import (
    TERMINAL_PHASES,
    Condition,
    Eviction,
    EvictionRequest,
    PodReference,
)
from rules.model.decode import DecodeError, Encoded, decode
from rules.model.facts import PodToEvict
from rules.model.hold_record import EvictionHold
from rules.model.lifecycle.request_metadata import (
    CALLER_ANNOTATION,
    GATE_REQUESTER,
    is_gate_request,
)

_WORK_ITEM_KIND: Final = "outcome"
_MAX_REQUESTS: Final = 10
"""How many of a pod's requests name who asked. There can be thousands."""


class _LastSeen(NamedTuple):
    """The first version of a pod that is leaving. Its cache entry has too few fields."""

    pod: PodToEvict
    conditions: tuple[Condition, ...]


@dataclass
class _Unreported:
    pod: DepartedPod
    departure: Departure
    last_seen: _LastSeen | None


class OutcomeAddOn(AddOn):
    work_while_paused = frozenset({_WORK_ITEM_KIND})

    def __init__(self, core: AddOnContext) -> None:
        self.handlers = {_WORK_ITEM_KIND: self._report}
        self._core = core
        self._reporter = OutcomeReporter(core.metrics.registry, core.record)
        self._last_seen: dict[PodId, _LastSeen] = {}
        """Each entry lasts from a pod's event until the change of its cache entry."""
        self._failed: dict[PodId, FollowedEviction] = {}
        """For the pods that still run."""
        self._unreported: dict[PodId, _Unreported] = {}

    async def run(self) -> None:
        for pod in self._unreported:
            self._enqueue(pod)

    async def run_while_paused(self) -> None:
        await self.run()

    def stop(self) -> None:
        if not self._core.lead.leads():
            self._unreported.clear()

    def on_pod_event(self, document: Encoded) -> None:
        holds = self._core.wait_checker.holds
        if not (len(holds.informer.store) or self._failed):
            return
        metadata = decode_metadata(document)
        pod = PodId(metadata.namespace, metadata.uid)
        if not ((holds.get(*pod) or pod in self._failed) and self._is_still_running(pod)):
            return
        with suppress(DecodeError):  # the informer logs it
            seen = decode(Pod, document)
            if not seen.is_active:
                self._last_seen[pod] = _LastSeen(observe_pod(seen), seen.status.conditions)

    def _is_still_running(self, pod: PodId) -> bool:
        entries = self._core.view.pods.find("uid", pod)
        return any(_is_running(each.value.health) for each in entries)

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        old, new = change
        if old is None or not _is_running(old.value.health):
            return
        if new is not None and _is_running(new.value.health):
            return
        pod = PodId(old.key.namespace, old.uid)
        last_seen, failed = self._last_seen.pop(pod, None), self._failed.pop(pod, None)
        if not self._core.lead.leads():
            return
        health = new.value.health if new else replace(old.value.health, is_deleted=True)
        conditions = last_seen.conditions if last_seen else ()
        cause = departure_cause(health.phase, conditions, is_deleted=health.is_deleted)
        hold = self._core.wait_checker.holds.get(*pod)
        unfinished = self._core.wait_checker.unfinished_eviction(*pod)
        if not (unfinished or ((hold or failed) and self._is_being_evicted(pod, hold, cause))):
            return
        now = self._core.cluster.time.now()
        responders = to_eviction_candidate(old, now).responders
        followed = follow_eviction(failed, unfinished) if unfinished else failed
        departure = Departure(
            now, cause, hold, followed, () if health.phase == "Pending" else responders
        )
        reference = PodReference(name=old.key.name, uid=old.uid)
        departed = DepartedPod(pod.namespace, reference, health.node, self._asked_by(pod, hold))
        self._unreported[pod] = _Unreported(departed, departure, last_seen)
        self._enqueue(pod)

    def _is_being_evicted(self, pod: PodId, hold: EvictionHold | None, cause: Cause) -> bool:
        """A rollout long after a canceled drain is no concern of Usher's."""
        is_held = hold is not None and hold.is_open
        return is_held or cause is Cause.EVICTED or any(self._core.wait_checker.open_requests(*pod))

    def _asked_by(self, pod: PodId, hold: EvictionHold | None) -> list[str]:
        """While the gate has a request, it records its callers there, and not on the hold."""
        view = self._core.view
        requests = list(islice(view.open_requests(*pod), _MAX_REQUESTS))
        gate_request = next(filter(is_gate_request, requests), EvictionRequest())
        caller = gate_request.metadata.annotations.get(CALLER_ANNOTATION, "")
        caller = caller or (hold.status.last_caller if hold else "")
        if not (requests or caller):  # the hold of a stopped command outlasts its request
            requests = [each.value for each in view.requests_of(*pod, _MAX_REQUESTS)]
        requesters = sorted({each.spec.requester for each in requests} - {GATE_REQUESTER})
        return [caller, *requesters] if caller else requesters

    def eviction_changed(self, change: Change[Eviction]) -> None:
        if change.old is None:
            return
        old, new = change.old.value, change.new.value if change.new else None
        pod = PodId(change.old.key.namespace, target_uid(old))
        if unreported := self._unreported.get(pod):
            if new is not None:
                unreported.departure = unreported.departure.with_reports(new)
            self._enqueue(pod)
        elif has_eviction_just_ended(old, new) and self._is_still_running(pod):
            followed = follow_eviction(self._failed.pop(pod, None), old)
            followed = follow_eviction(followed, new) if new else None
            if followed is not None:
                self._failed[pod] = followed

    def _enqueue(self, pod: PodId) -> None:
        self._core.enqueue(WorkItem(_WORK_ITEM_KIND, Key(*pod), pod.uid), 0)

    async def _report(self, item: WorkItem) -> None:
        pod = PodId(item.namespace, item.target)
        if (unreported := self._unreported.get(pod)) is None:
            return
        await self._check_conditions(unreported)
        is_eviction_left = self._core.wait_checker.unfinished_eviction(*pod) is not None
        if not (is_eviction_left and awaits_reports(unreported.departure)):
            del self._unreported[pod]
            self._reporter.report(unreported.pod, unreported.departure)

    async def _check_conditions(self, unreported: _Unreported) -> None:
        """If the policies cannot be read, the hold stands as it was recorded."""
        hold, last_seen = unreported.departure.hold, unreported.last_seen
        unreported.last_seen = None
        if hold is None or last_seen is None or not hold.status.clocks.policies:
            return
        key = Key(unreported.pod.namespace, unreported.pod.reference.name)
        with suppress(ClusterFailure, DecodeError):
            running = last_seen.pod._replace(is_terminating=False)
            inputs = await self._core.wait_checker.inputs(key, running, NodeState())
            hold = with_current_conditions(hold, inputs, unreported.departure.time)
            unreported.departure = unreported.departure._replace(hold=hold)


def _is_running(health: PodHealth) -> bool:
    return not health.is_deleted and health.phase not in TERMINAL_PHASES
