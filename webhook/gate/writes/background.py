"""Run the gate's writes beside its answers, and only a few at a time."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from functools import partial
from typing import Any, Final

from cluster.admission.facts import ClusterLookupError

WRITE_WAIT_SECONDS: Final = 1.0
"""How long a call waits for its write, so that its answer can report a failure."""
WRITE_RETRY_SECONDS: Final = 10.0
"""How long a write is retried, and its failure kept for the next call: two of kubectl's retries."""
MAX_CONCURRENT_WRITES: Final = 10
"""Concurrent writes. More would leave the API server little time for the drain itself."""


class WriteError(ClusterLookupError):
    """The gate could not write its EvictionRequest."""


class BackgroundWrites:
    """Runs writes in background tasks, so that the webhook can respond in time.

    A drain causes hundreds of writes at once. A 429 is retried, but a webhook timeout would admit
    the pod without its responders.
    """

    def __init__(self) -> None:
        self._tasks: dict[str, asyncio.Task[None]] = {}
        """Writes that are running or have just failed."""
        self.places = asyncio.Semaphore(MAX_CONCURRENT_WRITES)

    def start(self, uid: str, begin: Callable[[], Coroutine[Any, Any, None]]) -> asyncio.Task[None]:
        """Run ``begin()`` as a task, unless the key ``uid`` has one already. Return the task."""
        task = self._tasks.get(uid)
        if task is None:
            task = self._tasks[uid] = asyncio.create_task(begin())
            task.add_done_callback(partial(self._on_done, uid))
        return task

    def launch(
        self, key: str, begin: Callable[[], Coroutine[Any, Any, None]]
    ) -> Callable[[], Awaitable[None]]:
        """Start a write, and return a function that awaits it briefly unless too many are running.

        That function raises WriteError if the write failed, even if an earlier call started it.
        """
        timeout = WRITE_WAIT_SECONDS if len(self._tasks) < MAX_CONCURRENT_WRITES else 0
        return partial(self._await_briefly, key, self.start(key, begin), timeout)

    async def _await_briefly(self, key: str, task: asyncio.Task[None], seconds: float) -> None:
        done, _ = await asyncio.wait([task], timeout=seconds)
        if done:
            self._forget_task(key, task)
            task.result()

    def _on_done(self, key: str, task: asyncio.Task[None]) -> None:
        if task.cancelled() or task.exception() is None:
            self._forget_task(key, task)
        else:
            asyncio.get_running_loop().call_later(WRITE_RETRY_SECONDS, self._forget_task, key, task)

    def _forget_task(self, key: str, task: asyncio.Task[None]) -> None:
        if self._tasks.get(key) is task:
            del self._tasks[key]
