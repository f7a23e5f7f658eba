"""``keepAvailable`` during a rollout, with the real gate and controller in virtual time."""

import asyncio
import random

import pytest

from tests.fakes.hold_cluster import BEGIN, HoldWorld
from tests.gate.model.node_schedules import CAP, PATIENCE
from tests.gate.model.usher import Usher, play

RETRY_SECONDS = 5
HASH_LABELS = {
    "Deployment": "pod-template-hash",
    "Rollout": "rollouts-pod-template-hash",
    "StatefulSet": "controller-revision-hash",
}


class Rollout:
    """A new pod becomes ready on a drained node, and the rollout's controller has not reacted."""

    def __init__(self, kind, *, new_template="v2", has_new_leader=False):
        self._kind, self._new_template, self._has_new_leader = kind, new_template, has_new_leader
        self._world = HoldWorld(random.Random(0))
        self._usher = Usher(self._world, cap=CAP, patience=PATIENCE, probes=False)

    async def play(self):
        """Return how many seconds pass until the eviction of the new pod is admitted."""
        world, usher = self._world, self._usher
        world.add_policies("web", [{"atMost": "10m", "keepAvailable": True}])
        self._run_pod("old", "v1", is_ready=True)
        self._run_pod("new", self._new_template, is_ready=False)
        async with asyncio.TaskGroup() as group:
            gates = group.create_task(usher.run_gates())
            controller = group.create_task(usher.run_controller())
            await asyncio.sleep(BEGIN + 60 - world.seconds)
            world.set_ready(world.store.pods["new"], "True")
            ready_time = world.seconds
            if self._has_new_leader:
                controller.cancel()
                controller = group.create_task(usher.run_controller())
            await asyncio.sleep(1)
            while await usher.answer("jane", "new"):  # noqa: ASYNC110
                await asyncio.sleep(RETRY_SECONDS)
            gates.cancel()
            controller.cancel()
            return world.seconds - ready_time

    def _run_pod(self, name, template, *, is_ready):
        owner = {"kind": "ReplicaSet", "name": f"web-{template}", "controller": True}
        if self._kind == "StatefulSet":
            owner |= {"kind": "StatefulSet", "name": "web"}
        labels = {"app": "web", HASH_LABELS[self._kind]: template}
        self._world.add_node(name)
        self._world.run_pod(
            name, name, "web", is_ready=is_ready, labels=labels, ownerReferences=[owner]
        )


@pytest.mark.parametrize("kind", HASH_LABELS)
@pytest.mark.parametrize("has_new_leader", [False, True])
def test_new_pod_waits_until_the_rollout_has_had_time_to_delete_the_old_one(kind, has_new_leader):
    seconds = play(0, Rollout(kind, has_new_leader=has_new_leader))
    assert 30 <= seconds <= 30 + 2 * RETRY_SECONDS


@pytest.mark.parametrize("kind", HASH_LABELS)
def test_second_ready_pod_is_admitted_at_once_if_both_have_the_same_template(kind):
    assert play(0, Rollout(kind, new_template="v1")) < RETRY_SECONDS
