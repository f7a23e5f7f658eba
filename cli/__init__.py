"""The ``usher`` command. ``commands/`` has one module for each subcommand.

The other packages do the commands' work. The largest are the drain forecast, in ``_check/`` and
``preflight/``, and the validation of files, in ``validation/``.
"""

from cli import _compat  # noqa: F401
