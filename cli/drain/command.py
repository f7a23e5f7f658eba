"""The entry point that ``usher drain`` and ``usher evict`` share."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from cli.connection.clients import run
from cli.drain.client import DrainClient
from cli.drain.running import DrainRun
from cli.drain.signals import canceled_by_signals
from cli.drain.stop_text import describe_stop
from cli.forecast.reading.targets import Targets
from cli.terminal.log_lines import echo_inert
from cluster.client import Cluster
from cluster.connection.kubeconfig import Kubeconfig

type Find = Callable[[Cluster], Awaitable[Targets]]


def run_drain(kubeconfig: Kubeconfig | None, find: Find, drain: DrainRun, *, withdraw: bool) -> int:
    """Evict the targets that ``find`` returns, or withdraw their requests. Return the exit code."""

    async def connect_and_run() -> int:
        async with DrainClient(kubeconfig, drain.leases) as cluster:
            action = drain.withdraw if withdraw else drain.run
            return await action(cluster, await drain.attempt(partial(find, cluster)))

    async def run_and_report() -> int:
        work = asyncio.create_task(connect_and_run())
        with canceled_by_signals(work):
            try:
                return await work
            finally:
                if not (withdraw or drain.is_dry_run):
                    with suppress(OSError):  # the terminal or the pipe may be closed
                        for line in describe_stop(drain, is_interrupted=work.cancelled()):
                            echo_inert(line, err=True)

    return run(run_and_report(), page="docs/draining.md")
