"""The health and metrics endpoints, served over plain HTTP on a separate port."""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from functools import partial
from http import HTTPStatus
from inspect import isawaitable
from typing import Final

from aiohttp import hdrs, web
from prometheus_client import CollectorRegistry
from prometheus_client import exposition as plain
from prometheus_client.openmetrics import exposition as openmetrics

from cluster._process.listening import listen

Reasons = Callable[[], Sequence[str] | Awaitable[Sequence[str]]]
"""Returns the reasons why a probe fails, or none if it passes."""

_OPENMETRICS: Final = "application/openmetrics-text"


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
    app.router.add_get("/metrics", partial(_handle_metrics, registry))
    return app


async def _handle_probe(check: Reasons, _: web.Request) -> web.Response:
    result = check()
    reasons = await result if isawaitable(result) else result
    status = HTTPStatus.SERVICE_UNAVAILABLE if reasons else HTTPStatus.OK
    return web.Response(status=status, text="".join(f"{r}\n" for r in reasons) or "ok\n")


async def _handle_metrics(registry: CollectorRegistry, request: web.Request) -> web.Response:
    # prometheus_client's content negotiation fails on non-numeric versions.
    if _OPENMETRICS in request.headers.get(hdrs.ACCEPT, ""):
        body = openmetrics.generate_latest(registry)  # type: ignore[no-untyped-call]
        content_type = openmetrics.CONTENT_TYPE_LATEST
    else:
        body, content_type = plain.generate_latest(registry), plain.CONTENT_TYPE_PLAIN_0_0_4
    return web.Response(body=body, headers={hdrs.CONTENT_TYPE: content_type})
