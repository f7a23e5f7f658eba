"""The API reads of one ``pods/eviction`` call.

A call has only a few seconds, so its reads run concurrently and none is repeated. Each begins after
the call has arrived, so a result that is used twice is still newer than the call.
"""

import asyncio
from collections.abc import Callable, Coroutine, Hashable
from typing import Any, Self


class CallReads:
    """A context manager, whose end cancels the reads that the answer did not need."""

    def __init__(self) -> None:
        self._tasks: dict[Hashable, asyncio.Task[Any]] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for task in self._tasks.values():
            task.cancel()  # this also keeps asyncio from logging an error that was never awaited

    def once[**Arguments, Result](
        self,
        key: Hashable,
        read: Callable[Arguments, Coroutine[Any, Any, Result]],
        *args: Arguments.args,
        **kwargs: Arguments.kwargs,
    ) -> asyncio.Task[Result]:
        """Start ``read`` now, unless ``key`` has been started. Await the task for its result."""
        if key not in self._tasks:
            self._tasks[key] = asyncio.create_task(read(*args, **kwargs))
        return self._tasks[key]
