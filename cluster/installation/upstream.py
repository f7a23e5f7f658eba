"""What Usher's leader publishes about the upstream controller: that of Kubernetes 1.38. No I/O."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Final

LEASE_KEY: Final = "usher.dev/upstream-controller"
"""The key of the Lease annotation whose value is an :class:`UpstreamState`."""
PROBE_REQUESTER: Final = "probe.usher.dev/upstream"
"""The requester of the EvictionRequest with which the leader tests the upstream controller."""


class UpstreamState(StrEnum):
    ACTIVE = "active"
    """It works, and Usher stands down."""
    ABSENT = "absent"
    UNKNOWN = "unknown"
    """The leader's first test is under way, or the leader cannot make it."""
    UNCHECKED = "unchecked"
    """The controller runs with ``--no-stand-down``."""


def read_upstream_state(annotations: Mapping[str, str]) -> UpstreamState | None:
    """Return None if the controller is too old to publish the state."""
    try:
        return UpstreamState(annotations.get(LEASE_KEY, ""))
    except ValueError:
        return None
