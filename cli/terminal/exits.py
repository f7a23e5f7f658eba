"""Exit codes, and the exceptions that carry them."""

from typing import Final

import click

CLEAN: Final = 0
VIOLATIONS: Final = 1
BAD_INPUT: Final = 2
INTERNAL: Final = 3
INTERRUPTED: Final = 128 + 2
"""The shell's code for SIGINT (Ctrl-C)."""
OUTPUT_CLOSED: Final = 128 + 13
"""The shell's code for SIGPIPE. It is neither 0 nor 1, because the result is unknown."""


class InputError(click.ClickException):
    """Invalid usage or input. Exit code 2."""

    exit_code = BAD_INPUT


class ClusterError(click.ClickException):
    """The cluster, the network or the machine failed. Exit code 3."""

    exit_code = INTERNAL


class OutputClosed(Exception):  # noqa: N818 - a normal exit, not an error
    """The reader of standard output, such as head, closed the pipe."""
