"""The availability model's node autoscaler, which plans room as Karpenter does.

It wants room for the pending pods, and for the pods of the nodes that it removes. It launches one
node that is just large enough for what is missing. It never consolidates.
"""

import asyncio

from tests.gate.model.availability_schedules import NEVER

PERIOD = 10
"""How often it plans while a node is being removed."""
_BATCH_SECONDS = 1
"""It plans only when no pod has become pending for so long."""


class Autoscaler:
    def __init__(self, cluster):
        self._cluster, self._spec = cluster, cluster.scene.autoscaler
        self._booting = {}
        """The room of each node that is not ready yet, by its task."""

    async def prepare_removal(self, node):
        """Taint the node. Unless it has expired, wait for the node that replaces it."""
        self._cluster.cordon(node, is_cordoned=True)
        if self._spec.launches_first:
            self._launch_missing_room()
            await asyncio.gather(*self._booting)
        node.is_deleted = True
        self._cluster.reconcile()

    async def run(self):
        while True:
            await asyncio.sleep(_BATCH_SECONDS)
            if not self._has_new_pending_pod():
                self._launch_missing_room()
                await asyncio.sleep(PERIOD - _BATCH_SECONDS)

    def _has_new_pending_pod(self):
        now = self._cluster.seconds
        pending = (pod for pod in self._cluster.pods if pod.is_pending(now))
        return any(now - pod.created < _BATCH_SECONDS for pod in pending)

    def _needs_room(self, pod):
        now = self._cluster.seconds
        if not pod.node:
            return pod.is_pending(now)
        if not pod.node.cordons.is_open:
            return False
        if pod.deleted < NEVER:  # a StatefulSet creates the successor only when the pod is gone
            return pod.spec.kind == "StatefulSet" and now < pod.gone
        return now >= pod.do_not_disrupt_until

    def _launch_missing_room(self):
        cluster = self._cluster
        nodes = (node for node in cluster.nodes.values() if not node.cordons.is_open)
        free = sum(node.free_room(cluster.seconds) for node in nodes) + sum(self._booting.values())
        missing = sum(map(self._needs_room, cluster.pods)) - free
        if missing > 0:
            cluster.nodes_launched += 1
            name = f"launched-{cluster.nodes_launched}"
            cluster.timeline.append(f"{cluster.seconds:.1f} {name}: launched for {missing} pods")
            self._booting[asyncio.create_task(self._boot(name, missing))] = missing

    async def _boot(self, name, room):
        await asyncio.sleep(self._spec.boot_seconds)
        del self._booting[asyncio.current_task()]
        self._cluster.add_node(name, room)
