"""The controller: EvictionRequests become Evictions, responders take turns, evictions end."""

from controller import _compat  # noqa: F401
