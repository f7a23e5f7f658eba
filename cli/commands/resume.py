"""``usher resume``: undo ``usher pause``."""

from typing import Final

import click

from cli.clients import ClusterOptions, connect, run
from cli.leases import LeaseOptions
from cli.pausing import resume
from cli.settings.model import typed_command
from cli.status.leadership import Leadership

_EPILOG: Final = """\b
Examples:
  usher resume
  usher resume --lease platform/usher-controller --context production

Exit codes: 0 resumed or not paused, 2 usage error or no such Lease, 3 the API server is
unavailable.
"""


class ResumeOptions(LeaseOptions, ClusterOptions):
    pass


@typed_command("resume", ResumeOptions, epilog=_EPILOG)
def command(options: ResumeOptions) -> None:
    """Resume evictions after 'usher pause'."""
    options.configure_logs(quiet=True)
    before, after = run(_resume(options), page="docs/draining.md")
    state = "resumed" if before.pause else "was not paused"
    click.echo(f"controller {'/'.join(after.lease)} {state}")


async def _resume(options: ResumeOptions) -> tuple[Leadership, Leadership]:
    async with connect(options.load_kubeconfig(), "usher-resume") as cluster:
        return await resume(cluster, options.leases())
