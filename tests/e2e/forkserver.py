"""A process that has imported ``usher``, and forks a program for each line that it receives.

Run it as ``python -m tests.e2e.forkserver FD``, where FD is a socket that :mod:`tests.e2e.forked`
talks to. A newly spawned program needs a second of CPU time for its imports, and the tests start
hundreds.
"""

import gc
import importlib
import json
import os
import signal
import socket
import sys
from typing import Any, Final, TextIO

from cli.main import main
from tools.controlplane.process import die_with_parent

_COMMANDS: Final = ("serve", "controller", "certs")
"""The long-running commands. Their modules are imported before the first fork."""


def _serve(lines: TextIO, answers: TextIO) -> dict[str, Any] | None:
    """Answer each line. Return None at the end, or in a forked child, what it must run."""
    for line in lines:
        told = json.loads(line)
        if "pid" in told:
            answer = _status(told["pid"])
        elif pid := os.fork():
            answer = pid
        else:
            job: dict[str, Any] = told
            return job
        answers.write(json.dumps(answer) + "\n")
        answers.flush()
    return None


def _status(pid: int) -> int | None:
    """Return a child's exit status as ``Popen.returncode`` has it, or None while it runs."""
    found, status = os.waitpid(pid, os.WNOHANG)
    return os.waitstatus_to_exitcode(status) if found else None


def _become(job: dict[str, Any]) -> None:
    """Set up a forked child as if it had been spawned."""
    os.setsid()
    die_with_parent()
    if os.getppid() != job["server"]:
        os.kill(os.getpid(), signal.SIGKILL)  # it died before this one could be tied to it
    log = os.open(job["log"], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
    for stream in (1, 2):
        os.dup2(log, stream)
    os.close(log)
    os.chdir(job["folder"])
    os.environ.clear()
    os.environ.update(job["environment"])


if __name__ == "__main__":
    for name in _COMMANDS:
        importlib.import_module(f"cli.commands.{name}")
    gc.collect()
    gc.freeze()  # a collection in a fork need not copy all that is there already
    server = os.getpid()
    with socket.socket(fileno=int(sys.argv[1])) as connection:
        job = _serve(connection.makefile("r"), connection.makefile("w"))
    if job is not None:
        _become({**job, "server": server})
        main(job["arguments"], prog_name="usher")
