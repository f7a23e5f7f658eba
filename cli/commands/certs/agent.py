"""``usher certs agent``: renew certificates and keep caBundles in sync."""

import asyncio
import signal
from collections.abc import Coroutine
from contextlib import suppress
from typing import Annotated, Any, Final

import structlog
from pydantic import Field

from certs.agent import Agent, AgentSettings
from certs.handshake import Address
from certs.store import DirectoryStore
from cli.certs.options import ADDRESS, LifetimeOptions, SubjectNameOptions
from cli.certs.running import run
from cli.certs.storage import StorageOptions
from cli.settings.model import Option, typed_command
from cli.settings.values import HealthBind
from cluster.health import health_server

_log = structlog.get_logger()

_ALL_ADDRESSES: Final = ("0.0.0.0", "::")  # noqa: S104 - the kubelet calls from outside


class AgentOptions(SubjectNameOptions, LifetimeOptions, StorageOptions):
    served: Annotated[
        Address | None,
        Option(
            "The webhook's address. An old CA is kept until the new certificate is served there.",
            type=ADDRESS,
        ),
    ] = None
    health_bind: HealthBind = _ALL_ADDRESSES
    health_port: Annotated[
        int | None,
        Field(ge=0, le=65535),
        Option(
            "Plain HTTP port for /livez, /readyz and /metrics. 0 picks a free port.  "
            "[default: not served]"
        ),
    ] = None


@typed_command(
    "agent",
    AgentOptions,
    epilog="\b\nExamples:\n"
    "  usher certs agent --secret usher-system/usher-tls --service usher-system/usher \\\n"
    "    --validating usher --mutating usher --dir /certs --served localhost:9443\n"
    "  usher serve --tls-cert /certs/tls.crt --tls-key /certs/tls.key\n"
    "  usher certs agent --dir certs --name localhost --validating usher \\\n"
    "    --context kind-dev",
)
def command(options: AgentOptions) -> None:
    """Renew certificates and keep caBundles in sync.

    Run one beside each webhook replica; it runs until SIGTERM. With --secret, the agents share that
    Secret and copy the key pair to --dir for 'usher serve'. Without it, --dir is the only store.
    /readyz succeeds once the key pair exists.
    """
    location = options.store_location(retry=False)  # the agent has its own retry loop
    settings = AgentSettings(options.subject_names(), options.lifetimes(), options.served)
    options.configure_logs()

    async def run_agent() -> None:
        async with location.open() as opened:
            directory = location.directory
            output = DirectoryStore(directory) if location.secret and directory else None
            agent = Agent(opened.store, opened.bundles, settings, opened.wall, output=output)
            await _run_until_signal(_run_with_health_server(agent, options))

    run(run_agent())


async def _run_with_health_server(agent: Agent, options: AgentOptions) -> None:
    """Run ``agent``, serving health checks and metrics if --health-port is set."""
    if options.health_port is None:
        await agent.run()
        return
    health = health_server(
        options.health_bind,
        options.health_port,
        not_live=agent.not_live,
        not_ready=agent.not_ready,
        registry=agent.metrics.registry,
    )
    async with health as addresses:
        _log.info("serving health checks", health=addresses)
        await agent.run()


async def _run_until_signal(work: Coroutine[Any, Any, None]) -> None:
    """Run a coroutine until SIGTERM or SIGINT cancels it."""
    task = asyncio.create_task(work)
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, task.cancel)
    with suppress(asyncio.CancelledError):
        await task
