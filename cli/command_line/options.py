"""The click options and context settings that all commands share.

Precedence: flag > environment (``USHER_PORT`` for ``--port``) > file > default.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from cli.command_line.configuration import read_configuration

ENVIRONMENT_PREFIX: Final = "USHER"


CONTEXT_SETTINGS: Final[dict[str, Any]] = {
    "auto_envvar_prefix": ENVIRONMENT_PREFIX,
    "help_option_names": ["-h", "--help"],
    "max_content_width": 100,
    "show_default": True,
}
"""For ``@click.command(context_settings=…)`` of every command."""


def combine_options[CommandT: Callable[..., Any]](
    *options: Callable[[CommandT], CommandT],
) -> Callable[[CommandT], CommandT]:
    """Combine option decorators into one. Help lists them in this order."""

    def add_options(command: CommandT) -> CommandT:
        for option in reversed(options):
            command = option(command)
        return command

    return add_options


common_options: Final = combine_options(
    click.option(
        "--config",
        type=click.Path(dir_okay=False, path_type=Path),
        is_eager=True,
        expose_value=False,
        callback=read_configuration,
        help="YAML configuration file. Its keys are the long flags without the leading --.",
    ),
    click.option(
        "--log-format",
        type=click.Choice(["json", "text"]),
        default="text",
        help="Log format.",
    ),
    click.option(
        "--log-level",
        type=click.Choice(["debug", "info", "warning", "error"]),
        default="info",
        help="Minimum log level.",
    ),
)
"""``--config``, ``--log-format`` and ``--log-level``, for every command but ``completion``."""


def is_on_command_line(name: str) -> bool:
    """Whether the option was given as a flag, not by the environment, a file or its default."""
    return click.get_current_context().get_parameter_source(name) is ParameterSource.COMMANDLINE


def output_option[CommandT: Callable[..., Any]](
    text: str, *formats: str
) -> Callable[[CommandT], CommandT]:
    """Declare ``--output`` with the help ``text``. The first format is the default."""
    return click.option("-o", "--output", type=click.Choice(formats), default=formats[0], help=text)


PATH: Final = click.Path(allow_dash=True, readable=False)
"""A path that shells complete. The code that opens it reports any errors."""

PORT: Final = click.IntRange(0, 65535)
"""A port to listen on; 0 takes a free one."""
