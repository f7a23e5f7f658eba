"""Reads the access modes of PersistentVolumeClaims."""

from typing import Final

from cachetools import TTLCache

from cluster.client import Cluster
from cluster.reads import get_or_none
from cluster.resources import CLAIMS
from drain.disruption.surge import Claim
from drain.objects.key import Key

_CACHE_SIZE: Final = 4096
_CACHE_SECONDS: Final = 10.0


class ClaimReader:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._claims: TTLCache[Key, Claim] = TTLCache(_CACHE_SIZE, _CACHE_SECONDS)

    async def read(self, key: Key) -> Claim:
        """Return the claim, which has no access modes if it is missing. Raises ClusterFailure."""
        claim = self._claims.get(key)
        if claim is None:
            found = await get_or_none(self._cluster, CLAIMS, key) or {}
            # The status has the modes of the bound volume, which may exceed the requested ones.
            modes = found.get("status", {}).get("accessModes")
            modes = modes or found.get("spec", {}).get("accessModes")
            claim = self._claims[key] = Claim(key.name, modes or ())
        return claim
