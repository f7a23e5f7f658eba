"""The real gate and controller in virtual time: what happens to a record between calls."""

import asyncio
import random
from contextlib import nullcontext
from dataclasses import replace
from datetime import timedelta

import pytest

from cluster.failures import Forbidden
from cluster.leases.leader_election import ElectionTimings
from controller.add_ons.wait_responder import http_probe
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.controller_failure import controller_failure
from rules.model.policies import WAIT_RESPONDER
from rules.rule_parts.installation import WITHOUT_CHART
from tests.builders.served_objects import target_of
from tests.controller.add_ons.cluster_autoscaler.simulated import (
    JOB,
    RUNNER,
    in_virtual_time,
    usher,
)
from tests.controller.program import states
from tests.fakes.hold_cluster import HoldWorld, NodeLink
from tests.fakes.stateful_set_cluster import GATE, LEASE

PROBE = JOB | {"until": {"httpGet": {"port": 80}}}
PROBING = replace(WITHOUT_CHART, probes=True)


@pytest.fixture
def world():
    return HoldWorld(random.Random(1))


@pytest.fixture
def problems(monkeypatch):
    """By pod name, why its probe fails. The probes of all other pods pass."""
    found = {}

    async def ask(_session, name):
        return found.get(name, "")

    monkeypatch.setattr(http_probe, "probe_session", nullcontext)
    monkeypatch.setattr(http_probe, "probe_url", lambda pod, _: pod["metadata"]["name"])
    monkeypatch.setattr(http_probe, "ask", ask)
    return found


@pytest.mark.parametrize("period", [30, 90, 1200])
@in_virtual_time
async def test_pod_whose_probe_passes_is_admitted_at_the_second_call(world, problems, period):
    world.add_pod("db", [PROBE])
    async with usher(world, installation=PROBING) as gate:
        assert await gate.admit("descheduler", "db", "") == 429
        await asyncio.sleep(period)
        assert await gate.admit("descheduler", "db", "") == 200


@pytest.mark.parametrize("is_paused", [True, False])
@in_virtual_time
async def test_pausing_usher_resets_the_clock_of_an_http_probe(world, problems, is_paused):
    uid = world.add_pod("db", [PROBE])
    problems["db"] = "it answered 503"
    async with usher(world, LEASE, terms=ElectionTimings(60, 40, 10), installation=PROBING) as gate:
        assert await gate.admit("jane", "db", "") == 429
        await asyncio.sleep(30)
        if is_paused:
            world.pause("incident")
        await asyncio.sleep(120)
        assert ("limitTime" not in world.hold_status(uid)) is is_paused


@in_virtual_time
async def test_controller_that_may_not_list_policies_leaves_the_gates_hold(world, monkeypatch):
    answer_list = NodeLink.answer_list

    async def refuse_policies(link, query):
        if link.process != GATE and query.resource.name.endswith("policies"):
            raise Forbidden("forbidden", f"list {query.resource.name}")
        return await answer_list(link, query)

    monkeypatch.setattr(NodeLink, "answer_list", refuse_policies)
    uid = world.add_pod("db", [JOB])
    async with usher(world) as gate:
        assert await gate.admit("jane", "db", "") == 429
        recorded = world.hold_status(uid)
        await asyncio.sleep(120)
        assert world.hold_status(uid) == recorded


@pytest.mark.parametrize("is_requested", [True, False])
@in_virtual_time
async def test_explicit_request_needs_no_retries_even_beside_that_of_the_gate(world, is_requested):
    uid = world.add_pod("db", [RUNNER])
    async with usher(world, LEASE, installation=WITHOUT_CHART):
        with world.change() as store:
            store.note_call(store.pods["db"])
            if is_requested:
                store.create_request(target_of(store.pods["db"]), "ops.acme.io/drain", "Eviction")
        for _ in range(30):
            await asyncio.sleep(10)
            assert world.hold_status(uid).get("requested", False) is is_requested


@in_virtual_time
async def test_stale_cached_node_from_before_the_cordon_does_not_abandon_the_hold(world):
    """The review of the first pod's record puts the schedulable node into the cache."""
    world.add_pod("first", [JOB])
    uid = world.add_pod("second", [JOB])
    with world.change() as store:
        store.pods["second"]["spec"]["nodeName"] = "first"
    async with usher(world) as gate:
        assert await gate.admit("descheduler", "first", "") == 429
        await asyncio.sleep(1.5)
        world.cordon("first")
        assert await gate.admit("jane", "second", "") == 429
        await asyncio.sleep(20)
        status = world.hold_status(uid)
        assert (status["phase"], status["cordoned"]) == ("Waiting", True)
        world.cordon("first", is_cordoned=False)
        await asyncio.sleep(20)
        assert world.hold_status(uid)["phase"] == "Abandoned"


@in_virtual_time
async def test_wait_responder_tells_the_requester_that_it_waits_for_a_clock_that_was_set_back(
    world,
):
    rejected = []
    world.refused = lambda _, violations: rejected.append(violations)
    world.add_pod("db", [RUNNER])
    async with usher(world, LEASE, installation=WITHOUT_CHART):
        with world.change() as store:
            store.create_request(target_of(store.pods["db"]), "ops.acme.io/drain", "Eviction")
        await asyncio.sleep(60)
        (eviction,) = world.store.evictions.values()
        assert states(eviction)[WAIT_RESPONDER] == "Active"
        world.jumped -= timedelta(minutes=10)
        await asyncio.sleep(60)
        world.set_busy("db", is_busy=False)
        await asyncio.sleep(60)
        assert "clock was set back" in _controller_failure(world)
        (event,) = (each for each in world.recorded if each["reason"] == "EvictionControllerError")
        assert "clock was set back" in event["message"]
        await asyncio.sleep(1140)
        assert _controller_failure(world) == ""
    assert world.evictor_calls > 0
    assert rejected == []


def _controller_failure(world):
    requests = world.store.requests.values()
    return controller_failure(decode_model(EvictionRequest, each) for each in requests)
