"""Calls handlers: an ``async def`` on the event loop, a plain ``def`` in its own thread."""

import asyncio
import contextvars
import inspect
import threading
from collections.abc import Callable
from concurrent.futures import Future

from usher_responder._returned_work import discard, finish


async def call_handler[T](
    handler: Callable[[T], object], argument: T, stopped: threading.Event
) -> None:
    """Call ``handler`` once, and finish the work that it returns."""
    if inspect.iscoroutinefunction(handler):
        result: object = handler(argument)
    else:
        result = await _wait_for_thread(_start_thread(lambda: handler(argument)), stopped)
    await finish(result, stopped, seen={})


def _start_thread(function: Callable[[], object]) -> asyncio.Future[object]:
    """Run ``function`` in a daemon thread.

    An executor would limit the number of concurrent turns and block the exit of the process.
    """
    result: Future[object] = Future()
    result.set_running_or_notify_cancel()

    def run() -> None:
        try:
            result.set_result(function())
        except StopIteration as error:  # asyncio futures cannot carry it
            result.set_exception(RuntimeError(repr(error)))
        except BaseException as error:  # noqa: BLE001 - raised again on the event loop
            result.set_exception(error)

    threading.Thread(target=contextvars.copy_context().run, args=[run], daemon=True).start()
    return asyncio.wrap_future(result)


async def _wait_for_thread(finished: asyncio.Future[object], stopped: threading.Event) -> object:
    """Return the result of a call in the handler's thread.

    A thread cannot be interrupted, so cancellation sets ``stopped`` and waits: otherwise an undo
    hook could overlap the work that it undoes. A second cancellation abandons the thread.
    """
    try:
        await asyncio.wait([finished])
    except asyncio.CancelledError:
        stopped.set()
        await asyncio.wait([finished])
        if not finished.exception():
            discard(finished.result())
        raise
    return finished.result()
