"""``usher certs``: CA and serving certificate, in a Secret or in a directory."""

import click

from cli.command_line.options import CONTEXT_SETTINGS
from cli.commands.certs import agent, inspect, issue, rotate


@click.group(
    name="certs",
    context_settings=CONTEXT_SETTINGS,
    epilog="\b\nExamples:\n"
    "  usher certs issue --dir certs --name localhost\n"
    "  usher certs inspect --secret usher-system/usher-tls --validating usher\n"
    "  usher certs rotate --secret usher-system/usher-tls --validating usher",
)
def command() -> None:
    """Issue, inspect and rotate the webhook's certificates.

    The pair and its CA live in a Secret or in a directory. See docs/certificates.md.
    """


for module in (agent, inspect, issue, rotate):
    command.add_command(module.command)
