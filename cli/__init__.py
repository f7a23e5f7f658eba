"""The command line: one module per command, no rule logic."""

from cli import _compat  # noqa: F401
