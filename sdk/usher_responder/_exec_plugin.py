"""Runs a credential plugin. kubernetes-asyncio's own runner reads its output without a limit."""

import asyncio
import json
import sys
from contextlib import closing
from typing import Final

from kubernetes_asyncio.config import ConfigException
from kubernetes_asyncio.config.exec_provider import ExecProvider

_MAX_BYTES: Final = 2**20
_KIND: Final = "ExecCredential"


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


async def run_plugin(plugin: ExecProvider) -> dict[str, str]:
    """Return the status of the plugin's ExecCredential. Raises ConfigException or OSError."""
    spec = {"interactive": sys.stdout.isatty()}
    info = json.dumps({"apiVersion": plugin.api_version, "kind": _KIND, "spec": spec})
    process, output = await asyncio.get_running_loop().subprocess_exec(
        _Output,
        *plugin.args,
        env=plugin.env | {"KUBERNETES_EXEC_INFO": info},
        stdin=None,
        stderr=None,
    )
    with closing(process):
        await output.ended.wait()
    name = f"credential plugin {plugin.args[0]}"
    if len(output.content) > _MAX_BYTES:
        raise ConfigException(
            f"{name} printed more than {_MAX_BYTES >> 20} MiB; "
            f"make it print only its {_KIND}, and log to standard error"
        )
    if code := process.get_returncode():
        raise ConfigException(f"{name} failed with exit code {code}")
    try:
        credential = json.loads(output.content)
        version, status = credential["apiVersion"], dict(credential["status"])
    except (ValueError, KeyError, TypeError, RecursionError):
        raise ConfigException(f"{name} did not print an {_KIND}") from None
    if version != plugin.api_version:
        raise ConfigException(f"{name} returned {version!r}, not {plugin.api_version!r}")
    return status
