"""The entry point that ``usher drain`` and ``usher evict`` share."""

import asyncio
import shlex
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Final

import click
from click.core import ParameterSource

from cli.connection.clients import ClusterOptions, run
from cli.drain.client import DrainClient
from cli.drain.running import DrainRun
from cli.drain.signals import canceled_by_signals
from cli.forecast.reading.targets import Targets
from cli.terminal.log_lines import echo_inert
from cluster.client import Cluster
from cluster.connection.kubeconfig import Kubeconfig
from rules.text.texts import pluralize, printable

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

    async def run_and_report() -> int:
        work = asyncio.create_task(connect_and_run())
        with canceled_by_signals(work):
            try:
                return await work
            finally:
                with suppress(OSError):  # the terminal or the pipe may be closed
                    for line in _describe_stop(course):
                        echo_inert(line, err=True)

    return run(run_and_report(), page="docs/draining.md")


def _describe_stop(course: DrainRun) -> Iterator[str]:
    """Say what has become of the requests after ``--timeout``, a signal or an error."""
    stopped, is_cut_short = course.stopped, course.has_written and not course.is_finished
    if stopped.remaining:
        yield "\nThese pods can still be evicted, because their requests could not be withdrawn:"
        for pod, cause in stopped.remaining.items():
            yield printable(f"  {'/'.join(pod)}: {cause}")
        yield f"To stop: {_withdraw_command()}"
    elif is_cut_short and course.keeps_requests:
        yield "\nThe evictions already requested will still happen."
        yield "To keep waiting and start queued pods, run the same command again."
        yield f"To stop: {_withdraw_command()}"
    elif is_cut_short or stopped.withdrawn:
        yield f"\n{pluralize(stopped.withdrawn, 'request')} withdrawn."
        yield "To continue, run the same command again."
        yield f"To cancel, and reset the clocks: {_withdraw_command()}"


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
