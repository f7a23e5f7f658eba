"""The controller: Eviction reconciliation, the default evictor and add-ons. See ``app.py``."""

from controller import _compat  # noqa: F401
