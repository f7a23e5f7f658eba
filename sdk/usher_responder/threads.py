"""Calls handlers: an ``async def`` on the event loop, a plain ``def`` in its own thread."""

import asyncio
import contextvars
import inspect
import re
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Final, TypeVar

from usher_responder._generators import refuse_generator

_T = TypeVar("_T")

_NO_EVENT_LOOP: Final = re.compile(r"no (running|current) event loop")


async def call_handler(
    handler: Callable[[_T], object], argument: _T, stopped: threading.Event
) -> None:
    """Call ``handler`` and await its result if that is awaitable. Refuses a generator."""
    if inspect.iscoroutinefunction(handler):
        result: object = handler(argument)
    else:
        try:
            result = await _call_in_thread(lambda: handler(argument), stopped)
        except RuntimeError as error:
            if not _NO_EVENT_LOOP.search(str(error)):
                raise
            # An asynchronous wrapper, such as ``lambda turn: asyncio.gather(...)``.
            result = handler(argument)
    if inspect.isawaitable(result):
        result = await result
    # An ``async def`` wrapper may return the work instead of awaiting it. Other awaitables, such as
    # a client that awaits to itself, are only values.
    while inspect.iscoroutine(result) or asyncio.isfuture(result):
        result = await result
    refuse_generator(result)


async def _call_in_thread(function: Callable[[], object], stopped: threading.Event) -> object:
    """Run ``function`` in a new daemon thread.

    A thread cannot be interrupted, so cancellation sets ``stopped`` and waits: otherwise an undo
    hook could overlap the work that it undoes. A second cancellation abandons the thread. An
    executor would limit the number of concurrent turns and block the exit of the process.
    """
    result: Future[object] = Future()

    def thread_main() -> None:
        try:
            result.set_result(function())
        except StopIteration as error:  # asyncio futures cannot carry it
            result.set_exception(RuntimeError(repr(error)))
        except BaseException as error:  # noqa: BLE001 - raised again on the event loop
            result.set_exception(error)

    threading.Thread(target=contextvars.copy_context().run, args=[thread_main], daemon=True).start()
    finished = asyncio.wrap_future(result)
    try:
        await asyncio.wait([finished])
    except asyncio.CancelledError:
        stopped.set()
        await asyncio.wait([finished])
        if not finished.exception() and inspect.iscoroutine(unstarted := finished.result()):
            unstarted.close()
        raise
    return finished.result()
