"""Tells a condition that passes by itself from one that lasts, and deserves a warning."""

from math import inf
from time import monotonic
from typing import Final

GRACE_SECONDS: Final = 5.0
"""An API server needs less to load a new CRD or role, and its first cache of a resource."""
CERTIFICATE_GRACE_SECONDS: Final = 20.0
"""A new certificate needs less to be issued, written and served, even by a starting webhook."""


class GracePeriod:
    def __init__(self, seconds: float = GRACE_SECONDS) -> None:
        self._seconds = seconds
        self._began = inf

    def start(self) -> None:
        """Start the period, unless it has started."""
        self._began = min(self._began, monotonic())

    def start_and_check(self) -> bool:
        """Note that the condition holds, and return whether it has lasted for the period."""
        self.start()
        return monotonic() - self._began >= self._seconds

    def reset(self) -> None:
        """Note that the condition has passed."""
        self._began = inf
