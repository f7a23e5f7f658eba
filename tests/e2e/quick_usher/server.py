"""Forks ``usher`` for each client of the listening socket FD, until its own input is closed."""

import gc
import importlib
import marshal
import os
import select
import signal
import socket
import sys
from contextlib import suppress
from typing import Final

from cli.main import main

_IMPORTED_EARLY: Final = (
    *(f"cli.commands.{name}" for name in ("check", "drain", "evict", "pause", "status")),
    "cluster.connection.credentials.loader",
)


def _accept(listener: socket.socket) -> socket.socket:
    """Return a client's connection, each time in a new process."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # the kernel reaps those processes
    while sys.stdin not in select.select([listener, sys.stdin], [], [])[0]:
        connection, _ = listener.accept()
        if os.fork() == 0:
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            return connection
        connection.close()
    sys.exit()


def _supervise(pid: int, connection: socket.socket) -> None:
    """Tell the client the command's PID and exit code. Kill the command if the client dies."""
    ended, wake = os.pipe()
    os.set_blocking(wake, False)
    signal.set_wakeup_fd(wake)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    with suppress(BrokenPipeError):
        connection.sendall(b"%d\n" % pid)
    while not (result := os.waitpid(pid, os.WNOHANG))[0]:
        if connection in select.select([connection, ended], [], [])[0]:
            os.kill(pid, signal.SIGKILL)
            return
    with suppress(BrokenPipeError):
        connection.sendall(b"%d\n" % os.waitstatus_to_exitcode(result[1]))


def _adopt(streams: list[int]) -> None:
    """Replace the standard streams, buffered as Python would buffer them at its start."""
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    sys.stdin = os.fdopen(0, closefd=False)
    sys.stdout = os.fdopen(1, "w", closefd=False)
    sys.stderr = os.fdopen(2, "w", buffering=1, errors="backslashreplace", closefd=False)


def _serve(connection: socket.socket) -> None:
    _, streams, _, _ = socket.recv_fds(connection, 1, 3)
    with connection.makefile("rb") as request:
        arguments, folder, environment = marshal.load(request)
    if pid := os.fork():
        for stream in streams:
            os.close(stream)
        _supervise(pid, connection)
        os._exit(0)
    connection.close()
    _adopt(streams)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    main(arguments, prog_name="usher")


if __name__ == "__main__":
    for module in _IMPORTED_EARLY:
        importlib.import_module(module)
    gc.freeze()  # otherwise a collection would copy all of a fork's memory
    with socket.socket(fileno=int(sys.argv[1])) as listening:
        client = _accept(listening)
    _serve(client)
