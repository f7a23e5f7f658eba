"""Looks for work that is left in what a handler or hook returns.

Awaitables and futures are waited for. A lazy iterator fails the attempt, because it may block,
never end, or belong in a ``with`` statement. One that an object holds can be that object's state,
such as a counter, so it counts only if it is known to end.
"""

import asyncio
import gc
import inspect
import threading
from collections.abc import AsyncIterator, Awaitable, Iterable, Iterator
from concurrent.futures import Future
from operator import length_hint
from types import ModuleType
from typing import Any, Final

_LAZY_ITERATOR: Final = (
    "the function's result has the lazy iterator {}, which the SDK does not run. Do the work "
    "before returning, as with list(...) or a with statement. Replace yield with turn.report(...)"
)
_WRAPPER_MODULES: Final = ("builtins", "collections", "contextlib")
"""The types of these modules keep no iterator of their own: all that they hold is the result."""


class UnfinishedWorkError(TypeError):
    """The result has a lazy iterator. Another call would repeat the work, and return one again."""


async def finish(result: object, stopped: threading.Event, seen: dict[int, object]) -> None:
    """Wait for the work in ``result``. Raises the work's error, or UnfinishedWorkError."""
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
        name = getattr(work, "__qualname__", type(work).__name__)
        raise UnfinishedWorkError(_LAZY_ITERATOR.format(name))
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
    pending = [(result, False)]
    while pending:
        value, is_in_object = pending.pop()
        if id(value) in seen:
            continue
        if _is_awaitable(value):
            seen[id(value)] = value
            yield value
        elif _is_lazy_iterator(value):
            if not is_in_object or _is_known_to_end(value):
                yield value
        else:
            seen[id(value)] = value
            is_object = type(value).__module__ not in _WRAPPER_MODULES
            # Numbers and strings are untracked, and skipping them keeps large results cheap.
            contents = filter(gc.is_tracked, reversed(_contents(value)))
            pending += ((each, is_in_object or is_object) for each in contents)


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


def _is_known_to_end(iterable: object) -> bool:
    """Whether it is a pool's ``map``, or has items left in a collection. Runs none of its work."""
    if isinstance(iterable, map | filter):
        sources = iterable.__reduce__()[1][1:]  # its arguments after the function
        return any(_is_known_to_end(each) for each in sources)
    if inspect.isgenerator(iterable) and (frame := iterable.gi_frame):
        if frame.f_code.co_name == "<genexpr>":
            return _is_known_to_end(frame.f_locals.get(".0"))  # what its first ``for`` reads
        return frame.f_globals.get("__package__") == "concurrent.futures"
    return length_hint(iterable) > 0


def _contents(value: object) -> list[object]:
    """Return a container's items, or another object's public attributes."""
    if isinstance(value, list | tuple):
        return list(value)
    if isinstance(value, type | ModuleType | Iterator):
        return []
    if isinstance(value, Iterable):
        return gc.get_referents(value)  # iterating would run its code, and might not end
    names = [*getattr(value, "__dict__", ()), *_slot_names(type(value))]
    return [getattr(value, name, None) for name in names if not name.startswith("_")]


def _slot_names(kind: type) -> Iterator[str]:
    for each in kind.__mro__:
        slots = vars(each).get("__slots__", ())
        yield from [slots] if isinstance(slots, str) else slots
