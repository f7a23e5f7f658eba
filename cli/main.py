"""The ``usher`` program: run a command and set the exit code.

Exit codes: 0 success, 1 violations, 2 bad usage or input, 3 internal or cluster failure, 130
interrupted by Ctrl-C. Servers treat Ctrl-C as a normal shutdown and exit with 0.
"""

import io
import os
import sys
from collections.abc import Sequence
from typing import Any, NoReturn

import click

from cli.command_line.group import COMPLETION_VARIABLE, PLUGIN, rewrite_help_for_kubectl, usher
from cli.command_line.lazy_imports import defer_imports
from cli.terminal.error_report import report_error
from cli.terminal.exits import CLEAN, INTERRUPTED, OUTPUT_CLOSED, OutputClosed


def main(args: Sequence[str] | None = None, **extra: Any) -> NoReturn:
    """Run ``usher`` with ``args`` (default: the process's own) and exit.

    ``extra`` goes to :meth:`click.Command.main`, such as ``prog_name``.
    """
    if args is None:  # otherwise the process belongs to the caller
        defer_imports(sys.argv[1:])
    _write_utf8()
    sys.exit(_run(args, **extra))


def _write_utf8() -> None:
    """Write UTF-8 to files and pipes, where Windows would use a code page."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            encoding = stream.encoding if stream.isatty() else "utf-8"
            stream.reconfigure(encoding=encoding, errors="backslashreplace")


def _run(args: Sequence[str] | None, **extra: Any) -> int:
    try:
        if sys.argv[0].endswith(PLUGIN.replace(" ", "-")):
            extra.setdefault("prog_name", PLUGIN)
            rewrite_help_for_kubectl(usher)
        extra.setdefault("complete_var", COMPLETION_VARIABLE)
        # click disables color when the output is not a terminal, but ignores NO_COLOR and
        # FORCE_COLOR, which CI systems set.
        forced = True if os.environ.get("FORCE_COLOR") else None
        extra.setdefault("color", False if os.environ.get("NO_COLOR") else forced)
        # Outside of standalone mode click returns the code of ctx.exit().
        code = usher.main(args=args, standalone_mode=False, **extra)
        sys.stdout.flush()
    except click.Abort:
        return INTERRUPTED
    except OutputClosed, BrokenPipeError:
        # Discard buffered output, or Python reports the broken pipe again at exit.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return OUTPUT_CLOSED
    except Exception as error:  # noqa: BLE001 - the last line of defence: exit code 3, never 1
        return report_error(error)
    return code if isinstance(code, int) else CLEAN


if __name__ == "__main__":
    main()
