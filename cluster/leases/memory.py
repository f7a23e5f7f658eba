"""Remembers the controller's Lease, so that only a user can end the pause that it stores."""

from cluster.caches.store import parse_resource_version
from cluster.client import Document
from cluster.leases.times import renew_time


class LeaseMemory:
    def __init__(self) -> None:
        self.latest: Document | None = None
        """The latest version that this process has seen, even if it no longer exists."""

    def observe(self, lease: Document) -> Document:
        """Return the latest version. That is not ``lease`` if it is blank, or from a backup."""
        if self.latest is None or not _is_older(lease, self.latest):
            self.latest = lease
        return self.latest


def _is_older(lease: Document, other: Document) -> bool:
    """After a restore of etcd, resource versions stay lower, so the next renewal decides."""
    return _version(lease) < _version(other) and renew_time(lease) <= renew_time(other)


def _version(lease: Document) -> int:
    return parse_resource_version(lease["metadata"].get("resourceVersion", ""))
