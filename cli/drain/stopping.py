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
from cli.drain.withdrawal import withdraw_request
from cli.forecast.objects.pods import DrainedPod
from cli.status.live import StatusCache
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.key import Key, PodId
from controller.eviction.planning.expired_requests import has_missed_deadline
from controller.eviction.planning.request_deadlines import is_overdue
from controller.eviction.routing import target_uid
from drain.hold.requests import is_open
from rules.model.api import EvictionRequest
from rules.model.lifecycle.request_metadata import is_done, is_queued, wants_eviction

STOP_SECONDS: Final = 20.0
"""The time limit of a withdrawal. A pod has 30 seconds between SIGTERM and SIGKILL by default."""
_QUIET_SECONDS: Final = 1.0
"""A withdrawal that takes longer says what the command waits for."""
_RETRY_SECONDS: Final = 1.0
_MAX_CALLS: Final = 100
_NO_ANSWER: Final = "the API server has not answered"


@dataclass(slots=True)
class StopResult:
    withdrawn: int = 0
    remaining: dict[Key, str] = field(default_factory=dict)
    """The pods whose requests may still be active, each with the cause."""


class DrainStop:
    """Withdraws the requests that a run has written, or has taken over from an earlier run."""

    def __init__(
        self,
        cluster: Cluster,
        cache: StatusCache[DrainedPod],
        spec: DrainSpec,
        queue: SlotQueue,
        history: DrainHistory,
    ) -> None:
        self._cluster = cluster
        self._cache = cache
        self._spec = spec
        self._queue = queue
        self._history = history
        self._calls = asyncio.Semaphore(_MAX_CALLS)

    async def withdraw(self, result: StopResult) -> None:
        """Withdraw the open requests, and fill in ``result``. A cancellation waits for that."""
        work = asyncio.create_task(self._withdraw_in_time(result))
        try:
            await asyncio.shield(work)
        finally:
            await work

    async def _withdraw_in_time(self, result: StopResult) -> None:
        notice = asyncio.get_running_loop().call_later(_QUIET_SECONDS, _announce)
        with suppress(TimeoutError):
            async with asyncio.timeout(STOP_SECONDS):
                await self._withdraw_all(result)
        notice.cancel()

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

    def _staying_pods(self) -> list[DrainedPod]:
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
        self, pod: DrainedPod, write: asyncio.Task[None] | None, result: StopResult
    ) -> None:
        if write is not None:
            with suppress(ClusterFailure):
                await write
        key = self._spec.request_key(pod)
        while True:
            try:
                async with self._calls:
                    did_exist = await withdraw_request(self._cluster, key, DryRun.NONE)
            except ClusterFailure as failure:
                result.remaining[pod.key] = str(failure)
                await asyncio.sleep(_RETRY_SECONDS)
            else:
                del result.remaining[pod.key]
                result.withdrawn += 1 if did_exist else 0
                return


def _target_of(request: EvictionRequest) -> PodId:
    return PodId(request.metadata.namespace, target_uid(request))


def _announce() -> None:
    with suppress(OSError):  # the terminal or the pipe may be closed
        click.echo(f"Withdrawing the requests, for up to {STOP_SECONDS:.0f} seconds.", err=True)
