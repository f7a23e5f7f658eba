"""Connects directly or through a proxy, and drops the connections to a failed API server.

Usher's own client, which the SDK cannot import, treats proxies alike. The tests cover both.
"""

import socket
import ssl
from http import HTTPStatus
from typing import Final
from weakref import WeakSet

import aiohttp
from aiohttp.client_proto import ResponseHandler
from aiohttp.tracing import Trace
from yarl import URL

from usher_responder._proxies import Proxy

_DEFAULT_SOCKS_PORT: Final = 1080
_TCP_OPTIONS: Final = {
    "TCP_KEEPIDLE": 20,
    "TCP_KEEPINTVL": 10,
    "TCP_KEEPCNT": 2,
    "TCP_USER_TIMEOUT": 40_000,
}
"""These detect a dead peer within 40 seconds. Not every platform has all of them."""


class Connector(aiohttp.TCPConnector):
    """Tunnels all connections through a SOCKS5 proxy. Requests name an HTTP proxy themselves."""

    def __init__(self, context: ssl.SSLContext, proxy: Proxy | None) -> None:
        super().__init__(ssl=context)
        self._proxy = proxy
        self._connections: WeakSet[ResponseHandler] = WeakSet()

    def failure_hooks(self) -> aiohttp.TraceConfig:
        """Return the hooks with which a session reconnects after a server error or a timeout.

        A load balancer sends only new connections away from an API server that has lost etcd.
        """

        async def on_end(_: object, __: object, end: aiohttp.TraceRequestEndParams) -> None:
            if end.response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
                self._retire_connections()

        async def on_error(_: object, __: object, end: aiohttp.TraceRequestExceptionParams) -> None:
            if isinstance(end.exception, aiohttp.ClientError | OSError):
                self._retire_connections()

        hooks = aiohttp.TraceConfig()
        hooks.on_request_end.append(on_end)
        hooks.on_request_exception.append(on_error)
        return hooks

    def _retire_connections(self) -> None:
        for connection in self._connections:
            if connection in self._acquired:
                connection.force_close()  # takes effect when its request has ended
            else:
                connection.close()

    async def _create_connection(
        self,
        req: aiohttp.ClientRequest,
        traces: list[Trace],
        timeout: aiohttp.ClientTimeout,  # noqa: ASYNC109 - aiohttp's signature
    ) -> ResponseHandler:
        try:
            if self._proxy and self._proxy.is_socks:
                connection = await self._connect_through(URL(self._proxy.url), req)
            else:
                connection = await super()._create_connection(req, traces, timeout)
        except (aiohttp.ClientError, OSError) as error:
            if isinstance(error, aiohttp.ClientResponseError):
                error.request_info = req.request_info  # Its URL had the proxy's password.
            if self._proxy:
                error.add_note(f"(through {self._proxy})")
            raise
        if connection.transport and (sock := connection.transport.get_extra_info("socket")):
            _enable_keepalive(sock)
        self._connections.add(connection)
        return connection

    async def _connect_through(self, proxy: URL, request: aiohttp.ClientRequest) -> ResponseHandler:
        context, host = self._get_ssl_context(request), request.url.raw_host or ""
        tunnel = await _open_tunnel(proxy, host, request.port or 0)
        try:
            _, protocol = await self._loop.create_connection(
                self._factory,
                sock=tunnel,
                ssl=context,
                server_hostname=(request.server_hostname or host).rstrip(".") if context else None,
            )
        except ssl.CertificateError as error:
            raise aiohttp.ClientConnectorCertificateError(request.connection_key, error) from error
        return protocol


def _enable_keepalive(sock: socket.socket) -> None:
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for name, value in _TCP_OPTIONS.items():
        if (option := getattr(socket, name, None)) is not None:
            sock.setsockopt(socket.IPPROTO_TCP, option, value)


async def _open_tunnel(proxy: URL, host: str, port: int) -> socket.socket:
    from python_socks import ProxyError, ProxyType  # noqa: PLC0415 - few users need it
    from python_socks.async_.asyncio import Proxy as SocksClient  # noqa: PLC0415

    address = (proxy.raw_host or "", proxy.port or _DEFAULT_SOCKS_PORT)
    client = SocksClient(ProxyType.SOCKS5, *address, proxy.user, proxy.password, rdns=True)
    try:
        return await client.connect(host, port)
    except ProxyError as error:
        raise aiohttp.ClientConnectionError(f"SOCKS5 handshake failed: {error}") from None
    except OSError as error:
        raise aiohttp.ClientOSError(*error.args) from None
