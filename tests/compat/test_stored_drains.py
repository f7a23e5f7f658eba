"""Today's gate and controller take over the drains of 760a0b45 and later (formats 6 to 16).

Each release's webhook and controller wrote holds.jsonl on a real API server, with
``annotateHeldNodes`` on. The file also has the pods, nodes, policies and requests. Each pod has a
node of its own, and is named after what happened to it:

- ``waiting``, ``young``, ``probed``: a drain is held by a label, by ``minAge`` and by a probe.
- ``met``: two policies held the pod, and the condition of one has just been met.
- ``not-ready``: the node of a held pod has just stopped reporting.
- ``requested``: an EvictionRequest is held.
- ``responding``: a drain waits for a responder.
- ``released``, ``passed``, ``overridden``, ``expired``: the gate admitted a call, which a PDB then
  refused. The label was removed, the probe passed, the record was annotated, or the limit came.
- ``abandoned``: the node was uncordoned during the hold.
- ``gone``: the pod was evicted after its hold.
- ``scaled-down``: a label holds cluster-autoscaler's call, which pauses nothing.
- ``paused``, ``paused-young``: the scale-down is paused, and the autoscaler has dropped its taints.
"""

import asyncio
import json
import re
from contextlib import asynccontextmanager, nullcontext
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from controller.add_ons.wait_responder import http_probe
from rules.model.decode import decode_model
from rules.model.hold_record import EvictionHold, Phase
from rules.rule_parts.installation import WITHOUT_CHART
from rules.text.times import format_time, parse_time
from tests.compat import LAST_RELEASE
from tests.compat.recorded_cluster import CALLER, RecordedCluster, Snapshot, pod_of
from tests.compat.recorded_objects import assert_nothing_lost
from tests.controller.add_ons.cluster_autoscaler import simulated
from tests.controller.add_ons.cluster_autoscaler.pool import PAUSED
from tests.controller.add_ons.cluster_autoscaler.simulated import (
    MARKS,
    in_virtual_time,
    marks,
    usher,
)
from tests.fakes.stateful_set_cluster import Replica

PHASES = {
    "waiting": Phase.WAITING,
    "young": Phase.WAITING,
    "probed": Phase.WAITING,
    "met": Phase.WAITING,
    "not-ready": Phase.WAITING,
    "requested": Phase.WAITING,
    "responding": Phase.RESPONDING,
    "released": Phase.RELEASED,
    "passed": Phase.RELEASED,
    "overridden": Phase.RELEASED,
    "expired": Phase.RELEASED,
    "abandoned": Phase.ABANDONED,
    "gone": Phase.GONE,
    "scaled-down": Phase.WAITING,
    "paused": Phase.WAITING,
    "paused-young": Phase.WAITING,
}


SNAPSHOTS = (
    Snapshot("760a0b45/holds.jsonl", "crd-1-30-2", parse_time("2026-12-26T23:19:29Z")),
    Snapshot("a20ca2d8/holds.jsonl", "crd-1-30-3", parse_time("2026-12-28T04:10:02Z")),
    Snapshot("773fa55d/holds.jsonl", "crd-1-30-3", parse_time("2026-12-29T01:31:06Z")),
    Snapshot("9c0103e5/holds.jsonl", "crd-1-30-1", parse_time("2026-12-29T15:47:31Z")),
    Snapshot("29065d37/holds.jsonl", "crd-1-30-1", parse_time("2026-12-31T11:28:16Z")),
    Snapshot.load("6dac9bea/holds.jsonl"),
    Snapshot.load("cb082fc9/holds.jsonl"),
    Snapshot.load("18b351e7/holds.jsonl"),
    Snapshot.load(f"{LAST_RELEASE}/holds.jsonl"),
)
pytestmark = pytest.mark.parametrize("snapshot", SNAPSHOTS, ids=lambda each: each.release)


def hold_document(snapshot, pod):
    (document,) = (
        e for e in snapshot.documents() if (e["kind"], pod_of(e)) == ("EvictionHold", pod)
    )
    return document


class Takeover(RecordedCluster):
    """The simulated cluster with one recorded pod."""

    def __init__(self, snapshot, pod):
        documents = [each for each in snapshot.documents() if pod_of(each) in ("", pod)]
        super().__init__(documents, snapshot.time)
        self.pod = pod
        hold = hold_document(snapshot, pod)
        self.uid, self.node = hold["spec"]["pod"]["uid"], hold["spec"]["node"]
        self.recorded = hold["status"]

    @property
    def status(self):
        return json.loads(json.dumps(self.world.hold_status(self.uid)))  # tuples become lists

    async def call(self):
        """Return the gate's denial, or "" if it admits the call."""
        return (await self.gate.answer(CALLER, self.pod, self.uid)).get("message", "")


@asynccontextmanager
async def taken_over(snapshot, pod, probe_problem="it answered 503"):
    async def ask(_session, _url):
        return probe_problem

    takeover = Takeover(snapshot, pod)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(http_probe, "probe_session", nullcontext)
        patch.setattr(http_probe, "ask", ask)
        # The pod recorded with 773fa55d and later has a loopback address.
        patch.setattr(http_probe, "_pod_address", lambda _: "pod")
        patch.setattr(simulated, "Replica", partial(Replica, probes=True))
        async with usher(
            takeover.world, installation=replace(WITHOUT_CHART, probes=True)
        ) as takeover.gate:
            yield takeover


