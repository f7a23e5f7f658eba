"""``usher drain`` gets its slots from the leader, unless that does not answer."""

from datetime import timedelta
from types import SimpleNamespace

import pytest

from cli.connection.leadership import Leadership
from cli.drain.slot_queue import ANSWER_TIME, SlotQueue
from cli.drain.spec import DrainSpec
from cluster.leases.controller_lease import Pause
from drain.objects.key import Key
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import (
    BLOCKER_ANNOTATION,
    OFFER_ANNOTATION,
    is_queued,
    wants_eviction,
)
from tests.builders.drain_slots import budgets, pod
from tests.fakes.api_store import START
from tests.fakes.gate_cluster import merged
from tests.fakes.lists import fake_list

LEADER = Leadership(Key("usher-system", "usher-controller"), "usher-0")
PODS = [pod("a"), pod("b")]


class Drain:
    """A queue for two pods under a PDB that allows one, and the API server that it writes to."""

    def __init__(self, **options):
        self.now, self.stored, self.writes = START, {}, 0
        self.time, self.list = SimpleNamespace(now=lambda: self.now), fake_list(budgets)
        self.spec = DrainSpec(("",), frozenset("ab"), **options)
        self.queue = SlotQueue(self, self, self.spec, "test")

    async def apply(self, _resource, key, document, **_):
        self.stored[key] = document

    async def merge(self, _resource, key, patch):
        self.writes += 1
        self.stored[key]["metadata"] = merged(self.stored[key]["metadata"], patch["metadata"])

    def cache_own_write(self, _):
        pass

    def pods(self):
        return {each.key: each for each in PODS}

    def requests(self):
        return {key: decode_model(EvictionRequest, each) for key, each in self.stored.items()}

    def annotations(self, one):
        return self.stored[self.spec.request_key(one)]["metadata"]["annotations"]

    async def step(self, wait=timedelta(), leadership=LEADER):
        self.now += wait
        ready, blockers = await self.queue.plan(PODS, leadership)
        for each in ready:
            await self.queue.request(each)
        return blockers

    def active(self):
        return sum(map(wants_eviction, self.requests().values()))


@pytest.mark.parametrize(
    ("leadership", "active"),
    [
        (LEADER, 1),
        (None, 1),
        (LEADER._replace(leader="", stood_down="Kubernetes runs its own"), 1),
        (LEADER._replace(leader=""), 0),
        (LEADER._replace(pause=Pause("incident", None)), 0),
    ],
    ids=["old leader", "no Lease", "upstream controller", "no leader", "paused"],
)
async def test_drain_assigns_slots_itself_only_if_the_controller_does_not_answer(
    leadership, active
):
    drain = Drain()
    await drain.step(leadership=leadership)
    await drain.step(leadership=leadership)
    assert all(map(is_queued, drain.requests().values()))
    await drain.step(ANSWER_TIME, leadership)
    assert drain.active() == active


async def test_drain_warns_once_when_it_starts_to_assign_slots_itself(capsys):
    drain = Drain()
    await drain.step()
    await drain.step()
    assert not capsys.readouterr().err
    await drain.step(ANSWER_TIME)
    await drain.step(ANSWER_TIME)
    assert capsys.readouterr().err.count("Run no other drain until it ends") == 1


async def test_drain_renews_its_queued_requests_and_claims_offered_slots():
    drain = Drain()
    await drain.step()
    for each in PODS:
        drain.annotations(each)[BLOCKER_ANNOTATION] = "no room"
    assert await drain.step(ANSWER_TIME) == {"a": "no room", "b": "no room"}
    assert drain.writes == 0
    await drain.step(ANSWER_TIME)
    assert (drain.writes, drain.active()) == (2, 0)
    drain.annotations(PODS[0])[OFFER_ANNOTATION] = "now"
    await drain.step()
    assert [BLOCKER_ANNOTATION in drain.annotations(each) for each in PODS] == [False, True]


async def test_then_evict_requests_all_pods_after_the_deadline_without_waiting_for_slots():
    drain = Drain(deadline=START + timedelta(seconds=5), then_evict=True)
    await drain.step()
    await drain.step(timedelta(seconds=5))
    assert drain.active() == 2
