"""Serves a trial's cluster on loopback, in real time, to servers that start as they do in a pod."""

import asyncio
import ssl
import sys
import time
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from email.utils import format_datetime
from functools import partial

import aiohttp
import msgspec
from aiohttp import web

from tests.cluster.authority import HOST, Signed, server_context
from tests.fakes.hold_cluster import BEGIN, instant
from tests.sweep.messages import parse_request
from tests.sweep.watches import Watch
from tools import ROOT
from tools.controlplane.ports import free_port

POLL_SECONDS = 0.1
_PROGRAM = """
import pathlib, sys

class Imports:
    file = open(f"{__file__}-{sys.argv[1]}.imports", "w", buffering=1)

    def find_spec(self, name, *_):
        print(name, file=self.file)

sys.meta_path.insert(0, Imports())
import kube_usher
from cluster.connection import kubeconfig
kubeconfig.SERVICE_ACCOUNT = pathlib.Path(__file__).parent
kube_usher.main()
"""
"""``usher``, with a service account in its own folder. It records each module that it looks for,
and starts that record anew when a server replaces its process.
"""


class SceneLoop(asyncio.SelectorEventLoop):
    """Runs in real time, from the time at which the scenes begin."""

    def __init__(self):
        self._offset = BEGIN - time.monotonic()
        super().__init__()

    def time(self):
        return time.monotonic() + self._offset


class Server:
    """One of Usher's processes."""

    def __init__(self, pod, command, process, health_port):
        self._pod, self._process, self._health_port = pod, process, health_port
        self._imports = pod.folder / f"usher-{command}.imports"
        self.log = pod.folder / f"{command}.log"

    @property
    def imports(self):
        return self._imports.read_text().split()

    async def answers(self, path):
        assert self._process.returncode is None, self.log.read_text()
        with suppress(aiohttp.ClientConnectionError):
            async with self._pod.session.get(f"http://{HOST}:{self._health_port}{path}") as answer:
                return answer.ok
        return False

    async def stop(self):
        await _kill(self._process)

    async def wait_until_ready(self):
        while not await self.answers("/readyz"):  # noqa: ASYNC110 - a readiness probe polls
            await asyncio.sleep(POLL_SECONDS)


class Pod:
    def __init__(self, folder, api_port, session, stack):
        self.folder, self.session, self._stack = folder, session, stack
        self._environment = {
            "KUBERNETES_SERVICE_HOST": HOST,
            "KUBERNETES_SERVICE_PORT": str(api_port),
            "HOME": str(folder),
            "PYTHONPATH": f"{ROOT}:{ROOT / 'sdk'}",
        }
        (folder / "usher").write_text(_PROGRAM)
        (folder / "token").write_text("none")

    async def start(self, command, *arguments):
        health_port = free_port()
        common = (f"--health-bind={HOST}", f"--health-port={health_port}", "--log-format=json")
        with (self.folder / f"{command}.log").open("w") as log:
            process = await asyncio.create_subprocess_exec(
                *(sys.executable, self.folder / "usher", command, *arguments, *common),
                cwd=self.folder,
                env=self._environment,
                stderr=log,
            )
        self._stack.push_async_callback(_kill, process)
        return Server(self, command, process, health_port)

    def webhook_handlers(self, port):
        """Return handlers for the admission chain, which call the webhook at ``port``."""
        context = ssl.create_default_context(cafile=self.folder / "ca.crt")

        async def call(request):
            url, body = f"https://{HOST}:{port}{request.raw_path}", request.content.read_nowait()
            async with self.session.post(
                url, data=body, headers=request.headers, ssl=context, raise_for_status=True
            ) as answer:
                return web.Response(body=await answer.read())

        return dict.fromkeys(("/validate", "/mutate", "/gate"), call)


@asynccontextmanager
async def running_pod(network, folder):
    """Yield a pod whose API server is ``network``. Its processes end with it.

    ``server.pem`` in ``folder`` has a certificate for loopback and its key.
    """
    authority, app = Signed.make("authority", is_authority=True), web.Application()
    (folder / "ca.crt").write_bytes(authority.pem)
    context = server_context(folder, Signed.make("server", authority))
    app.router.add_route("*", "/{path:.*}", partial(_handle, network))
    async with AsyncExitStack() as stack:
        runner = web.AppRunner(app, handler_cancellation=True)
        await runner.setup()
        stack.push_async_callback(runner.cleanup)
        await web.TCPSite(runner, HOST, 0, ssl_context=context).start()
        session = await stack.enter_async_context(aiohttp.ClientSession())
        yield Pod(folder, runner.addresses[0][1], session, stack)


async def _kill(process):
    with suppress(ProcessLookupError):
        process.kill()
    await process.wait()


async def _handle(network, request):
    """A request's User-Agent is also its user."""
    body = msgspec.json.decode(data) if (data := await request.read()) else None
    user = request.headers["User-Agent"].partition("/")[0]
    parsed = parse_request(user, request.method, request.raw_path, body, headers=request.headers)
    reply = await network.send(parsed)
    date = format_datetime(instant(BEGIN + network.elapsed), usegmt=True)
    headers = {"Date": date, "Content-Type": "application/json"}
    if not isinstance(reply.body, Watch):
        return web.Response(
            status=reply.code, body=msgspec.json.encode(reply.body), headers=headers
        )
    response = web.StreamResponse(headers=headers)
    try:
        await response.prepare(request)
        while line := await reply.body.readline():
            await response.write(line)
    finally:
        reply.body.disconnect()
    return response
