"""Polling helpers."""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from tests.patience import PATIENCE

_PAUSES: Final = (0.05, 1.0)
"""The shortest and the longest pause between two polls, in seconds."""
_PAUSE_PER_QUESTION: Final = 3
"""The pause as a multiple of a poll's duration. The awaited process needs the CPU too."""
_LATE: Final = 0.02
"""The pause as a fraction of the time waited so far, so that long waits poll less often."""


def eventually[T](condition: Callable[[], T | None], what: str, patience: float = PATIENCE) -> T:
    """Poll until ``condition`` returns something true, and return it."""
    began = time.monotonic()
    while True:
        asked = time.monotonic()
        if found := condition():
            return found
        answered = time.monotonic()
        if answered - began > patience:
            raise AssertionError(f"not in {patience:.0f} s: {what}")
        pause = max(_PAUSE_PER_QUESTION * (answered - asked), _LATE * (answered - began))
        time.sleep(min(max(pause, _PAUSES[0]), _PAUSES[1]))


def eventually_reach(goal: int, count: Callable[[], int], what: str) -> None:
    """Poll until ``count`` reaches ``goal``. Each increase gets the full timeout."""
    seen = 0
    while seen < goal:

        def more(seen: int = seen) -> int | None:
            found = count()
            return found if found > seen else None

        seen = eventually(more, f"more than {seen} of {goal}: {what}")


@contextmanager
def repeatedly[T](ask: Callable[[], T], pause: float) -> Iterator[list[T]]:
    """Call ``ask`` every ``pause`` seconds during the block, and yield the list of its results."""
    answers: list[T] = []
    stop = threading.Event()

    def work() -> None:
        while not stop.wait(pause):
            answers.append(ask())

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield answers
    finally:
        stop.set()
        thread.join()
