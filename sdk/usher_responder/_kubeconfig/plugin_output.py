"""Reads a credential plugin's output, up to a limit."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import closing
from typing import Final

KIND: Final = "ExecCredential"
_MAX_BYTES: Final = 2**20


class PluginError(Exception):
    """A plugin has failed. The message continues a sentence that starts with its name."""


class _Output(asyncio.SubprocessProtocol):
    """Collects a process's output, and kills the process beyond the limit."""

    def __init__(self) -> None:
        self.content = bytearray()
        self.ended = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport

    def pipe_data_received(self, _fd: int, data: bytes) -> None:
        self.content += data
        if len(self.content) > _MAX_BYTES:
            self._transport.close()

    def connection_lost(self, _error: Exception | None) -> None:
        self.ended.set()


async def read_output(
    command: Sequence[str], environment: Mapping[str, str], *, stdin: int | None = None
) -> bytes:
    """Run a plugin, whose standard error goes straight to the user, and return its output.

    Raises PluginError, or OSError if it cannot be started.
    """
    process, output = await asyncio.get_running_loop().subprocess_exec(
        _Output, *command, env=environment, stdin=stdin, stderr=None
    )
    with closing(process):
        await output.ended.wait()
    if len(output.content) > _MAX_BYTES:
        raise PluginError(
            f"printed more than {_MAX_BYTES >> 20} MiB; "
            f"make it print only its {KIND}, and log to standard error"
        )
    if code := process.get_returncode():
        raise PluginError(f"failed with exit code {code}")
    return bytes(output.content)
