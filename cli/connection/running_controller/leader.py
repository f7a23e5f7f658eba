"""Tell a controller that runs from one that has left its name in the Lease."""

import asyncio
from collections import defaultdict
from typing import Final

from cluster.client import Cluster
from cluster.reads import get_or_none
from cluster.resources import LEASES
from drain.objects.key import Key

PATIENCE_SECONDS: Final = 90
"""Enough for a controller to start, and to wait out the Lease of one that was killed."""
_POLL_SECONDS: Final = 1
_RENEWALS: Final = 3
"""The leader of the previous revision may still renew once or twice when a rollout has ended."""


async def wait_for_leader(cluster: Cluster, key: Key) -> str | None:
    """Return the first holder that is seen to keep renewing the Lease, or None if there is none.

    Raises ClusterFailure.
    """
    renew_times: defaultdict[str, set[str]] = defaultdict(set)
    for _ in range(PATIENCE_SECONDS // _POLL_SECONDS):
        lease = await get_or_none(cluster, LEASES, key) or {}
        spec = lease.get("spec") or {}
        holder: str = spec.get("holderIdentity") or ""
        renew_times[holder].add(spec.get("renewTime") or "")
        if holder and len(renew_times[holder]) > _RENEWALS:
            return holder
        await asyncio.sleep(_POLL_SECONDS)
    return None
