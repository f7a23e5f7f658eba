"""What cluster-autoscaler 1.33 does with a node whose pods fit elsewhere.

See core/static_autoscaler.go, and eligibility/eligibility.go, actuation/softtaint.go and
actuation/drain.go in core/scaledown. Nodes do not wait for each other, as with a high
``--max-drain-parallelism``.
"""

import asyncio
from dataclasses import dataclass

from tests.fakes.hold_cluster import BEGIN, CANDIDATE, TO_BE_DELETED

SCAN = 10
RETRY = 10
DELAY_AFTER_TAINT = 5


@dataclass(frozen=True)
class Autoscaler:
    unneeded: float
    """``--scale-down-unneeded-time``"""
    attempt: float
    """``--max-pod-eviction-time``"""
    first_scan: float
    """Seconds after the start. By then, the node has been unneeded for long enough."""

    @property
    def last_start(self):
        return BEGIN + self.first_scan

    @property
    def period(self):
        """The longest time between two calls for a pod, unless the scale-down is paused."""
        return RETRY + SCAN + self.unneeded + SCAN + DELAY_AFTER_TAINT

    async def drain(self, world, node, evict):
        """Return once the node is removed."""
        world.set_taint(node, CANDIDATE, is_set=True)
        await asyncio.sleep(self.first_scan)
        unneeded_since = world.seconds - self.unneeded
        async with asyncio.TaskGroup() as attempts:
            while world.has_node(node):
                if TO_BE_DELETED in world.taints(node):  # its soft taint stays as it is
                    unneeded_since = None
                elif world.is_disabled(node):
                    unneeded_since = None
                    world.set_taint(node, CANDIDATE, is_set=False)
                else:
                    unneeded_since = unneeded_since or world.seconds
                    world.set_taint(node, CANDIDATE, is_set=True)
                    if world.seconds - unneeded_since >= self.unneeded:
                        world.mark_for_deletion(node)
                        attempts.create_task(self._attempt(world, node, evict))
                await asyncio.sleep(SCAN)

    async def _attempt(self, world, node, evict):
        await asyncio.sleep(DELAY_AFTER_TAINT)
        end = world.seconds + self.attempt

        async def retry(pod):
            while not await evict(pod):
                await asyncio.sleep(RETRY)
                if world.seconds >= end:
                    return False
            return True

        if all(await asyncio.gather(*map(retry, world.pods_on(node)))):
            world.remove_node(node)
        else:
            world.mark_for_deletion(node, is_marked=False)
