"""Serves /livez, /readyz and /metrics."""

from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager

from aiohttp import web
from prometheus_client.aiohttp import make_aiohttp_handler

from usher_responder._metrics import REGISTRY


@asynccontextmanager
async def serve_health(
    problems: Callable[[], list[str]], host: str | None, port: int | None
) -> AsyncGenerator[None]:
    """Listen on ``port``, unless it is None. /readyz fails while there are ``problems``."""
    if port is None:
        yield
        return

    async def livez(_: web.Request) -> web.Response:
        return web.Response(text="ok\n")  # a blocked event loop fails the probe by timeout

    async def readyz(_: web.Request) -> web.Response:
        lines = problems()
        return web.Response(text="\n".join(lines or ["ok"]) + "\n", status=503 if lines else 200)

    metrics = make_aiohttp_handler(REGISTRY, disable_compression=True)
    app = web.Application()
    app.add_routes(
        [web.get("/livez", livez), web.get("/readyz", readyz), web.get("/metrics", metrics)]
    )
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, host, port).start()
        yield
    finally:
        await runner.cleanup()
