"""``usher supervise``: keep a command running inside its container."""

import sys
from functools import partial
from typing import Final

import click

from cli.command_line.options import CONTEXT_SETTINGS, PORT, common_options
from cli.servers.process import Server, run_server
from cli.supervision.running import log_restart, supervise

_EPILOG: Final = """\b
Examples:
  usher supervise --health-port 8081 controller --health-port 8081
"""


@click.command(
    name="supervise",
    context_settings={**CONTEXT_SETTINGS, "allow_interspersed_args": False},
    epilog=_EPILOG,
)
@click.option(
    "--health-port", type=PORT, required=True, help="Port at which COMMAND answers /livez."
)
@common_options
@click.argument("command_line", metavar="COMMAND [ARGUMENT]...", nargs=-1, required=True)
def command(
    *, command_line: tuple[str, ...], health_port: int, log_format: str, log_level: str
) -> int:
    """Keep a command running inside its container.

    Restarts the command if it crashes, hangs or runs out of memory. The container keeps running, so
    a failing sidecar does not make the webhook's pod unready. Like the kubelet, it restarts at
    once, then backs off from 10 seconds to 5 minutes. SIGTERM and SIGINT stop both processes.
    Requires Linux.
    """
    report = partial(log_restart, command_line[0], log_format, log_level)
    return run_server(Server(partial(supervise, (sys.argv[0], *command_line), health_port, report)))
