"""The health and metrics endpoints, served over plain HTTP on a separate port."""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from functools import partial
from http import HTTPStatus
from inspect import isawaitable

from aiohttp import web
from prometheus_client import CollectorRegistry
from prometheus_client.aiohttp import make_aiohttp_handler

from cluster.process.listening import listen

type Reasons = Callable[[], Sequence[str] | Awaitable[Sequence[str]]]
"""Returns the reasons why a probe fails, or none if it passes."""


@asynccontextmanager
async def health_server(
    hosts: Sequence[str],
    port: int,
    *,
    not_live: Reasons,
    not_ready: Reasons,
    registry: CollectorRegistry,
) -> AsyncIterator[list[str]]:
    """Serve /livez, /readyz and /metrics, and yield the addresses. Raises AddressError."""
    app = application(not_live=not_live, not_ready=not_ready, registry=registry)
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    try:
        for each in listen(hosts, port):
            await web.SockSite(runner, each).start()
        yield [f"{host}:{port}" for host, port, *_ in runner.addresses]
    finally:
        await runner.cleanup()


def application(
    *, not_live: Reasons, not_ready: Reasons, registry: CollectorRegistry
) -> web.Application:
    app = web.Application()
    app.router.add_get("/livez", partial(_handle_probe, not_live))
    app.router.add_get("/readyz", partial(_handle_probe, not_ready))
    app.router.add_get("/metrics", make_aiohttp_handler(registry, disable_compression=True))
    return app


async def _handle_probe(check: Reasons, _: web.Request) -> web.Response:
    result = check()
    reasons = await result if isawaitable(result) else result
    status = HTTPStatus.SERVICE_UNAVAILABLE if reasons else HTTPStatus.OK
    return web.Response(status=status, text="".join(f"{r}\n" for r in reasons) or "ok\n")
