"""The certificate agent's process: open the store, serve health checks and handle signals."""

import asyncio
import signal
from asyncio.sslproto import SSLProtocol
from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

import structlog

from certs.agent import Agent, AgentSettings
from certs.injection import CaBundleClient
from certs.monitor import RegistrationMonitor
from certs.store import DirectoryStore
from certs.watches import Watches
from cli.certs.location import StoreLocation
from cluster.installation.registration.client import RegistrationClient
from cluster.process.containment import restart_on_error
from cluster.process.health import health_server

_log = structlog.get_logger()

_TLS_BUFFER_BYTES: Final = 16 * 1024
"""One TLS record. asyncio's default of 256 KiB for each connection would add 3 MiB for watches."""


@dataclass(frozen=True, slots=True)
class AgentProcess:
    location: StoreLocation
    settings: AgentSettings
    health_bind: tuple[str, ...]
    health_port: int | None
    """None serves no health checks and no metrics."""
    connect: Callable[[], RegistrationClient]
    """Creates the client of the monitor and the watches. Called only if they have objects."""

    def run(self) -> None:
        """Run the agent until SIGTERM or SIGINT."""
        SSLProtocol.max_size = _TLS_BUFFER_BYTES
        asyncio.run(self._open_and_run())

    async def _open_and_run(self) -> None:
        async with self.location.open() as opened:
            directory = self.location.directory
            output = DirectoryStore(directory) if self.location.secret and directory else None
            agent = Agent(opened.store, opened.bundles, self.settings, opened.wall, output=output)
            await _run_until_signal(self._run_with_health_server(agent, opened.bundles))

    async def _run_with_health_server(self, agent: Agent, bundles: CaBundleClient) -> None:
        if self.health_port is None:
            await self._run_with_monitor(agent, bundles)
            return
        health = health_server(
            self.health_bind,
            self.health_port,
            not_live=agent.not_live,
            not_ready=agent.not_ready,
            registry=agent.metrics.registry,
        )
        async with health as addresses:
            _log.info("serving health checks", health=addresses)
            await self._run_with_monitor(agent, bundles)

    async def _run_with_monitor(self, agent: Agent, bundles: CaBundleClient) -> None:
        secret, targets = self.location.secret, self.location.targets
        if secret is None and not targets:
            await agent.run()
            return
        async with self.connect() as client, asyncio.TaskGroup() as tasks:
            if targets:
                names = self.settings.names
                monitor = RegistrationMonitor(
                    client, targets, names, metrics=agent.metrics, bundles=bundles
                )
                tasks.create_task(monitor.run())
            watches = None  # a directory has to be polled
            if secret is not None:
                watches = Watches(client, targets, secret)
                tasks.create_task(restart_on_error(watches.run))
            tasks.create_task(agent.run(watches))


async def _run_until_signal(work: Coroutine[Any, Any, None]) -> None:
    """Run a coroutine until SIGTERM or SIGINT cancels it."""
    task = asyncio.create_task(work)
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, task.cancel)
    with suppress(asyncio.CancelledError):
        await task
