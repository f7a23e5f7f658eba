"""``usher leader``: wait until a controller leads. ``helm test`` runs it."""

from typing import Final

import click

from cli.command_line.model import typed_command
from cli.connection.clients import ClusterOptions, connect, run
from cli.connection.leases import LeaseHolderOptions
from cli.connection.running_controller.choice import lease_name
from cli.connection.running_controller.leader import PATIENCE_SECONDS, wait_for_leader
from cli.terminal.exits import CLEAN, VIOLATIONS
from rules.text.texts import printable

_EPILOG: Final = f"""\b
Examples:
  usher leader --lease-namespace usher-system

Exit codes: 0 a controller leads, 1 none did within {PATIENCE_SECONDS} seconds, 2 usage error, 3 the
API server is unavailable or the Lease cannot be read.
"""


class _LeaderOptions(LeaseHolderOptions, ClusterOptions):
    pass


@typed_command("leader", _LeaderOptions, epilog=_EPILOG)
def command(options: _LeaderOptions) -> int:
    """Wait until a controller renews its Lease, for 'helm test'."""
    options.configure_logs(quiet=True)
    lease = lease_name(options.lease_key())
    if leader := run(_find_leader(options), page="docs/rbac.md"):
        click.echo(printable(f"{leader} holds and renews the Lease {lease}"))
        return CLEAN
    click.echo(
        f"no controller kept the Lease {lease} within {PATIENCE_SECONDS} seconds; "
        "read the log of the container 'controller' in Usher's pods",
        err=True,
    )
    return VIOLATIONS


async def _find_leader(options: _LeaderOptions) -> str | None:
    async with connect(options.load_kubeconfig(), "usher-leader") as cluster:
        return await wait_for_leader(cluster, options.lease_key())
