"""Run an aiohttp application with connection limits and background tasks."""

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator, Callable, Coroutine, Sequence
from contextlib import asynccontextmanager
from logging import LogRecord, getLogger
from typing import Any, Final, cast

import structlog
from aiohttp import web

from webhook.accepting import ConnectionAcceptor
from webhook.limits import Connection, ConnectionLimiter
from webhook.settings import (
    IDLE_SECONDS,
    LINGER_SECONDS,
    MAX_FIELDS,
    READ_SIZE,
    SHUTDOWN_SECONDS,
    SWEEP_SECONDS,
)

_log = structlog.get_logger()


@asynccontextmanager
async def serve_app(
    app: web.Application,
    bounds: ConnectionLimiter,
    sockets: Sequence[socket.socket],
    context: ssl.SSLContext | None = None,
) -> AsyncIterator[Callable[[], None]]:
    """Serve ``app``. Yields a function that stops listening but keeps open connections."""
    bounds.paths = [resource.canonical for resource in app.router.resources()]
    app.middlewares.append(bounds.middleware)
    app.on_response_prepare.append(bounds.on_response_prepare)
    runner = web.AppRunner(
        app,
        access_log=None,
        logger=_aiohttp_log,
        handler_cancellation=True,
        auto_decompress=False,
        keepalive_timeout=IDLE_SECONDS,
        lingering_time=LINGER_SECONDS,
        max_headers=MAX_FIELDS,
        read_bufsize=READ_SIZE,
        shutdown_timeout=SHUTDOWN_SECONDS,
    )
    app.cleanup_ctx.append(
        lambda _: in_background(run_periodically(SWEEP_SECONDS, bounds.close_timed_out))
    )
    await runner.setup()
    protocol = cast("web.Server", runner.server)
    acceptor = ConnectionAcceptor(bounds, lambda: Connection(bounds, protocol()), context)
    listening = [asyncio.create_task(acceptor.accept(each)) for each in sockets]

    def stop_listening() -> None:
        for each in listening:
            each.cancel()

    try:
        yield stop_listening
    finally:
        stop_listening()
        await runner.cleanup()


@asynccontextmanager
async def in_background(work: Coroutine[Any, Any, None]) -> AsyncIterator[None]:
    """Run ``work`` as a background task for the duration of the block."""
    task = asyncio.create_task(work)
    try:
        yield
    finally:
        task.cancel()


async def run_periodically(seconds: float, *steps: Callable[[], None]) -> None:
    """Call ``steps`` periodically, logging their exceptions."""
    while True:
        for step in steps:
            try:
                step()
            except Exception:  # noqa: BLE001 - the next run may succeed
                _log.exception("periodic task failed")
        await asyncio.sleep(seconds)


def _should_log(record: LogRecord) -> bool:
    """Filter out aiohttp's request errors: malformed HTTP, or errors that Usher logs itself."""
    return not str(record.msg).startswith("Error handling request")


_aiohttp_log: Final = getLogger("aiohttp.server")
_aiohttp_log.addFilter(_should_log)
