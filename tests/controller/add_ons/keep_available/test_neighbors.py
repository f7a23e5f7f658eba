"""Which pods of a node the leader finds held, and for how long it trusts that."""

from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from cluster.failures import ServerFailure
from controller.add_ons.keep_available import neighbors as module
from controller.add_ons.keep_available.neighbors import Neighbors, WorkloadNeighbors
from drain.hold.order import HeldNeighbor
from drain.objects.key import Key
from rules.model.hold_record import Phase
from tests.builders.holds import NEW, at, call, inputs
from tests.wait.parts import DB, WEB, Clock

NODE, KEY = NEW.spec.node, Key("shop", "uid")
HELD = call(NEW, inputs("job"))


class Node:
    """A node with one pod, which a policy holds unless a test changes that."""

    def __init__(self, monkeypatch):
        self.clock, self.tied = Clock(monkeypatch, module), set()
        self.pod = SimpleNamespace(inputs=inputs("job"), is_node_bound=False)
        monkeypatch.setattr(module, "read_pod", AsyncMock(return_value=self.pod))
        self.core = Mock()
        self.core.cluster.time.now.return_value = at(0)
        self.holds = self.core.wait_checker.holds
        self.holds.get.return_value = HELD
        self.holds.keys_on_node.return_value = [KEY]
        self.holds.refresh_all = AsyncMock()
        self.neighbors = Neighbors(self.core, self.tied)

    def store(self, hold, seconds=0):
        self.clock.seconds, self.holds.get.return_value = seconds, hold
        self.neighbors.hold_changed(KEY)

    def are_calls_arriving(self, seconds):
        self.clock.seconds = seconds
        return self.neighbors.are_calls_arriving(NODE)

    async def held(self):
        return [each.pod for each in await self.neighbors.held_on(NODE)]


@pytest.fixture
def node(monkeypatch):
    return Node(monkeypatch)


def test_further_calls_are_expected_only_briefly_after_a_pods_first_call(node):
    assert not node.are_calls_arriving(0)
    node.store(HELD)
    node.store(HELD, seconds=2)
    assert node.are_calls_arriving(2)
    assert not node.are_calls_arriving(3)


@pytest.mark.parametrize("phase", [Phase.RELEASED, Phase.ABANDONED, Phase.GONE])
def test_record_of_an_old_call_announces_no_further_calls(node, phase):
    node.store(HELD.with_status(phase=phase))
    assert not node.are_calls_arriving(0)


def test_record_without_a_pod_announces_no_further_calls(node):
    node.core.view.pods.find.return_value = []
    node.store(HELD)
    assert not node.are_calls_arriving(0)


@pytest.mark.parametrize("ended", [None, HELD.with_status(phase=Phase.ABANDONED)])
def test_call_of_the_next_drain_is_a_first_call_again(node, ended):
    node.store(HELD)
    node.store(ended)
    node.store(HELD, seconds=10)
    assert node.are_calls_arriving(10)


async def test_only_a_held_pod_that_a_drain_must_evict_is_a_neighbor(node):
    assert await node.held() == ["shop/runner"]
    node.pod.is_node_bound = True
    node.store(HELD)
    assert await node.held() == []


@pytest.mark.parametrize("hold", [None, HELD.with_status(phase=Phase.ABANDONED)])
async def test_pod_without_an_open_record_is_no_neighbor(node, hold):
    node.store(hold)
    assert await node.held() == []


async def test_decision_is_reused_for_a_second_but_a_tie_counts_at_once(node):
    (before,) = await node.neighbors.held_on(NODE)
    node.pod.inputs = inputs()
    node.tied.add("uid")
    (after,) = await node.neighbors.held_on(NODE)
    assert (before.is_tied, after.is_tied) == (False, True)
    node.clock.seconds = 1.5
    assert await node.held() == []


async def test_pods_that_go_last_together_share_one_successful_list_of_records(node):
    node.holds.refresh_all.side_effect = [ServerFailure("etcd is slow"), None, None]
    with pytest.raises(ServerFailure):
        await node.neighbors.refresh()
    lists = []
    for seconds in (0, 0.5, 1.5):
        node.clock.seconds = seconds
        await node.neighbors.refresh()
        lists.append(node.holds.refresh_all.await_count)
    assert lists == [2, 2, 3]


async def test_pod_waits_for_its_own_workload_only_if_it_is_tied_and_the_other_is_not():
    def neighbor(name, workload, **options):
        return HeldNeighbor(name, f"shop/{workload.name}", at(9), False, at(9), **options)  # noqa: FBT003

    held = [neighbor("other", WEB), neighbor("movable", DB), neighbor("tied", DB, is_tied=True)]
    held_on = AsyncMock(return_value=held)
    neighbors = WorkloadNeighbors(SimpleNamespace(held_on=held_on), DB)
    for _ in range(2):
        assert await neighbors.on(NODE, is_tied=False) == held[:1]
        assert await neighbors.on(NODE, is_tied=True) == held[:2]
    assert held_on.await_count == 2
