"""The prober relies on no copy of a pod that has changed since it was read."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from cluster.caches.store import build_cache_entry
from controller.add_ons.wait_responder.prober import Prober, _ProbedPod
from controller.eviction.caches import InformerCaches, read_pod
from controller.workloads.turns import WorkloadTurn
from drain.objects.key import Key
from rules.model.hold_record import LAPSE_TIME, EvictionHold
from rules.rule_parts.mutation import ApiMode
from tests.builders import served_objects
from tests.builders.served_objects import NAMESPACE
from tests.fakes.api_store import START
from tests.fakes.lists import fake_list


@pytest.mark.parametrize("changes_during_read", [False, True])
async def test_prober_discards_a_pod_read_if_the_pod_changed_during_the_read(changes_during_read):
    pod, document = _ProbedPod(Key("shop", "db-0"), "uid", ("shop", "db")), {"metadata": {}}

    async def get(*_):
        await asyncio.sleep(0)
        if changes_during_read:
            prober.pod_changed(pod.uid)
        return document

    cluster = SimpleNamespace(get=get, time=SimpleNamespace(now=lambda: START))
    prober = Prober(SimpleNamespace(cluster=cluster), None)
    prober._pods[pod.uid], prober._turns[pod.workload] = pod, WorkloadTurn("db")
    await prober._probe(None, pod)
    assert pod.document is (None if changes_during_read else document)


async def test_turn_does_not_pass_on_if_the_pod_watch_has_missed_that_it_was_used():
    workload, clock = Key(NAMESPACE, "StatefulSet/db"), SimpleNamespace(now=lambda: START)
    first, second = (replica(f"db-{number}", number) for number in range(2))

    view = InformerCaches()
    for document in (first, second):
        view.pods.put(build_cache_entry(document, read_pod(document)))
    cluster = SimpleNamespace(list=fake_list(lambda _: [second]), time=clock)
    waits = SimpleNamespace(
        has_disruption_started=lambda *_: False, hold_of=lambda *_: EvictionHold()
    )
    prober = Prober(SimpleNamespace(cluster=cluster, view=view, mode=ApiMode.AUTO), waits)
    prober._needed_probes, prober._ask = AsyncMock(return_value=("/",)), AsyncMock(return_value="")
    prober._pods = {each.uid: _ProbedPod(each.key, each.uid, workload, first) for each in view.pods}
    evicted, staying = prober._pods.values()
    prober._observe_workloads()
    turn, earlier = prober._turns[workload], START - 2 * LAPSE_TIME
    turn.note_yes("db-0", evicted.uid, earlier, earlier)
    turn.take("db-0", evicted.uid, earlier)
    assert turn.blocker(staying.uid, START) == ""
    assert (await prober._probe(None, staying)).problem == "pod db-0 of StatefulSet/db goes first"


def replica(name, number):
    document = served_objects.pod(name, number, conditions=[{"type": "Ready", "status": "True"}])
    owner = {"kind": "StatefulSet", "name": "db", "controller": True}
    document["metadata"]["ownerReferences"] = [owner]
    return document
