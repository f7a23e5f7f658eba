"""The agent shrinks asyncio's TLS buffers through an attribute that Python does not document."""

import asyncio
import ssl
from asyncio.sslproto import SSLProtocol

from cli.certs.agent import AgentProcess

DEFAULT_SIZE = SSLProtocol.max_size
"""Read at import, because an earlier test may run an agent in this process."""


async def buffer_size():
    loop, context = asyncio.get_running_loop(), ssl.create_default_context()
    protocol = SSLProtocol(loop, asyncio.Protocol(), context, None, server_hostname="api")
    size = len(protocol.get_buffer(-1))
    protocol.connection_lost(None)
    return size


def test_each_connection_of_the_agent_buffers_one_tls_record(monkeypatch):
    monkeypatch.setattr(SSLProtocol, "max_size", DEFAULT_SIZE)
    sizes = [asyncio.run(buffer_size())]

    async def measure(_process):
        sizes.append(await buffer_size())

    monkeypatch.setattr(AgentProcess, "_open_and_run", measure)
    AgentProcess(None, None, (), None, None).run()
    default, own = sizes
    assert own == 16 * 1024 < default
