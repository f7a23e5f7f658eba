"""Let a drain withdraw its requests before a signal ends the process."""

import asyncio
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

import click

_SIGNALS: Final = [each for each in signal.Signals if each.name in ("SIGINT", "SIGTERM", "SIGHUP")]
"""Windows has no SIGHUP."""
_SHELL_CODE_OF_SIGNAL: Final = 128


@contextmanager
def canceled_by_signals(task: asyncio.Task[Any]) -> Iterator[None]:
    """Cancel ``task`` at the first signal, and let that signal end the command after the block.

    Later signals are ignored, because shells and wrappers often deliver one twice.
    """
    received: list[int] = []

    def cancel(number: int, _frame: object) -> None:
        if not received:
            received.append(number)
            task.get_loop().call_soon_threadsafe(task.cancel)

    previous = {number: signal.signal(number, cancel) for number in _signals_to_handle()}
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)
        if received:
            _end_command(received[0])


def _signals_to_handle() -> list[signal.Signals]:
    """A signal that is ignored stays so, as SIGHUP is under ``nohup``."""
    if threading.current_thread() is not threading.main_thread():
        return []
    return [each for each in _SIGNALS if signal.getsignal(each) is not signal.SIG_IGN]


def _end_command(number: int) -> None:
    if number == signal.SIGINT:
        raise click.Abort
    signal.raise_signal(number)
    raise click.exceptions.Exit(_SHELL_CODE_OF_SIGNAL + number)  # PID 1 survives the signal
