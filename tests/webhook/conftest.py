"""One shared server for all tests that do not change its state."""

import io
from collections.abc import Iterator
from pathlib import Path

import pytest
from aiohttp import web

from cli.terminal import logs
from rules.evaluate import EnforcementPolicy
from tests.builders.reviews import NOW, encoded
from tests.builders.webhook import wire_webhook
from tests.webhook.running import JSON, Answer, Running, running
from webhook.settings import WebhookSettings


@pytest.fixture
async def client(aiohttp_client):
    """A client of the routes alone. Tests of TLS and connection limits use ``site``."""

    @web.middleware
    async def whole_body(request, handler):
        await request.content.wait_eof()  # Bounds waits only on connections that it accepted.
        return await handler(request)

    settings = WebhookSettings(certificate=Path(), key=Path())
    wiring = wire_webhook(settings, EnforcementPolicy(), None, lambda: NOW)
    app = wiring.handlers.application()
    app.middlewares.append(whole_body)
    return await aiohttp_client(app)


@pytest.fixture
def post(client):
    async def send(document=None, *, data=None, path="/validate", headers=JSON):
        body = encoded(document) if data is None else data
        async with client.post(path, data=body, headers=headers) as response:
            return Answer(response.status, response.headers, await response.read())

    return send


@pytest.fixture(scope="session")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Running]:
    """A server with the default settings; its clock stands at ``reviews.NOW``."""
    with pytest.MonkeyPatch.context() as patch:
        # Clients that only wait for the end of a refused connection need not wait long.
        patch.setattr("webhook.serving.LINGER_SECONDS", 0.1)
        patch.setattr("webhook.serving.SWEEP_SECONDS", 0.02)
        with running(tmp_path_factory.mktemp("site")) as server:
            yield server


@pytest.fixture(autouse=True)
def log() -> Iterator[io.StringIO]:
    """The log lines of a test, in JSON; none may carry a traceback."""
    stream = io.StringIO()
    logs.configure("json", "info", stream)
    yield stream
    assert "Traceback" not in stream.getvalue()
