"""An aiohttp connector that also understands ``socks5://`` in a request's ``proxy``."""

import asyncio
import socket
import ssl
from typing import Final

import aiohttp
from aiohttp.client_proto import ResponseHandler
from aiohttp.connector import Connection
from aiohttp.tracing import Trace
from yarl import URL

from cluster._connection.chosen_proxy import SOCKS_SCHEMES

_DEFAULT_PORT: Final = 1080


class SocksConnector(aiohttp.TCPConnector):
    async def connect(
        self,
        req: aiohttp.ClientRequest,
        traces: list[Trace],
        timeout: aiohttp.ClientTimeout,  # noqa: ASYNC109 - aiohttp's signature
    ) -> Connection:
        connection = await super().connect(req, traces, timeout)
        if _socks_proxy(req):
            # The server reads this request. aiohttp would address plain HTTP to the proxy.
            req.proxy = None
            req.headers.popall("Proxy-Authorization", None)
        return connection

    async def _create_connection(
        self,
        req: aiohttp.ClientRequest,
        traces: list[Trace],
        timeout: aiohttp.ClientTimeout,  # noqa: ASYNC109 - aiohttp's signature
    ) -> ResponseHandler:
        proxy = _socks_proxy(req)
        if proxy is None:
            return await super()._create_connection(req, traces, timeout)
        context, host = self._get_ssl_context(req), req.url.raw_host or ""
        async with asyncio.timeout(timeout.sock_connect):
            tunnel = await _open_tunnel(proxy, host, req.port or 0)
            self.adopt_socket(tunnel)
            try:
                _, protocol = await self._loop.create_connection(
                    self._factory,
                    sock=tunnel,
                    ssl=context,
                    server_hostname=(req.server_hostname or host).rstrip(".") if context else None,
                )
            except ssl.CertificateError as error:
                raise aiohttp.ClientConnectorCertificateError(req.connection_key, error) from error
        return protocol

    def adopt_socket(self, sock: socket.socket) -> None:
        """Let a subclass see a tunnel's socket, which ``socket_factory`` did not create."""


def _socks_proxy(request: aiohttp.ClientRequest) -> URL | None:
    return request.proxy if request.proxy and request.proxy.scheme in SOCKS_SCHEMES else None


async def _open_tunnel(proxy: URL, host: str, port: int) -> socket.socket:
    from python_socks import ProxyError, ProxyType  # noqa: PLC0415 - few users need it
    from python_socks.async_.asyncio import Proxy  # noqa: PLC0415

    address = (proxy.raw_host or "", proxy.port or _DEFAULT_PORT)
    client = Proxy(ProxyType.SOCKS5, *address, proxy.user, proxy.password, rdns=True)
    try:
        return await client.connect(host, port)
    except ProxyError as error:
        raise aiohttp.ClientConnectionError(f"SOCKS5 handshake failed: {error}") from None
