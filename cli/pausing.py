"""Pause and resume the controller by annotating its Lease."""

from collections.abc import Mapping, Sequence
from contextlib import suppress

from cli.exits import InputError
from cli.status.leadership import Leadership, read_leader_status
from cluster.client import Cluster, Document
from cluster.controller_lease import PAUSED, PAUSED_TIME, Pause
from cluster.failures import NotFound
from cluster.key import Key
from cluster.resources import LEASES
from rules.times import format_time


async def find_lease(cluster: Cluster, keys: Sequence[Key]) -> tuple[Key, Document]:
    """Fetch the first Lease among ``keys`` that exists. Raises InputError or ClusterFailure."""
    for key in keys:
        with suppress(NotFound):
            return key, await cluster.get(LEASES, key)
    names = " or ".join("/".join(key) for key in keys)
    raise InputError(f"there is no Lease {names}; name the controller's with --lease")


async def pause(
    cluster: Cluster, keys: Sequence[Key], reason: str | None
) -> tuple[Leadership, Leadership]:
    """Pause the controller and return its state before and after.

    A ``reason`` of None keeps the stored reason.
    """
    key, lease = await find_lease(cluster, keys)
    now = cluster.time.now()
    before = read_leader_status(key, lease, now)
    stored = before.pause or Pause("", now)
    changes = {
        PAUSED: stored.reason if reason is None else reason,
        PAUSED_TIME: format_time(stored.since or now),
    }
    return before, await _annotate_lease(cluster, key, changes)


async def resume(cluster: Cluster, keys: Sequence[Key]) -> tuple[Leadership, Leadership]:
    """Resume the controller and return its state before and after."""
    key, lease = await find_lease(cluster, keys)
    before = read_leader_status(key, lease, cluster.time.now())
    return before, await _annotate_lease(cluster, key, {PAUSED: None, PAUSED_TIME: None})


async def _annotate_lease(
    cluster: Cluster, key: Key, annotations: Mapping[str, str | None]
) -> Leadership:
    lease = await cluster.merge(LEASES, key, {"metadata": {"annotations": annotations}})
    return read_leader_status(key, lease, cluster.time.now())
