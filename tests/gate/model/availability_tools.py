"""The availability model's tools, which drain nodes and then reboot or remove them."""

import asyncio
import random

from tests.gate.model.availability_autoscaler import PERIOD, Autoscaler
from tests.gate.model.availability_history import UNANSWERED, Call
from tests.gate.model.availability_schedules import IN_GROUPS, NEVER, Ban, Ending, Moment, OnTimeout
from tests.gate.model.callers import Tool

BUDGET_PATIENCE = 90
"""A tool deletes a pod that a PDB has refused for so long, as managed node pools do."""


class Upgrade:
    """Runs a scene's drains. ``ask_gate(pod)`` returns the denial of a call, or ""."""

    def __init__(self, cluster, ask_gate):
        self._cluster, self._scene, self._ask_gate = cluster, cluster.scene, ask_gate

    async def run(self):
        if self._scene.autoscaler:
            await self._autoscale()
        elif self._scene.balancer:
            await self._balance()
        elif self._scene.is_parallel:
            await asyncio.gather(*map(self._upgrade_node, self._scene.drains))
        else:
            for drain in self._scene.drains:
                await self._upgrade_node(drain)

    async def _autoscale(self):
        autoscaler = Autoscaler(self._cluster)
        async with asyncio.TaskGroup() as group:
            planning = group.create_task(autoscaler.run())
            for drain in self._scene.drains:
                await autoscaler.prepare_removal(self._cluster.nodes[drain.node])
                await self._upgrade_node(drain)
            await asyncio.sleep(self._scene.autoscaler.boot_seconds + PERIOD)
            planning.cancel()

    async def _balance(self):
        """Like the descheduler, count only admitted calls, and try the next pod after a 429."""
        cluster, balancer = self._cluster, self._scene.balancer
        node = cluster.nodes[self._scene.drains[0].node]
        target = len(node.pods) - balancer.excess
        while len(pods := node.pods_at(cluster.seconds)) > target:
            wanted = min(len(pods) - target, balancer.per_cycle)
            for pod in sorted(pods, key=self._rank):
                if wanted and await self._evict(pod):
                    wanted -= 1
            await asyncio.sleep(self._scene.period)

    async def _upgrade_node(self, drain):
        cluster, node = self._cluster, self._cluster.nodes[drain.node]
        try:
            await asyncio.wait_for(self._attempt(drain, node), drain.timeout)
        except TimeoutError:
            await self._handle_timeout(drain, node)
            if drain.on_timeout is OnTimeout.GIVE_UP:
                return
        if node.pods_at(cluster.seconds):
            cluster.log(node, "the drain has failed")
            cluster.cordon(node, is_cordoned=False)
            return
        cluster.announce(Moment.BETWEEN_DRAINS)
        if drain.ending is not Ending.REBOOT:
            cluster.remove_node(node)
        await asyncio.sleep(drain.boot_seconds)
        if drain.ending is Ending.REBOOT:
            cluster.cordon(node, is_cordoned=False)
        elif drain.ending is Ending.REPLACE:
            cluster.add_node(f"new-{node.name}", node.room)

    async def _handle_timeout(self, drain, node):
        cluster = self._cluster
        cluster.log(node, f"the tool stops: {drain.on_timeout}")
        match drain.on_timeout:
            case OnTimeout.FORCE:
                for pod in node.pods:
                    cluster.delete(pod, "deleted by the tool")
                await self._wait_until_gone(node.pods)
            case OnTimeout.GIVE_UP:
                cluster.cordon(node, is_cordoned=False)
            case OnTimeout.START_OVER:
                cluster.cordon(node, is_cordoned=False)
                await asyncio.sleep(drain.pause)
                await self._attempt(drain, node)
            case OnTimeout.RESUME:
                node.pauses.record(cluster.seconds, is_true=True)
                await asyncio.sleep(drain.pause)
                node.pauses.record(cluster.seconds, is_true=False)
                cluster.log(node, "the tool resumes")
                await self._attempt(drain, node)

    async def _attempt(self, drain, node):
        cluster, tool = self._cluster, Tool(self._scene.period, drain.style)
        cluster.cordon(node, is_cordoned=True)
        node.attempts.record(cluster.seconds, is_true=True)
        try:
            for group in filter(None, self._groups(drain, node)):
                await tool.evict_all(cluster, group, self._evict)
                await self._wait_until_gone(group)
            await self._wait_until_gone(node.pods)
        finally:
            node.attempts.record(cluster.seconds, is_true=False)

    def _groups(self, drain, node):
        pods = sorted(node.pods_at(self._cluster.seconds), key=self._rank)
        if drain.style != IN_GROUPS:
            return [pods]
        first = [pod for pod in pods if self._rank(pod) < 0.5]
        return [first, pods[len(first) :]]

    def _rank(self, pod):
        return random.Random(f"{self._scene.order} {pod.spec.name} {pod.place}").random()

    async def _wait_until_gone(self, pods):
        ends = (pod.gone for pod in pods if pod.spec.ban is not Ban.EVICTION)
        await asyncio.sleep(max(ends, default=0) - self._cluster.seconds)

    async def _evict(self, pod):
        """Make one call, and return whether the pod is leaving or may not be evicted."""
        cluster, began = self._cluster, self._cluster.seconds
        if pod.deleted < NEVER:
            return True
        if began < pod.do_not_disrupt_until:  # only the autoscaler's nodes have such pods
            return False
        denial = UNANSWERED
        try:
            denial = await self._ask_gate(pod)
        finally:
            if denial and not (pod.calls and pod.calls[-1].denial == denial):
                cluster.log(pod, denial.removeprefix("Eviction triggered evacuation: "))
            pod.calls.append(Call(began, cluster.seconds, denial))
        if not denial and pod.spec.ban is Ban.EVICTION:
            cluster.log(pod, "its eviction is banned")
            return True
        if not denial and pod.deleted == NEVER and not cluster.evict(pod):
            self._handle_refusal(pod)
        return pod.deleted < NEVER

    def _handle_refusal(self, pod):
        cluster = self._cluster
        if pod.refused == NEVER:
            pod.refused = cluster.seconds
            cluster.log(pod, "refused by its PDB")
        elif cluster.seconds > pod.refused + BUDGET_PATIENCE:
            cluster.delete(pod, "deleted by the tool")
