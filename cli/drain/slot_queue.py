"""Request evictions through the leader's slot queue, as the gate does for other drain tools.

A request for a pod under a PDB is written as queued. The leader activates it at once, or blocks it
and later offers it a slot. Only a running command claims an offer.
"""

import asyncio
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from typing import Any, Final

import click

from cli.connection.leadership import Leadership
from cli.drain.pdb_limits import PdbLimiter
from cli.drain.spec import DrainSpec
from cli.status.live import StatusCache
from cluster.backoff import TRANSIENT
from cluster.client import Cluster
from cluster.drain.hold.pdbs import read_pdbs
from cluster.resources import EVICTION_REQUESTS
from controller.eviction.planning.expired_requests import has_missed_deadline
from drain.disruption.pdbs import pdb_selects_pod
from drain.objects.pod import Pod
from rules.model.api import EvictionRequest, Intent
from rules.model.lifecycle.request_metadata import (
    BLOCKER_ANNOTATION,
    CALL_TIME_ANNOTATION,
    OFFER_ANNOTATION,
    QUEUED_ANNOTATION,
    RETRY_WINDOW,
    is_queued,
    last_eviction_call_time,
    queued_reason,
    wants_eviction,
    withdrawal_patch,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from rules.text.times import ZERO, format_time

ANSWER_TIME: Final = timedelta(seconds=30)
"""A leader that leaves a queued request unanswered for this long counts as stalled."""
_OWN_SLOTS_WARNING: Final = (
    "Warning: no controller has answered, so this command itself counts the disruptions that each "
    "PodDisruptionBudget allows. Run no other drain until it ends, or responders may start "
    "on more pods than a PodDisruptionBudget allows."
)
_CLAIM: Final = {BLOCKER_ANNOTATION: None, OFFER_ANNOTATION: None}


class SlotQueue:
    """Writes a drain's requests. Its methods raise ClusterFailure."""

    def __init__(
        self, cluster: Cluster, cache: StatusCache[Pod], spec: DrainSpec, manager: str
    ) -> None:
        self._cluster = cluster
        self._cache = cache
        self._spec = spec
        self._manager = manager
        self._requests = cache.requests()
        self._under_pdb: set[str] = set()
        self._queued: set[str] = set()
        """The pods that this run has queued. Like the other collections, by pod UID."""
        self._unanswered_since: dict[str, datetime] = {}
        self._limiter: PdbLimiter | None = None
        """Set once the leader has turned out not to grant slots."""
        self._applies: dict[str, asyncio.Task[None]] = {}
        """The last write of each pod's request."""
        self.unconfirmed: set[str] = set()
        """The pods for which a write has had no answer, so that the cache may not show it."""

    async def plan(
        self, due: Sequence[Pod], leadership: Leadership | None
    ) -> tuple[list[Pod], dict[str, str]]:
        """Return the pods to call :meth:`request` for, and why each blocked pod waits."""
        now, self._requests = self._cluster.time.now(), self._cache.requests()
        if self._spec.is_past_deadline(now):  # no responder starts any more, so none needs a slot
            return list(due), {}
        if self._limiter is None and self._is_leader_too_old(due, leadership, now):
            self._limiter = PdbLimiter(self._cluster, self._cache)
            click.echo(_OWN_SLOTS_WARNING, err=True)
        if self._limiter is not None:
            blockers = await self._limiter.reasons_to_wait(due)
            return [pod for pod in due if pod.metadata.uid not in blockers], blockers
        await self._find_pods_under_pdbs([pod for pod in due if not self._own_queued(pod)])
        queued = {pod.metadata.uid: each for pod in due if (each := self._own_queued(pod))}
        idle = {uid for uid, request in queued.items() if not _needs_renewal(request, now)}
        blockers = {uid: reason for uid, each in queued.items() if (reason := queued_reason(each))}
        return [pod for pod in due if pod.metadata.uid not in idle], blockers

    async def request(self, pod: Pod) -> None:
        """Write the pod's request, or renew it if it is queued."""
        uid, stored = pod.metadata.uid, self._requests.get(self._spec.request_key(pod))
        if self._uses_queue and (queued := self._own_queued(pod)):
            await self._renew(pod, claims=OFFER_ANNOTATION in queued.metadata.annotations)
            return
        is_active = stored is not None and wants_eviction(stored)
        queues = self._uses_queue and uid in self._under_pdb and not is_active
        write = self._applies[uid] = asyncio.create_task(self._apply(pod, stored, queues=queues))
        await asyncio.shield(write)  # a canceled write could land after the withdrawal
        if queues and stored is not None and queued_reason(stored):
            await self._renew(pod, claims=True)  # an earlier run left it in the queue
        if queues:
            self._queued.add(uid)

    def writes_in_flight(self) -> dict[str, asyncio.Task[None]]:
        """Return the writes that a canceled :meth:`request` has left running, by pod UID."""
        return {uid: write for uid, write in self._applies.items() if not write.done()}

    def restart_answer_time(self) -> None:
        """Give the leader its full time again, because the cache may have missed its answers."""
        self._unanswered_since = {}

    def has_queued(self, pod: Pod) -> bool:
        """Whether this run has queued the pod's request, and it is still in the queue."""
        return self._own_queued(pod) is not None

    async def keep_after_deadline(self, pods: Iterable[Pod]) -> None:
        """Renew the requests that have missed a deadline, or the leader would withdraw them."""
        requests, now = self._cache.requests(), self._cluster.time.now()
        for pod in pods:
            stored = requests.get(self._spec.request_key(pod))
            if stored is not None and has_missed_deadline(stored) and _needs_renewal(stored, now):
                await self._renew(pod, claims=False)

    async def leave(self, pod: Pod) -> None:
        """Withdraw the pod's request, whether it is queued or active."""
        self._queued.discard(pod.metadata.uid)
        await self._merge(pod, withdrawal_patch())

    @property
    def _uses_queue(self) -> bool:
        return self._limiter is None and not self._spec.is_past_deadline(self._cluster.time.now())

    def _own_queued(self, pod: Pod) -> EvictionRequest | None:
        stored = self._requests.get(self._spec.request_key(pod))
        is_own = stored is not None and is_queued(stored) and pod.metadata.uid in self._queued
        return stored if is_own else None

    def _is_leader_too_old(
        self, due: Sequence[Pod], leadership: Leadership | None, now: datetime
    ) -> bool:
        """Track the unanswered requests. A paused or missing leader is waited for."""
        is_away = leadership is not None and (
            leadership.pause is not None or not (leadership.leader or leadership.stood_down)
        )
        self._unanswered_since = {
            pod.metadata.uid: self._unanswered_since.get(pod.metadata.uid, now)
            for pod in due
            if not is_away and (request := self._own_queued(pod)) and not queued_reason(request)
        }
        return now - min(self._unanswered_since.values(), default=now) >= ANSWER_TIME

    async def _find_pods_under_pdbs(self, pods: Sequence[Pod]) -> None:
        namespaces = {pod.metadata.namespace for pod in pods}
        budgets = {each: await read_pdbs(self._cluster, each) for each in namespaces}
        # A pod that the watch shows as Pending may be ready by now. The leader reads it again.
        self._under_pdb = {
            pod.metadata.uid
            for pod in pods
            for pdb in budgets[pod.metadata.namespace]
            if pdb_selects_pod(pdb, pod.pdb_check_input) and pod.is_active
        }

    async def _apply(self, pod: Pod, stored: EvictionRequest | None, *, queues: bool) -> None:
        document = self._spec.request_document(pod, stored)
        metadata, now = document["metadata"], self._cluster.time.now()
        if self._uses_queue:
            metadata["annotations"][SLOTS_ANNOTATION] = "true"
        if stored is not None:  # the leader may be changing the intent
            metadata["resourceVersion"] = stored.metadata.resource_version
        if queues:
            times = dict.fromkeys((QUEUED_ANNOTATION, CALL_TIME_ANNOTATION), format_time(now))
            metadata["annotations"] |= times
            document["spec"]["intent"] = str(Intent.WITHDRAWN)
        key = self._spec.request_key(pod)
        try:
            written = await self._cluster.apply(
                EVICTION_REQUESTS, key, document, manager=self._manager
            )
        except TRANSIENT:
            self.unconfirmed.add(pod.metadata.uid)
            raise
        self._cache.cache_own_write(written)

    async def _renew(self, pod: Pod, *, claims: bool) -> None:
        called = {CALL_TIME_ANNOTATION: format_time(self._cluster.time.now())}
        await self._merge(pod, {"metadata": {"annotations": called | (_CLAIM if claims else {})}})

    async def _merge(self, pod: Pod, patch: dict[str, Any]) -> None:
        key = self._spec.request_key(pod)
        self._cache.cache_own_write(await self._cluster.merge(EVICTION_REQUESTS, key, patch))


def _needs_renewal(request: EvictionRequest, now: datetime) -> bool:
    """Whether there is an offer to claim, or it is time to show that the command still runs."""
    age = now - (last_eviction_call_time(request) or ZERO)
    return OFFER_ANNOTATION in request.metadata.annotations or abs(age) >= RETRY_WINDOW / 2
