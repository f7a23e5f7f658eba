"""Makes sure that no work is left in what a handler or hook returns.

Awaitables and futures are waited for. A lazy iterator fails the attempt, because it may block,
never end, or belong in a ``with`` statement. Both count wherever they are in the result.
"""

import asyncio
import gc
import inspect
import threading
from collections.abc import AsyncIterator, Awaitable, Iterable, Iterator
from concurrent.futures import Future
from types import ModuleType
from typing import Any, Final

_LAZY_ITERATOR: Final = (
    "the function's result has the lazy iterator {}, which the SDK does not run. Do the work "
    "before returning, as with list(...) or a with statement. Replace yield with turn.report(...)"
)


async def finish(result: object, stopped: threading.Event, seen: dict[int, object]) -> None:
    """Return when no work is left in ``result``. Raises the work's error, or TypeError."""
    found = list(_find_work(result, seen))
    try:
        for work in found:
            await finish(await _start(work, stopped), stopped, seen)
    except BaseException:
        discard(found)
        raise


def _start(work: Any, stopped: threading.Event) -> Awaitable[object]:
    if stopped.is_set():  # the handler has swallowed its cancellation
        raise asyncio.CancelledError
    if not _is_awaitable(work):
        raise TypeError(_LAZY_ITERATOR.format(getattr(work, "__qualname__", type(work).__name__)))
    return asyncio.wrap_future(work) if isinstance(work, Future) else work


def discard(result: object) -> None:
    """Close or cancel the work in a result that will not be awaited."""
    for work in _find_work(result, seen={}):
        if inspect.iscoroutine(work) and inspect.getcoroutinestate(work) == inspect.CORO_CREATED:
            work.close()
        elif isinstance(work, Future | asyncio.Future):
            work.cancel()


def _find_work(result: object, seen: dict[int, object]) -> Iterator[Any]:
    """Yield the work in ``result`` in order. ``seen`` has the values to skip, by their IDs."""
    pending = [result]
    while pending:
        value = pending.pop()
        if id(value) in seen:
            continue
        seen[id(value)] = value
        if _is_awaitable(value) or _is_lazy_iterator(value):
            yield value
        else:
            # Numbers and strings are untracked, and skipping them keeps large results cheap.
            pending += filter(gc.is_tracked, reversed(_contents(value)))


def _is_awaitable(value: object) -> bool:
    return inspect.isawaitable(value) or issubclass(type(value), Future)


def _is_lazy_iterator(value: object) -> bool:
    """Whether iterating would run more of it. Files, streams and cursors only iterate over data."""
    if inspect.isgenerator(value):
        return value.gi_frame is not None
    if inspect.isasyncgen(value):
        return value.ag_frame is not None
    is_iterator = isinstance(value, Iterator | AsyncIterator)
    return is_iterator and not (hasattr(value, "read") or hasattr(value, "close"))


def _contents(value: object) -> list[object]:
    """Return a container's items, or another object's public attributes."""
    if isinstance(value, list | tuple):
        return list(value)
    if isinstance(value, type | ModuleType | Iterator):
        return []
    if isinstance(value, Iterable):
        return gc.get_referents(value)  # iterating would run its code, and might not end
    slots = (name for each in type(value).__mro__ for name in vars(each).get("__slots__", ()))
    names = [*getattr(value, "__dict__", ()), *slots]
    return [getattr(value, name, None) for name in names if not name.startswith("_")]
