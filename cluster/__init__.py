"""The API server, as a client sees it: for everything that reads or writes a cluster."""

from cluster import _compat  # noqa: F401
