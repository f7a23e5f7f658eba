"""Run a program in a pseudo-terminal, and read its output."""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
from collections.abc import Sequence
from types import TracebackType
from typing import Final, Self

from tests.e2e.waiting import eventually
from tests.patience import PATIENCE

_controls: Final = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|\r")
_POLL_SECONDS: Final = 0.05


class Terminal:
    """``text`` is all of the output, frame after frame."""

    def __init__(self, command: Sequence[str], columns: int = 80, rows: int = 24) -> None:
        self._master, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))
        environment = {k: v for k, v in os.environ.items() if k not in ("COLUMNS", "LINES", "CI")}
        self._process = subprocess.Popen(
            command,
            stdin=slave,
            stdout=slave,
            stderr=slave,
            env=environment | {"TERM": "xterm-256color"},
            start_new_session=True,
            preexec_fn=_take_terminal,  # noqa: PLW1509 - it starts no threads and takes no locks
        )
        os.close(slave)
        self._written = ""

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._process.kill()
        self._process.wait()
        os.close(self._master)

    @property
    def text(self) -> str:
        """The output so far, without cursor movements and colors."""
        return _controls.sub("", self.raw)

    @property
    def raw(self) -> str:
        """Everything written so far, including escape sequences."""
        while select.select([self._master], [], [], _POLL_SECONDS)[0]:
            try:
                self._written += os.read(self._master, 2**16).decode(errors="replace")
            except OSError:  # the other end is closed
                break
        return self._written

    def wait_for(self, text: str) -> None:
        """Wait until the output contains ``text``."""
        eventually(lambda: text in self.text, f"{text!r} in the terminal")

    def interrupt(self) -> None:
        """Press Ctrl-C."""
        os.write(self._master, b"\x03")

    def has_ended(self) -> bool:
        """Whether the program has ended. Reads its output, so that it never blocks on a write."""
        return self.text is not None and self._process.poll() is not None

    def end(self) -> int:
        """Wait until the program exits, and return its exit code."""
        eventually(self.has_ended, "the end")
        return self._process.wait(PATIENCE)


def _take_terminal() -> None:
    """Let Ctrl-C reach the program, even if the test runner ignores it."""
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
