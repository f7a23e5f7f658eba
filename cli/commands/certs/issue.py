"""``usher certs issue``: create a missing CA and serving certificate."""

import click

from certs.agent import Agent, AgentSettings
from cli.certs.options import LifetimeOptions, SubjectNameOptions
from cli.certs.running import run
from cli.certs.storage import StorageOptions
from cli.command_line.model import typed_command


class IssueOptions(SubjectNameOptions, LifetimeOptions, StorageOptions):
    pass


@typed_command(
    "issue",
    IssueOptions,
    epilog="\b\nExamples:\n"
    "  usher certs issue --dir certs --name localhost --name 127.0.0.1\n"
    "  usher certs issue --secret usher-system/usher-tls --service usher-system/usher \\\n"
    "    --validating usher --mutating usher\n\n"
    "Exit codes: 0 done, 2 bad usage, or a file cannot be written or read back, 3 the cluster is "
    "unavailable, or another program reverts each write.",
)
def command(options: IssueOptions) -> None:
    """Issue a CA and a serving certificate.

    They are stored in a Secret or a directory, and the CA is added to the caBundles of the named
    webhook configurations. Valid certificates are kept, so the command is safe to repeat.
    """
    location = options.store_location()
    settings = AgentSettings(options.subject_names(), options.lifetimes())
    options.configure_logs()

    async def issue() -> None:
        async with location.open() as opened:
            agent = Agent(opened.store, opened.bundles, settings, opened.wall)
            await agent.reconcile_until_settled()
            names = ", ".join(settings.names)
            click.echo(f"{opened.store}: holds a CA and a certificate for {names}")

    run(issue())
