"""Registers the surge responder for pods through a ClusterResponderPolicy.

The leader creates the policy because the chart cannot: at install time, neither the policy's CRD
nor the webhook that validates it is available yet.
"""

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from cluster.caches.policy_cache import PolicyCache
from cluster.client import Cluster
from cluster.failures import Forbidden, NotFound
from cluster.resources import CLUSTER_POLICIES
from cluster.responses.missing_permissions import is_refusal_final
from controller.eviction.ownership import MANAGER
from drain.disruption.workload_protection import SURGE
from drain.objects.key import Key
from rules.model.policies import POLICY_API_VERSION

NAME: Final = SURGE.name
PRIORITY: Final = SURGE.priority
_RECREATE_SECONDS: Final = 1.0
"""The pause before recreating the policy, in case another program keeps deleting it."""


class SurgePolicyManager:
    """Manages the surge responder's ClusterResponderPolicy. Every method raises ClusterFailure."""

    def __init__(
        self,
        cluster: Cluster,
        policy: str,
        pods: Mapping[str, str] | None,
        cache: PolicyCache,
    ) -> None:
        """Set the policy's name and its pod label selector, ``pods``. None means no policy.

        ``cache`` shows when the policy is deleted.
        """
        self._cluster = cluster
        self._key = Key("", policy)
        self._pods = pods
        self._watched = cache.cluster_policies
        self._changed = asyncio.Event()
        cache.listeners.append(self._changed.set)

    async def wait_until_missing(self) -> bool:
        """Wait until the policy is deleted. Return False at once if there is none to follow."""
        if self._pods is None:
            return False
        while self._watched.store.get(self._key) is not None:
            self._changed.clear()
            await self._changed.wait()
        await asyncio.sleep(_RECREATE_SECONDS)
        return True

    async def reconcile_policy(self) -> None:
        """Create, update or delete the surge responder's ClusterResponderPolicy."""
        if self._pods is None:
            await self._delete_policy()
            return
        document = {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ClusterResponderPolicy",
            "metadata": {"name": self._key.name},
            "spec": {
                "podSelector": {"matchLabels": dict(self._pods)},
                "responders": [{"name": NAME, "priority": PRIORITY}],
            },
        }
        stored = await self._cluster.apply(CLUSTER_POLICIES, self._key, document, manager=MANAGER)
        self._watched.cache_response(stored)  # or a late watch would make it look deleted

    async def _delete_policy(self) -> None:
        try:
            with suppress(NotFound):
                policy = await self._cluster.get(CLUSTER_POLICIES, self._key)
                await self._cluster.delete(CLUSTER_POLICIES, self._key, policy["metadata"]["uid"])
        except Forbidden as failure:
            # Without the permission, this controller never created a policy.
            if not is_refusal_final(failure):
                raise
