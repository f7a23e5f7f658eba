"""The thread in which the blocking code of one call to a handler runs."""

import asyncio
import contextvars
import threading
from collections.abc import Callable
from concurrent.futures import Future
from queue import SimpleQueue


class HandlerThread:
    """Runs functions in order, in one daemon thread that starts on first use.

    An executor would limit the number of concurrent turns and block the exit of the process.
    """

    def __init__(self) -> None:
        self._calls: SimpleQueue[tuple[Callable[[], object], Future[object]] | None] = SimpleQueue()
        self._is_started = False

    def submit(self, function: Callable[[], object]) -> asyncio.Future[object]:
        """Queue ``function``. Cancelling the returned future does not interrupt it."""
        if not self._is_started:
            context = contextvars.copy_context()
            threading.Thread(target=context.run, args=[self._serve], daemon=True).start()
            self._is_started = True
        result: Future[object] = Future()
        result.set_running_or_notify_cancel()
        self._calls.put((function, result))
        return asyncio.wrap_future(result)

    def close(self) -> None:
        """Let the thread end after the queued functions."""
        self._calls.put(None)

    def _serve(self) -> None:
        for function, result in iter(self._calls.get, None):
            try:
                result.set_result(function())
            except StopIteration as error:  # asyncio futures cannot carry it
                result.set_exception(RuntimeError(repr(error)))
            except BaseException as error:  # noqa: BLE001 - raised again on the event loop
                result.set_exception(error)
