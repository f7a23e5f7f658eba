"""The ``usher`` command. ``commands/`` has one module for each subcommand.

One package does the work of each job, such as ``drain/``. The jobs share two engines: the drain
forecast in ``forecast/``, and the validation of files in ``validation/``.
"""

DISTRIBUTION = "kube-usher"
"""Tells ``kube_usher.py`` that no other distribution has replaced this package."""
