"""``usher pause``: stop the controller until ``usher resume``."""

from typing import Annotated, Final

import click

from cli.command_line.model import Option, typed_command
from cli.connection.clients import ClusterOptions, connect, run
from cli.connection.leadership import Leadership
from cli.connection.leases import LeaseOptions
from cli.connection.running_controller.choice import FoundLeases, lease_name
from cli.connection.running_controller.pause import (
    LeaseChange,
    explain_slow_write,
    pause_controllers,
    wait_for_renewals,
)
from cli.connection.running_controller.search import search_leases
from cli.connection.upstream import QUESTION, why_upstream_is_unknown
from cli.terminal.exits import CLEAN, VIOLATIONS
from cluster.client import Cluster
from cluster.failures import ClusterFailure

_EPILOG: Final = """\b
Examples:
  usher pause --reason "storage incident 4711"
  usher resume

Tools such as kubectl drain wait for protected pods, but can still evict other pods. 'usher status'
shows the pause. The chart's ClusterRole usher-pauser allows this command and 'usher resume'.

An eviction that was already sent completes. Surge stops, but other active responders keep working.
None times out, and each gets its full heartbeat timeout again when you resume.

Deadlines keep running, and an eviction that misses one fails when you resume. The atMost timeouts
keep running too, but those of until.httpGet and keepAvailable can restart.

Exit codes: 0 the pause is stored, 1 a controller is still not paused, 2 usage error or wrong Lease,
3 the API server is unavailable.
"""
_UPSTREAM_LIMITS: Final = (
    "That controller starts responders despite the pause. Its evictions wait only in the "
    "namespaces where the gate holds evictions."
)


class PauseOptions(LeaseOptions, ClusterOptions):
    reason: Annotated[str | None, Option("Shown by 'usher status'.", metavar="TEXT")] = None


@typed_command("pause", PauseOptions, epilog=_EPILOG)
def command(options: PauseOptions) -> int:
    """Pause all evictions that Usher handles.

    The controller starts no responder and evicts no pod until 'usher resume'. The pause is stored
    in its Lease and survives a leader change. Run the command again to change the reason.
    """
    options.configure_logs(quiet=True)
    return run(_pause(options), page="docs/draining.md")


async def _pause(options: PauseOptions) -> int:
    async with connect(options.load_kubeconfig(), "usher-pause") as cluster:
        found = await search_leases(cluster, options.leases())
        with explain_slow_write():
            changes = await pause_controllers(cluster, found, options.reason)
        renewed = await wait_for_renewals(cluster, [change.after for change in changes])
        for change in changes:
            click.echo(_describe(change, renewed.get(change.after.lease)))
        await _warn_of_upstream(cluster, changes[0].after)
        return await _report_other_controllers(cluster, found, changes)


def _describe(change: LeaseChange, renewed: Leadership | None) -> str:
    name = lease_name(change.after.lease)
    if renewed is None:
        result = (
            f"controller {name} has not confirmed the pause, which takes effect when it renews "
            "its Lease"
        )
    elif not renewed.leader:
        result = (
            f"no controller runs with the Lease {name}: the pause is stored, and takes effect "
            "when one starts with that Lease"
        )
    elif renewed.pause is None:
        return f"controller {name} was paused, but another client has resumed it"
    elif change.before.pause:
        result = f"controller {name} is already paused"
    else:
        result = f"controller {name} is paused"
    return f"{result}; undo with 'usher resume'"


async def _warn_of_upstream(cluster: Cluster, leadership: Leadership) -> None:
    if leadership.stood_down:
        click.echo(f"Kubernetes' own controller handles Evictions. {_UPSTREAM_LIMITS}", err=True)
        return
    try:
        doubt = await why_upstream_is_unknown(cluster, leadership)
    except ClusterFailure as failure:  # the pause is stored, so the command has succeeded
        doubt = str(failure)
    if doubt:
        click.echo(f"Unknown: {QUESTION}: {doubt}. {_UPSTREAM_LIMITS}", err=True)


async def _report_other_controllers(
    cluster: Cluster, earlier: FoundLeases, changes: list[LeaseChange]
) -> int:
    """Search again, because a controller may have started meanwhile. Return the exit code."""
    try:
        found = await search_leases(cluster, earlier.expected)
        leaders = found.leaders
    except ClusterFailure:  # the pause is stored, so go by the earlier search
        found, paused = earlier, {change.after.lease for change in changes}
        leaders = [leader for leader in earlier.leaders if leader.lease not in paused]
    for doubt in found.search_doubts():
        click.echo(f"Unknown: {doubt}. Such a controller is not paused.", err=True)
    names = [lease_name(leader.lease) for leader in leaders if leader.pause is None]
    for name in names:
        click.echo(f"controller {name} is not paused; run 'usher pause --lease {name}'", err=True)
    return VIOLATIONS if names else CLEAN
