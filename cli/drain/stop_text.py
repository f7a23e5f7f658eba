"""Say what has become of a command's requests after ``--timeout``, a signal or an error."""

import shlex
from collections.abc import Iterable, Iterator
from typing import Final

import click
from click.core import ParameterSource

from cli.connection.clients import ClusterOptions
from cli.drain.outcomes import describe_departures
from cli.drain.running import DrainRun
from drain.objects.key import Key
from rules.text.texts import pluralize, printable

_SCOPE: Final = {"namespace", "selector", "pod_selector", *ClusterOptions.model_fields}
"""The options that choose the cluster, the identity and the pods."""


def describe_stop(drain: DrainRun, *, is_interrupted: bool) -> Iterator[str]:
    yield from describe_departures(drain.unreported)
    if drain.has_written:
        yield from _describe_own_requests(drain)
    elif drain.earlier_requests:
        yield "\nThese pods can still be evicted, because an earlier run's requests are open:"
        yield from _pod_lines(drain.earlier_requests)
        yield f"To stop: {_withdraw_command()}"
    elif drain.earlier_requests is None and is_interrupted:
        yield "\nNothing was changed. If an earlier run has left requests, their evictions go on."
        yield f"To stop: {_withdraw_command()}"


def _describe_own_requests(drain: DrainRun) -> Iterator[str]:
    stopped, is_cut_short = drain.stopped, not drain.is_finished
    if stopped.gone:
        yield "\nThese pods went before the command had stopped:"
        yield from _pod_lines(stopped.gone)
    if stopped.remaining:
        yield "\nThese pods can still be evicted, because their requests could not be withdrawn:"
        for pod, cause in stopped.remaining.items():
            yield printable(f"  {'/'.join(pod)}: {cause}")
        yield f"To stop: {_withdraw_command()}"
    elif is_cut_short and drain.keeps_requests:
        yield "\nThe evictions already requested will still happen."
        yield "To keep waiting and start queued pods, run the same command again."
        yield f"To stop: {_withdraw_command()}"
    elif is_cut_short or stopped.withdrawn:
        yield f"\n{pluralize(stopped.withdrawn, 'request')} withdrawn."
        if stopped.canceled_responders:
            names = ", ".join(sorted(stopped.canceled_responders))
            yield printable(f"That canceled the work of {names}, which the next run starts again.")
            yield "If each run is shorter than that work, pass --keep-requests."
        yield "To continue, run the same command again."
        yield f"To cancel, and restart the atMost timeouts: {_withdraw_command()}"


def _pod_lines(pods: Iterable[Key]) -> Iterator[str]:
    return (printable(f"  {'/'.join(pod)}") for pod in pods)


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
