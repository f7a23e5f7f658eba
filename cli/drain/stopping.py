"""Withdraw a command's own requests when it stops. That resets no clock, and uncordons nothing."""

import asyncio
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

import click

from cli.drain.options import DryRun
from cli.drain.planning import DrainHistory
from cli.drain.slot_queue import SlotQueue
from cli.drain.spec import DrainSpec
from cli.drain.withdrawal import MAX_CALLS, withdraw_request
from cli.forecast.reading.targets import list_pods
from cli.status.live import StatusCache
from cli.status.overview import PodFilter
from cluster.backoff import retry
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.key import PodId
from controller.eviction.planning.expired_requests import has_missed_deadline
from controller.eviction.planning.request_deadlines import is_overdue
from controller.eviction.routing import target_uid
from drain.hold.requests import is_open
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.api import EVICTOR, EvictionRequest
from rules.model.lifecycle.request_metadata import is_done, is_queued, wants_eviction
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER

STOP_SECONDS: Final = 20.0
"""The time limit of a withdrawal. A pod has 30 seconds between SIGTERM and SIGKILL by default."""
_QUIET_SECONDS: Final = 1.0
"""A withdrawal that takes longer says what the command waits for."""
_RETRY_SECONDS: Final = 1.0
_OWN_RESPONDERS: Final = (EVICTOR, SURGE_RESPONDER, WAIT_RESPONDER)
_NO_ANSWER: Final = "the API server has not answered"


@dataclass(slots=True)
class StopResult:
    withdrawn: int = 0
    """The number of withdrawn requests whose pods still run."""
    remaining: dict[Key, str] = field(default_factory=dict)
    """The pods whose requests may still be active, each with the cause."""
    gone: list[Key] = field(default_factory=list)
    """The pods that have gone, or begun to terminate, since the progress was last shown."""
    canceled_responders: set[str] = field(default_factory=set)
    """The users' responders whose turn a withdrawal has ended."""


class DrainStop:
    """Withdraws the requests that a run has written, or has taken over from an earlier run."""

    def __init__(
        self,
        cluster: Cluster,
        cache: StatusCache[Pod],
        spec: DrainSpec,
        queue: SlotQueue,
        history: DrainHistory,
    ) -> None:
        self._cluster = cluster
        self._cache = cache
        self._spec = spec
        self._queue = queue
        self._history = history
        self._calls = asyncio.Semaphore(MAX_CALLS)
        self._withdrawn: list[Pod] = []
        self._departed: set[str] = set()
        """The UIDs of the pods that a list has shown to be gone or terminating."""

    async def withdraw(self, result: StopResult) -> None:
        """Withdraw the open requests, and fill in ``result``. A cancellation waits for that."""
        work = asyncio.create_task(self._withdraw_in_time(result))
        try:
            await asyncio.shield(work)
        finally:
            await work

    async def _withdraw_in_time(self, result: StopResult) -> None:
        notice = asyncio.get_running_loop().call_later(_QUIET_SECONDS, _announce)
        responders = self._working_responders()
        with suppress(TimeoutError):
            async with asyncio.timeout(STOP_SECONDS):
                await self._withdraw_all(result)
                await self._read_departures()
        notice.cancel()
        running = {pod.metadata.uid for pod in self._staying_pods()} - self._departed
        spared = [pod.metadata.uid for pod in self._withdrawn if pod.metadata.uid in running]
        result.withdrawn = len(spared)
        result.canceled_responders = {responders[uid] for uid in spared if uid in responders}
        pods = (*self._history.running, *self._withdrawn)
        result.gone = sorted({pod.key for pod in pods if pod.metadata.uid not in running})
        for key in result.gone:
            result.remaining.pop(key, None)

    def _working_responders(self) -> dict[str, str]:
        """Return the user's responder that works on each pod for one request only, by pod UID."""
        return {
            each.uid: each.turn.responder
            for each in self._cache.overview(PodFilter()).evictions
            if each.turn is not None
            and each.turn.responder not in _OWN_RESPONDERS
            and sum(map(wants_eviction, each.requests)) == 1
        }

    async def _read_departures(self) -> None:
        """List the pods of the withdrawn requests, because the watch may lag behind evictions."""
        for node in {pod.spec.node_name for pod in self._withdrawn}:
            local = [pod for pod in self._withdrawn if pod.spec.node_name == node]
            uids = {pod.metadata.uid for pod in local}
            namespace = "" if self._spec.is_node_drain else local[0].metadata.namespace
            with suppress(ClusterFailure):  # the watch's view is the best that is left
                pods = await list_pods(self._cluster, [node], "", namespace)
                self._departed |= uids - {pod.metadata.uid for pod in pods if pod.is_active}

    async def _withdraw_all(self, result: StopResult) -> None:
        requests, writes = self._cache.requests(), self._queue.writes_in_flight()
        uncertain = writes.keys() | self._queue.unconfirmed
        active = Counter(map(_target_of, filter(wants_eviction, requests.values())))
        queued, others = [], []
        for pod in self._staying_pods():
            stored = requests.get(self._spec.request_key(pod))
            if stored is not None and stored.spec.requester != self._spec.requester:
                continue
            if stored is not None and is_queued(stored):
                queued.append(pod)
            elif pod.metadata.uid in uncertain or (
                stored and self._needs_withdrawal(stored, active)
            ):
                others.append(pod)
        # Queued requests come first, so that none of them takes a slot that a withdrawal frees.
        pods = (*queued, *others)
        result.remaining = {pod.key: _NO_ANSWER for pod in pods}
        await asyncio.gather(
            *(self._withdraw_one(pod, writes.get(pod.metadata.uid), result) for pod in pods)
        )

    def _staying_pods(self) -> list[Pod]:
        """Return the drain's pods that a withdrawal can still keep running."""
        pods = self._cache.pods().values()
        return [pod for pod in pods if pod.is_active and pod.metadata.uid in self._history.seen]

    def _needs_withdrawal(self, request: EvictionRequest, active: Counter[PodId]) -> bool:
        """``active`` counts each pod's active requests."""
        if not is_open(request) or is_done(request):
            return False
        if has_missed_deadline(request) and is_overdue(request, self._cluster.time.now()):
            # It evicts nothing. Beside other requests, its withdrawal could restart the eviction.
            return active[_target_of(request)] == 1
        return True

    async def _withdraw_one(
        self, pod: Pod, write: asyncio.Task[None] | None, result: StopResult
    ) -> None:
        if write is not None:
            with suppress(ClusterFailure):
                await write
        key = self._spec.request_key(pod)

        async def withdraw() -> bool:
            async with self._calls:
                return await withdraw_request(self._cluster, key, DryRun.NONE)

        def note(failure: ClusterFailure) -> None:
            result.remaining[pod.key] = str(failure)

        did_exist = await retry(
            withdraw, on=ClusterFailure, delay=lambda *_: _RETRY_SECONDS, report=note
        )
        del result.remaining[pod.key]
        if did_exist:
            self._withdrawn.append(pod)


def _target_of(request: EvictionRequest) -> PodId:
    return PodId(request.metadata.namespace, target_uid(request))


def _announce() -> None:
    with suppress(OSError):  # the terminal or the pipe may be closed
        click.echo(f"Withdrawing the requests, for up to {STOP_SECONDS:.0f} seconds.", err=True)
