"""Supervision of real programs that crash, hang or use too much memory."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread
from typing import Final

import pytest

from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT
from tests.needs import needs_linux

pytestmark = needs_linux("/proc")

_SUPERVISOR: Final = """
import sys
from pathlib import Path
from cli.supervision import restarts, running

port, silence, limit, program = sys.argv[1:]
running._MEMORY_LIMIT_FILES = (Path(limit),)
running._PROBE_PERIOD_SECONDS = 0.1
restarts.SILENCE = int(silence)

def report(reason, lifetime, pause):
    print("ended:", reason, pause, flush=True)

sys.exit(running.supervise((sys.executable, "-c", program), int(port), report))
"""
_LASTING: Final = """
import os, signal, sys
signal.signal(signal.SIGTERM, lambda *_: sys.exit(7))
print("began:", os.getpid(), flush=True)
"""
# signal.pause() would miss a signal that arrives just before it.
_IDLE: Final = f"""{_LASTING}
from time import sleep
while True:
    sleep(0.05)
"""
_USES_MUCH_MEMORY: Final = f"""{_LASTING}
from time import sleep
taken = []
while True:
    taken.append(b"x" * 2**20)
    sleep(0.01)
"""


class _Supervised:
    """A supervised program and the supervisor's output."""

    def __init__(self, limit: Path, program: str, port: int, silence: int) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-c", _SUPERVISOR, str(port), str(silence), str(limit), program],
            cwd=ROOT,
            stdout=subprocess.PIPE,
            text=True,
        )

    def line(self, about: str) -> str:
        """Return the next line, which must be about this event."""
        assert self.process.stdout is not None
        word, _, text = self.process.stdout.readline().strip().partition(": ")
        assert word == about, text
        return text

    def end(self) -> int:
        """Terminate the supervisor and return its exit code. No unread output may remain."""
        self.process.terminate()
        assert self.process.communicate()[0] == ""
        return self.process.returncode


Begin = Callable[..., _Supervised]


@pytest.fixture
def begin(tmp_path: Path) -> Iterator[Begin]:
    """Supervise a program until the test ends."""
    every: list[_Supervised] = []

    def begun(program: str, limit: str = "max", port: int = 0, silence: int = 3600) -> _Supervised:
        (tmp_path / "limit").write_text(f"{limit}\n")
        every.append(_Supervised(tmp_path / "limit", program, port, silence))
        return every[-1]

    yield begun
    for each in every:
        with each.process:
            each.process.terminate()


def test_a_killed_program_is_started_again(begin: Begin) -> None:
    supervised = begin(_IDLE)
    first = int(supervised.line("began"))
    os.kill(first, signal.SIGKILL)
    assert supervised.line("ended") == "SIGKILL 0"
    assert int(supervised.line("began")) != first


def test_sigterm_is_forwarded_and_the_childs_exit_code_returned(begin: Begin) -> None:
    supervised = begin(_IDLE)
    supervised.line("began")
    assert supervised.end() == 7


def test_sigterm_during_the_restart_backoff_exits_0(begin: Begin) -> None:
    supervised = begin("raise SystemExit(2)")
    assert [supervised.line("ended") for _ in range(2)] == ["exit code 2 0", "exit code 2 10"]
    assert supervised.end() == 0


class _FailsLater(BaseHTTPRequestHandler):
    """A health endpoint that succeeds for longer than the allowed silence, and then fails."""

    asked: list[str]
    good = 60

    def do_GET(self) -> None:
        self.asked.append(self.path)
        self.send_response(200 if len(self.asked) <= self.good else 503)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


@pytest.mark.slow
def test_hanging_program_is_killed(begin: Begin) -> None:
    _FailsLater.asked = []
    with HTTPServer(("localhost", 0), _FailsLater) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        supervised = begin(_IDLE, port=server.server_port, silence=5)
        supervised.line("began")
        assert supervised.line("ended") == "unresponsive: /livez has failed for 5 s 0"
        server.shutdown()
    assert set(_FailsLater.asked) == {"/livez"}
    assert len(_FailsLater.asked) > _FailsLater.good


def test_program_is_killed_before_its_container_runs_out_of_memory(begin: Begin) -> None:
    supervised = begin(_USES_MUCH_MEMORY, limit=str(100 * 2**20))
    supervised.line("began")
    assert supervised.line("ended").startswith("out of memory: 9")


def test_child_with_a_wrong_flag_is_logged_in_the_configured_format() -> None:
    command = (
        *(Path(sys.executable).with_name("usher"), "supervise", "--health-port", "1"),
        *("--log-format", "json", "controller", "--no-such-flag"),
    )
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr is not None
        line = json.loads(next(line for line in process.stderr if line.startswith("{")))
        process.terminate()
    assert (line["level"], line["command"], line["reason"]) == (
        "error",
        "controller",
        "exit code 2",
    )


def test_sigterm_is_not_lost_when_the_child_exits_at_the_same_time(begin):
    supervised = begin(_IDLE)
    child = int(supervised.line("began"))
    supervised.process.send_signal(signal.SIGSTOP)
    os.waitpid(supervised.process.pid, os.WUNTRACED)
    os.kill(child, signal.SIGTERM)
    eventually(lambda: "zombie" in Path(f"/proc/{child}/status").read_text(), "the child exits")
    supervised.process.terminate()
    supervised.process.send_signal(signal.SIGCONT)
    assert supervised.process.stdout.readline() == ""
    assert supervised.process.wait() == 7


def test_sigterm_just_before_the_child_is_reaped_keeps_its_exit_code():
    late_signal = """
import os, signal
def waitpid(pid, _options, real=os.waitpid):
    os.kill(os.getpid(), signal.SIGTERM)
    return real(pid, 0)
os.waitpid = waitpid
"""
    command = [sys.executable, "-c", late_signal + _SUPERVISOR, "0", "3600", "no-limit", "exit(7)"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (7, "")
