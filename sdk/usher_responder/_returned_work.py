"""Runs the work that a handler or hook returns to its end.

Work is an awaitable, a future or a lazy iterator, or a list, tuple or set that has one. What it
returns or yields may be work again. Anything else is only a value.
"""

import asyncio
import inspect
import itertools
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import Future
from contextlib import AsyncContextDecorator, ContextDecorator
from functools import partial
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any, Final

from usher_responder._generators import refuse_own_generator
from usher_responder._handler_thread import HandlerThread

_ENDLESS: Final = (itertools.count, itertools.cycle, itertools.repeat)
_LAST_ITEM_SECONDS: Final = 2.0
"""How long a cancelled turn waits for an iterator that is blocked in its current item."""


class ReturnedWork:
    """Finishes what one call to ``handler`` has returned."""

    def __init__(
        self, handler: Callable[..., object], thread: HandlerThread, stopped: threading.Event
    ) -> None:
        self._handler = handler
        self._thread = thread
        self._stopped = stopped

    async def finish(self, value: Any) -> None:
        """Return when no work is left in ``value``, or raise the work's error."""
        while _is_awaitable(value):
            self._check_not_stopped(value)
            result = await (asyncio.wrap_future(value) if _is(value, Future) else value)
            if result is value:  # as the clients of some databases do
                return
            value = result
        if _is(value, list, tuple, set, frozenset):
            await self._finish_all([each for each in value if _is_work(each)])
        elif _is_unentered_context_manager(value):
            raise TypeError(
                f"the function returned the context manager {value.gen.__qualname__}, whose code "
                "has not run. Enter it in a with statement, and do not use it as a handler or hook"
            )
        elif _is_lazy_iterator(value):
            refuse_own_generator(self._handler, value)
            await (self._exhaust_async if _is(value, AsyncIterator) else self._exhaust)(value)

    def _check_not_stopped(self, pending: object = None) -> None:
        """Start nothing after the turn, even if the handler has swallowed its cancellation."""
        if self._stopped.is_set():
            discard(pending)
            raise asyncio.CancelledError

    async def _finish_all(self, items: list[object]) -> None:
        try:
            for item in items:
                await self.finish(item)
        except BaseException:
            discard(items)
            raise

    async def _exhaust_async(self, iterator: AsyncIterator[object]) -> None:
        try:
            self._check_not_stopped()
            async for item in iterator:
                if _is_work(item):
                    await self.finish(item)
                await asyncio.sleep(0)  # the iterator may await nothing itself
                self._check_not_stopped()
        finally:
            if isinstance(iterator, AsyncGeneratorType):
                await iterator.aclose()

    async def _exhaust(self, iterator: Iterator[object]) -> None:
        """Iterate in the handler's thread, because each item may block."""
        is_abandoned = threading.Event()

        def next_work() -> object:
            end = object()
            while not self._stopped.is_set() and not is_abandoned.is_set():
                if (item := next(iterator, end)) is end:
                    break
                if _is_work(item):
                    return item
            return None

        try:
            while (item := await self._thread.submit(next_work)) is not None:
                await self.finish(item)
        except BaseException:
            is_abandoned.set()
            # Closing runs the generator's cleanup, and cancels the rest of an Executor.map.
            closed = self._thread.submit(partial(_close, iterator))
            await asyncio.wait([closed], timeout=_LAST_ITEM_SECONDS)
            closed.cancel()  # the thread may outlive the event loop
            raise


def discard(value: Any) -> None:
    """Close or cancel returned work that will not be awaited."""
    for each in value if _is(value, list, tuple, set, frozenset) else [value]:
        if _is(each, CoroutineType) and inspect.getcoroutinestate(each) == inspect.CORO_CREATED:
            each.close()
        elif _is(each, Future, asyncio.Future):
            each.cancel()


def _close(iterator: Iterator[object]) -> None:
    if isinstance(iterator, GeneratorType):
        iterator.close()


def _is(value: object, *kinds: type) -> bool:
    """Like ``isinstance``, but a mock does not pass for the class of its spec."""
    return issubclass(type(value), kinds)


def _is_work(value: object) -> bool:
    return _is_awaitable(value) or _is_lazy_iterator(value) or _is_unentered_context_manager(value)


def _is_awaitable(value: object) -> bool:
    if _is(value, GeneratorType):
        return inspect.isawaitable(value)  # under @types.coroutine
    return _is(value, Awaitable, Future)


def _is_lazy_iterator(value: object) -> bool:
    if _is(value, GeneratorType, AsyncGeneratorType):
        return True
    # Files, streams, responses, cursors and mocks are iterators too.
    is_iterator = _is(value, Iterator, AsyncIterator) and not _is(value, *_ENDLESS)
    return is_iterator and not hasattr(value, "close") and not hasattr(value, "read")


def _is_unentered_context_manager(value: object) -> bool:
    """Recognize those of contextlib's decorators, which delete ``func`` on entry.

    No other context manager shows whether it has run.
    """
    is_candidate = _is(value, ContextDecorator, AsyncContextDecorator)
    return is_candidate and {"gen", "func"} <= vars(value).keys()
