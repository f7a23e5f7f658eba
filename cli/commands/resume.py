"""``usher resume``: undo ``usher pause``."""

from typing import Final

import click

from cli.command_line.model import typed_command
from cli.connection.clients import ClusterOptions, connect, run
from cli.connection.leases import LeaseOptions
from cli.connection.running_controller.choice import FoundLeases, lease_name
from cli.connection.running_controller.pause import (
    LeaseChange,
    explain_slow_write,
    resume_controllers,
)
from cli.connection.running_controller.search import search_leases
from cli.terminal.exits import CLEAN, VIOLATIONS

_EPILOG: Final = """\b
Examples:
  usher resume
  usher resume --lease platform/usher-controller --context production

Exit codes: 0 resumed or not paused, 1 another controller is still paused, 2 usage error or no such
Lease, 3 the API server is unavailable.
"""


class ResumeOptions(LeaseOptions, ClusterOptions):
    pass


@typed_command("resume", ResumeOptions, epilog=_EPILOG)
def command(options: ResumeOptions) -> int:
    """Resume evictions after 'usher pause'."""
    options.configure_logs(quiet=True)
    found, changes = run(_resume(options), page="docs/draining.md")
    for before, after in changes:
        name = lease_name(after.lease)
        click.echo(f"controller {name} {'resumed' if before.pause else 'was not paused'}")
        if not after.leader:
            click.echo(f"no controller runs with the Lease {name}", err=True)
    for doubt in found.search_doubts():
        click.echo(f"Unknown: {doubt}", err=True)
    resumed = {change.after.lease for change in changes}
    still_paused = [each for each in found.states if each.pause and each.lease not in resumed]
    for state in still_paused:
        name = lease_name(state.lease)
        subject = "controller" if state.leader else "the unused Lease"
        click.echo(f"{subject} {name} is still paused; run 'usher resume --lease {name}'", err=True)
    return VIOLATIONS if any(state.leader for state in still_paused) else CLEAN


async def _resume(options: ResumeOptions) -> tuple[FoundLeases, list[LeaseChange]]:
    async with connect(options.load_kubeconfig(), "usher-resume") as cluster:
        found = await search_leases(cluster, options.leases())
        with explain_slow_write():
            return found, await resume_controllers(cluster, found)
