"""The interface through which the SDK reads, watches and updates Evictions."""

from usher_responder._interface import (
    REQUEST_SECONDS,
    ClusterError,
    Event,
    Evictions,
    ForbiddenError,
    Listing,
    MissingError,
    PodReader,
    RejectedError,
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
    "RejectedError",
]
