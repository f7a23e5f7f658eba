"""The prober keeps no copy of a pod that has changed since it was read."""

import asyncio
from types import SimpleNamespace

import pytest

from cluster.key import Key
from controller.wait._prober import Prober, _ProbedPod
from controller.wait._turns import WorkloadTurn
from tests.controller.store import START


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
