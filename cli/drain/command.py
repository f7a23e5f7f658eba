"""The entry point that ``usher drain`` and ``usher evict`` share."""

import shlex
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Final

import click
from click.core import ParameterSource

from cli._cluster.clients import ClusterOptions, run
from cli._forecast.reading.targets import Targets
from cli.drain._client import DrainClient
from cli.drain.running import DrainRun
from cluster._connection.kubeconfig import Kubeconfig
from cluster.client import Cluster

Find = Callable[[Cluster], Awaitable[Targets]]

_SCOPE: Final = {"namespace", "selector", "pod_selector", *ClusterOptions.model_fields}
"""The options that choose the cluster, the identity and the pods."""


def run_drain(
    kubeconfig: Kubeconfig | None, find: Find, course: DrainRun, *, withdraw: bool
) -> int:
    """Evict the targets that ``find`` returns, or withdraw their requests. Return the exit code."""

    async def connect_and_run() -> int:
        async with DrainClient(kubeconfig, course.leases) as cluster:
            action = course.withdraw if withdraw else course.run
            return await action(cluster, await course.attempt(partial(find, cluster)))

    try:
        return run(connect_and_run(), page="docs/draining.md")
    finally:
        if course.has_written and not course.is_finished:  # --timeout, Ctrl-C or an error
            click.echo(
                "\nThe evictions already requested will still happen.\n"
                "To keep waiting and start queued pods, run the same command again.\n"
                f"To stop: {_withdraw_command()}",
                err=True,
            )


def _withdraw_command() -> str:
    """Build the ``--withdraw`` command line that undoes the running drain or eviction."""
    ctx = click.get_current_context()
    words = [*ctx.command_path.split(), "--withdraw"]
    for option in ctx.command.params:
        name = option.name or ""
        source = ctx.get_parameter_source(name)
        if name in _SCOPE and source in (ParameterSource.COMMANDLINE, ParameterSource.DEFAULT_MAP):
            for value in ctx.params[name] if option.multiple else [ctx.params[name]]:
                words += [option.opts[-1], str(value)]
    return shlex.join([*words, *ctx.params.get("nodes", ()), *ctx.params.get("pods", ())])
