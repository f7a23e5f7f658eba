"""The hold models' drain tools. ``evict(pod)`` makes a call, and says whether the pod is gone."""

import asyncio
import itertools
from dataclasses import dataclass

from tests.fakes.hold_cluster import BEGIN

STYLES = ("all at once", "one pod at a time", "round robin")


@dataclass(frozen=True)
class Tool:
    period: float
    """The longest time between two calls for a pod that the tool is working on."""
    style: str = "all at once"
    burst: tuple[float, ...] = ()
    """The shorter waits between the calls that follow each ``period``. Not for a round robin."""
    cordons: bool = True
    absence: tuple[float, float] | None = None
    """When it stops calling, and when it returns."""

    @property
    def last_start(self):
        return self.absence[1] if self.absence else BEGIN

    async def drain(self, world, node, evict):
        pods = world.pods_on(node)
        world.cordon(node, is_cordoned=self.cordons)
        await self.evict_all(world, pods, evict)

    async def evict_all(self, world, pods, evict):
        if self.style == "round robin":
            await self._round_robin(world, pods, evict)
        elif self.style == "one pod at a time":
            for pod in pods:
                await self._retry(world, pod, evict)
        else:
            await asyncio.gather(*(self._retry(world, pod, evict) for pod in pods))

    async def _retry(self, world, pod, evict):
        for seconds in itertools.cycle([*self.burst, self.period]):
            if await evict(pod):
                return
            await self._wait(world, seconds)

    async def _round_robin(self, world, pods, evict):
        seconds, remaining = self.period / len(pods), list(pods)
        while remaining:
            pod = remaining.pop(0)
            if not await evict(pod):
                remaining.append(pod)
            await self._wait(world, seconds)

    async def _wait(self, world, seconds):
        await asyncio.sleep(seconds)
        if self.absence and self.absence[0] <= world.seconds < self.absence[1]:
            await asyncio.sleep(self.absence[1] - world.seconds)
