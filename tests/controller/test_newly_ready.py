"""Turns beside a replica that has just become ready, with the gate and controller in virtual time.

tests/outage/late_readiness.py has the race that these rules prevent, and surge's part.
"""

import asyncio
import random

import pytest

from rules.text.times import format_time
from tests.fakes.api_server import PODS
from tests.fakes.hold_cluster import BEGIN, HoldWorld, instant
from tests.gate.model.node_schedules import CAP, PATIENCE
from tests.gate.model.usher import Usher, play

OWNER = {"kind": "StatefulSet", "name": "web", "controller": True}


class Pair:
    """A drain calls for the pod ``old`` every second. Each pod has a node of its own name."""

    def __init__(self, *, is_drained=True, taint="", ready_seconds=0, ahead=0, earlier_calls=()):
        """With a ``taint``, the new pod's node has that instead of a cordon.

        That node's clock is ``ahead`` by so many seconds.
        """
        self._taint, self._ahead = taint, ahead
        self._is_drained, self._ready_seconds = is_drained, ready_seconds
        self._earlier_calls = earlier_calls
        self._world = HoldWorld(random.Random(0))
        self._usher = Usher(self._world, cap=CAP, patience=PATIENCE, probes=False)
        self.denials = []

    async def play(self):
        """Return how many seconds pass until the eviction of the old pod is admitted."""
        world, usher = self._world, self._usher
        world.add_policies("web", [{"atMost": "10m", "keepAvailable": True}])
        for name in ("old", "new"):
            world.add_node(name)
            world.run_pod(name, name, "web", is_ready=False, ownerReferences=[OWNER])
        world.cordon("old")
        world.cordon("new", is_cordoned=self._is_drained and not self._taint)
        world.set_taint(
            "new", {"key": self._taint, "effect": "NoSchedule"}, is_set=bool(self._taint)
        )
        with world.change(PODS, "new") as store:
            store.pods["new"]["spec"]["tolerations"] = [{"key": "dedicated", "operator": "Exists"}]
        async with asyncio.TaskGroup() as group:
            gates = group.create_task(usher.run_gates())
            controller = group.create_task(usher.run_controller())
            await asyncio.sleep(BEGIN + 60 - world.seconds)
            await self._call_for_new_pod()
            self._set_ready("old", since_seconds=3600)
            self._set_ready("new", since_seconds=-self._ahead)
            await asyncio.sleep(self._ready_seconds)
            start = world.seconds
            while denial := await usher.answer("jane", "old"):
                self.denials.append(denial)
                await asyncio.sleep(1)
            gates.cancel()
            controller.cancel()
            return world.seconds - start

    async def _call_for_new_pod(self):
        """As its workload's only ready pod, it is held. While it crashes, it is admitted."""
        for is_ready in self._earlier_calls:
            self._world.set_ready(self._world.store.pods["new"], str(is_ready))
            with self._world.change(PODS, "new") as store:
                state = {"running": {}} if is_ready else {"waiting": {"reason": "CrashLoopBackOff"}}
                store.pods["new"]["status"]["containerStatuses"] = [{"state": state}]
            await asyncio.sleep(1)
            assert bool(await self._usher.answer("jane", "new")) is is_ready
            await asyncio.sleep(1)

    def _set_ready(self, name, since_seconds):
        world = self._world
        since = format_time(instant(world.seconds - since_seconds))
        with world.change(PODS, name) as store:
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": since}
            store.pods[name]["status"]["conditions"] = [ready]


@pytest.mark.parametrize("taint", ["", "example.com/draining"], ids=["cordon", "taint"])
@pytest.mark.parametrize("earlier_calls", [(False,), (True, False)], ids=["never held", "held"])
def test_pod_waits_until_an_admitted_eviction_of_its_replica_would_have_shown(earlier_calls, taint):
    pair = Pair(taint=taint, earlier_calls=earlier_calls)
    assert 14 <= play(0, pair) <= 20
    assert any("pod new has only just become ready" in each for each in pair.denials)


@pytest.mark.parametrize("ahead", [-3600, -20, -10, 3600])
def test_wait_for_a_newly_ready_replica_does_not_depend_on_its_nodes_clock(ahead):
    assert 14 <= play(0, Pair(ahead=ahead, earlier_calls=(False,))) <= 20


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"is_drained": False}, id="its node stays"),
        pytest.param({"taint": "dedicated"}, id="it tolerates its node's taint"),
        pytest.param(
            {"taint": "node.kubernetes.io/disk-pressure"}, id="its node is under pressure"
        ),
        pytest.param({"ready_seconds": 15}, id="it has been ready for long enough"),
        pytest.param({"ready_seconds": 15, "ahead": 3600}, id="also if its clock is far ahead"),
    ],
)
def test_pod_is_admitted_at_once_if_no_drain_can_be_evicting_its_replica(options):
    pair = Pair(**options)
    assert play(0, pair) < 5  # before kubectl's first retry
    assert not any("only just become ready" in each for each in pair.denials)


def test_replica_that_usher_holds_is_not_in_doubt():
    pair = Pair(earlier_calls=(True,))
    play(0, pair)
    assert not any("only just become ready" in each for each in pair.denials)
