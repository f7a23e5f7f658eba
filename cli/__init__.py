"""The ``usher`` command. ``commands/`` has one module for each subcommand.

One package does the work of each job, such as ``drain/``. The jobs share two engines: the drain
forecast in ``_forecast/``, and the validation of files in ``validation/``.
"""

from cli import _compat  # noqa: F401
