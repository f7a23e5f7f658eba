"""The interface through which the SDK reads, watches and updates Evictions."""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from usher_responder._interface import (
    REQUEST_SECONDS,
    ClusterError,
    Event,
    Evictions,
    ForbiddenError,
    Listing,
    MissingError,
    PodReader,
    ServerTime,
)

__all__ = [
    "REQUEST_SECONDS",
    "ClusterError",
    "Event",
    "Evictions",
    "ForbiddenError",
    "Listing",
    "MissingError",
    "PodReader",
    "ServerTime",
]

if TYPE_CHECKING:
    from usher_responder._client import ClusterEvictions as ClusterEvictions  # noqa: PLC0414
    from usher_responder._client import raise_as_cluster_error as raise_as_cluster_error  # noqa: PLC0414
else:

    def __getattr__(name: str) -> Any:
        """Import the names that need kubernetes-asyncio on first use."""
        if name in ("ClusterEvictions", "raise_as_cluster_error", "client", "config", "watch"):
            return getattr(import_module("usher_responder._client"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
