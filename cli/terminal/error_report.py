"""Report the error that ends a command or a server."""

import sys
from io import StringIO
from typing import Final

import click

from cli.terminal.exits import BAD_INPUT, INTERNAL
from cli.terminal.log_lines import echo_inert

_NOT_ON_WINDOWS: Final = ("fcntl", "resource", "uvloop")
"""Modules that only the servers and the certificate commands need."""


def report_error(error: Exception) -> int:
    """Print the error that ended a command, and return its exit code."""
    if isinstance(error, click.ClickException):
        error.show(shown := StringIO())
        echo_inert(shown.getvalue().removesuffix("\n"), err=True)
        return error.exit_code
    if isinstance(error, ModuleNotFoundError) and error.name in _NOT_ON_WINDOWS:
        click.echo(f"Error: this needs Linux or macOS: {error.name} is unavailable", err=True)
        return BAD_INPUT
    sys.excepthook(type(error), error, error.__traceback__)
    click.echo("usher: internal error; please report it with the lines above", err=True)
    return INTERNAL
