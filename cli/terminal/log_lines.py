"""Keep users' text from acting as a command in the log of a CI job."""

import re
from typing import Final

import click

_PLAIN_START: Final = re.compile(r"[\w.][\w.-]*(?:[/\\]|:\d+:\d+: |: )|/|[A-Za-z]:\\|<stdin>:")
_ACTIVE: Final = re.compile(r"[\u2028\u2029]|(?<=#)#(?=\w*\[)|\A(?=\s*::).")
"""Line separators, ``##[command]`` anywhere in a line, and ``::command`` at its start."""


def inert(line: str) -> str:
    """Escape what could start a new line or a command."""
    return _ACTIVE.sub(lambda found: f"\\u{ord(found[0]):04x}", line)


def inert_with_position(line: str) -> str:
    """Like :func:`inert`, for a line that starts with a path. An unusual one gets ``./``."""
    return inert(line if _PLAIN_START.match(line) else f"./{line}")


def inert_lines(text: str) -> str:
    """Like :func:`inert`, for several lines. JSON keeps its value."""
    if text.isascii() and "##" not in text and "::" not in text:
        return text  # Searching for these is much faster than the pattern.
    return "\n".join(map(inert, text.split("\n")))


def echo_inert(text: str, *, err: bool = False) -> None:
    """Print text that quotes a file's name or a message from the input."""
    click.echo(inert_lines(text), err=err)
