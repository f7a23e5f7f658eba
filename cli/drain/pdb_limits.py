"""Limit a drain's concurrent evictions in the client, if the leader grants no slots.

There is no lock, so two commands can take the same slot. PDBs are polled, because the drainer's
role may list but not watch them.
"""

from collections.abc import Sequence
from contextlib import suppress

from cli.status.live import StatusCache
from cluster.client import Cluster
from cluster.drain.hold.pdbs import read_pdbs
from cluster.failures import NotFound
from cluster.resources import PODS
from controller.eviction.planning.deadline import has_request_expired
from drain.disruption.slots import STUCK_TIME, EvictionCandidate, find_blocker
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import deadline_of, is_done, wants_eviction


class PdbLimiter:
    """Finds the pods that must wait because their PDB allows no more concurrent evictions."""

    def __init__(self, cluster: Cluster, cache: StatusCache[Pod]) -> None:
        self._cluster = cluster
        self._cache = cache

    async def reasons_to_wait(self, due: Sequence[Pod]) -> dict[str, str]:
        """Map the UID of each pod that must wait for its PDB to why. Raises ClusterFailure."""
        candidates = [pod for pod in due if _to_eviction_candidate(pod).needs_slot]
        blockers: dict[str, str] = {}
        for namespace in {pod.metadata.namespace for pod in candidates}:
            # Read pods both before and after the PDBs, so that neither a pod that has just been
            # evicted nor one that another drain has just requested goes uncounted.
            started = await self._pods_being_evicted(namespace, {})
            budgets = await read_pdbs(self._cluster, namespace)
            started = await self._pods_being_evicted(namespace, started)
            for pod in candidates:
                uid = pod.metadata.uid
                if pod.metadata.namespace != namespace or uid in started:
                    continue
                if blocker := find_blocker(_to_eviction_candidate(pod), started.values(), budgets):
                    blockers[uid] = blocker.message
                else:
                    started[uid] = _to_eviction_candidate(pod)  # assume that the caller starts it
        return blockers

    async def _pods_being_evicted(
        self, namespace: str, known: dict[str, EvictionCandidate]
    ) -> dict[str, EvictionCandidate]:
        """Return, by UID, all pods with an active EvictionRequest, merged with ``known``."""
        started, cached, now = dict(known), self._cache.pods(), self._cluster.time.now()
        for key, request in self._cache.requests().items():
            target = request.spec.target.pod
            if key.namespace != namespace or target is None or target.uid in started:
                continue
            if not wants_eviction(request) or is_done(request):
                continue
            if has_request_expired(request, now) or (deadline_of(request) or now) < now:
                continue
            pod_key = Key(namespace, target.name)
            with suppress(NotFound):
                pod = cached.get(pod_key) or await self._get_pod(pod_key)
                is_stuck = now - (pod.metadata.deletion_timestamp or now) >= STUCK_TIME
                if pod.metadata.uid == target.uid and not is_stuck:
                    # Count it as ready: the PDB's status may not show yet that it is not.
                    holder = _to_eviction_candidate(pod)
                    started[target.uid] = holder._replace(pod=holder.pod._replace(is_ready=True))
        return started

    async def _get_pod(self, key: Key) -> Pod:
        return decode_model(Pod, await self._cluster.get(PODS, key))


def _to_eviction_candidate(pod: Pod) -> EvictionCandidate:
    # Without a PDB there is no limit, for `usher evict` too: the user named every pod.
    return EvictionCandidate(
        pod.metadata.name, pod.pdb_check_input, pod.responders, is_node_draining=True
    )