@pytest.mark.parametrize("pod", PHASES)
def test_hold_decodes_in_full(snapshot, pod):
    document = hold_document(snapshot, pod)
    hold = decode_model(EvictionHold, document)
    assert_nothing_lost(document, hold)
    assert hold.status.phase == PHASES[pod]


@pytest.mark.parametrize("pod", ["waiting", "young", "probed", "scaled-down", "requested"])
@in_virtual_time
async def test_held_pod_keeps_its_clocks_and_time_limit_after_an_upgrade(snapshot, pod):
    async with taken_over(snapshot, pod) as drain:
        for _ in range(3):
            await asyncio.sleep(90)
            assert "holds the pod" in await drain.call()
        for field in ("phase", "clocks", "limitTime"):
            assert drain.status[field] == drain.recorded[field]
        assert marks(drain.world, drain.node)[0] == {}


@in_virtual_time
async def test_abandoned_drain_that_resumes_after_an_upgrade_keeps_its_time_limit(snapshot):
    async with taken_over(snapshot, "abandoned") as drain:
        await asyncio.sleep(1800)
        assert drain.status == drain.recorded
        assert f"waiting until {drain.recorded['limitTime']} at most" in await drain.call()


@pytest.mark.slow
@in_virtual_time
async def test_pod_with_a_failing_http_probe_is_admitted_at_its_stored_time_limit_after_an_upgrade(
    snapshot,
):
    async with taken_over(snapshot, "probed") as drain:
        limit = parse_time(drain.recorded["limitTime"])
        for seconds in range(-1510, 0, 300):
            await drain.sleep_until(limit + timedelta(seconds=seconds))
            assert f"waiting until {format_time(limit)} at most" in await drain.call()
        await drain.sleep_until(limit + timedelta(seconds=2))
        assert await drain.call() == ""


@pytest.mark.parametrize("pod", ["probed", "released", "passed", "overridden", "expired"])
@in_virtual_time
async def test_pod_that_nothing_holds_any_more_is_admitted_after_an_upgrade(snapshot, pod):
    async with taken_over(snapshot, pod, probe_problem="") as drain:
        await asyncio.sleep(20)  # a new leader's first probe waits for 15 seconds
        assert await drain.call() == ""


@in_virtual_time
async def test_met_condition_resets_only_its_own_clock_after_an_upgrade(snapshot):
    async with taken_over(snapshot, "met") as drain:
        await asyncio.sleep(90)
        unmet = [each for each in drain.recorded["clocks"]["policies"] if "metTime" not in each]
        assert drain.status["clocks"]["policies"] == unmet


@in_virtual_time
async def test_node_that_is_not_ready_releases_its_pod_five_minutes_after_the_recorded_time(
    snapshot,
):
    async with taken_over(snapshot, "not-ready") as drain:
        since = parse_time(drain.recorded["nodeNotReadyTime"])
        await drain.sleep_until(since + timedelta(seconds=290))
        assert "holds the pod" in await drain.call()
        await drain.sleep_until(since + timedelta(seconds=302))
        assert await drain.call() == ""


@in_virtual_time
async def test_active_responder_keeps_its_turn_after_an_upgrade(snapshot):
    async with taken_over(snapshot, "responding") as drain:
        await asyncio.sleep(60)
        assert "db.acme.io/failover" in await drain.call()
        assert drain.status["phase"] == Phase.RESPONDING
        assert list(drain.world.store.evictions) == ["pod-1-responding"]


@in_virtual_time
async def test_stored_hold_of_a_deleted_pod_is_removed_once_eviction_calls_have_stopped(snapshot):
    async with taken_over(snapshot, "gone") as drain:
        assert drain.status == drain.recorded
        await asyncio.sleep(600)
        assert drain.status == {}


@pytest.mark.parametrize("pod", ["paused", "paused-young"])
@pytest.mark.slow
@in_virtual_time
async def test_scale_down_pause_lasts_until_its_recorded_end_and_is_cleaned_up(snapshot, pod):
    async with taken_over(snapshot, pod) as drain:
        end = parse_time(re.findall(r"\d{4}-\S+Z", drain.recorded["reason"])[-1])
        changes = []
        drain.world.changed = lambda resource, *_: changes.append(resource)
        await drain.sleep_until(end - timedelta(seconds=5))
        assert marks(drain.world, drain.node) == (MARKS, [PAUSED])
        assert "nodes" not in changes
        for field in ("phase", "clocks", "limitTime", "deferred", "reason"):
            assert drain.status[field] == drain.recorded[field]

        await drain.sleep_until(end + timedelta(seconds=30))
        assert drain.world.annotations(drain.node) == {}
        await asyncio.sleep(150)  # the taint may wait two minutes for the autoscaler's own
        assert marks(drain.world, drain.node) == ({}, [])
        assert await drain.call() == ""
