"""Calls handlers: an ``async def`` on the event loop, a plain ``def`` in its own thread."""

import asyncio
import inspect
import re
import threading
from collections.abc import Callable
from contextlib import closing
from typing import Final, TypeVar

from usher_responder._handler_thread import HandlerThread
from usher_responder._returned_work import ReturnedWork, discard

_T = TypeVar("_T")

_NO_EVENT_LOOP: Final = re.compile(r"no (running|current) event loop")


async def call_handler(
    handler: Callable[[_T], object], argument: _T, stopped: threading.Event
) -> None:
    """Call ``handler``, and run the work that it returns to its end."""
    with closing(HandlerThread()) as thread:
        if inspect.iscoroutinefunction(handler):
            result: object = handler(argument)
        else:
            try:
                result = await _wait_for_thread(thread.submit(lambda: handler(argument)), stopped)
            except RuntimeError as error:
                if not _NO_EVENT_LOOP.search(str(error)):
                    raise
                # An asynchronous wrapper, such as ``lambda turn: asyncio.gather(...)``.
                result = handler(argument)
        await ReturnedWork(handler, thread, stopped).finish(result)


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
