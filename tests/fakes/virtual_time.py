"""An event loop with virtual time, which jumps ahead whenever all tasks wait.

Hours of timeouts and pauses take only as long as the work in between, and the order of events is
deterministic.
"""

import asyncio
import selectors
import sys
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any

import pytest

_START = 1000.0
"""The start time in seconds. It is not zero, so that no code can treat it as special."""
_ITERATIONS_PER_NANOSECOND = 100_000
"""asyncio runs a timer up to a nanosecond early. Code that then sets it again needs time to pass,
even if the loop is never idle."""


class _Selector(selectors.SelectSelector):
    """A selector without I/O: every wait is for a timer."""

    def __init__(self) -> None:
        super().__init__()
        self.now = _START
        self._busy_iterations = 0

    def select(self, timeout: float | None = None) -> list[Any]:
        if timeout is None:
            raise RuntimeError("everybody waits for somebody else")
        self._busy_iterations = 0 if timeout > 0 else self._busy_iterations + 1
        if self._busy_iterations == _ITERATIONS_PER_NANOSECOND:
            self._busy_iterations, timeout = 0, 1e-9
        self.now += max(timeout, 0.0)
        return []


class VirtualLoop(asyncio.SelectorEventLoop):
    """An event loop that runs in virtual time."""

    def __init__(self) -> None:
        self._virtual = _Selector()
        super().__init__(self._virtual)

    def time(self) -> float:
        """Return the virtual time, which is also the monotonic clock of all code in the loop."""
        return self._virtual.now


def patch_sleep(monkeypatch, module, sleep):
    """Replace ``asyncio.sleep`` in one module only. Other tests' servers run in threads."""
    monkeypatch.setattr(module, "asyncio", SimpleNamespace(**{**vars(asyncio), "sleep": sleep}))


@contextmanager
def running(*packages: str) -> Iterator[asyncio.Runner]:
    """Yield the runner of a new loop. Modules in ``packages`` use the loop's monotonic clock."""
    loop = VirtualLoop()
    with pytest.MonkeyPatch.context() as patch, asyncio.Runner(loop_factory=lambda: loop) as runner:
        for name, module in list(sys.modules.items()):
            if name.partition(".")[0] in packages:
                for clock in vars(module).keys() & {"monotonic", "perf_counter"}:
                    patch.setattr(module, clock, loop.time)
        yield runner


def run[ResultT](work: Coroutine[Any, Any, ResultT], *packages: str) -> ResultT:
    """Return the result of ``work``, with ``packages`` as for :func:`running`."""
    with running(*packages) as runner:
        return runner.run(work)
