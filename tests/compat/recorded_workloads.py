"""The recorded ``keepAvailable`` drains, one workload at a time."""

import asyncio

import pytest

from cluster.resources import CONFIG_MAPS
from rules.text.times import parse_time
from tests.compat import LAST_RELEASE
from tests.compat.recorded_cluster import CALLER, RecordedCluster, Snapshot, pod_of

FORMAT_8 = Snapshot("773fa55d/workloads.jsonl", "crd-1-30-4", parse_time("2026-12-29T01:31:26Z"))
FORMAT_9 = Snapshot("9c0103e5/workloads.jsonl", "crd-1-30-2", parse_time("2026-12-29T15:48:03Z"))
FORMAT_10 = Snapshot("29065d37/workloads.jsonl", "crd-1-30-2", parse_time("2026-12-31T11:28:29Z"))
FORMAT_11 = Snapshot.load("6dac9bea/workloads.jsonl")
FORMAT_12 = Snapshot.load("cb082fc9/workloads.jsonl")
FORMAT_13 = Snapshot.load("18b351e7/workloads.jsonl")
OF_LAST_RELEASE = Snapshot.load(f"{LAST_RELEASE}/workloads.jsonl")
RETRY_SECONDS = 5
since_format_8 = pytest.mark.parametrize(
    "snapshot",
    [
        FORMAT_8,
        FORMAT_9,
        FORMAT_10,
        FORMAT_11,
        FORMAT_12,
        FORMAT_13,
        OF_LAST_RELEASE,
    ],
    ids=lambda each: each.release,
)


class Drain(RecordedCluster):
    """The simulated cluster with one recorded workload."""

    def __init__(self, snapshot, workload):
        owners = ("", "spare", workload)  # replacements run on the node "spare"
        documents = [
            each for each in snapshot.documents() if pod_of(each).partition("-")[0] in owners
        ]
        holds = [each for each in documents if each["kind"] == "EvictionHold"]
        self.uids = {pod_of(each): each["spec"]["pod"]["uid"] for each in holds}
        self.recorded = {pod_of(each): each["status"] for each in holds}
        self.pods = [pod for pod, status in self.recorded.items() if status["phase"] != "Gone"]
        super().__init__(documents, snapshot.time)
        self.world.store.stored[CONFIG_MAPS.name] = {}

    async def admits(self, pod):
        return await self.gate.admit(CALLER, pod, self.uids[pod]) == 200

    async def expect_held(self, pods, until, retry_seconds=RETRY_SECONDS):
        """Retry as kubectl does. Every call must be denied, and no limit may move."""
        while self.now < until:
            for pod in pods:
                assert not await self.admits(pod), f"{pod} was admitted at {self.now}"
                status = self.world.hold_status(self.uids[pod])
                for field in ("phase", "limitTime"):
                    assert status[field] == self.recorded[pod][field]
            await asyncio.sleep(retry_seconds)
