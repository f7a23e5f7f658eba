"""The limit of the wait for volumes, and attachments without a PersistentVolume."""

from datetime import timedelta
from types import SimpleNamespace

import pytest

from cli.drain.planning import DrainState, RemainingPod
from cli.drain.volumes import DETACH_TIMEOUT, DetachWait
from cluster.failures import Unreachable
from cluster.resources import PODS
from drain.objects.key import Key
from tests.fakes.api_store import START
from tests.fakes.lists import FakeLists, Listed

EMPTY = DrainState((), (), (), 1)
STEP = timedelta(seconds=5)


class Server(FakeLists):
    """A node with one attachment, and a drain's wait for it."""

    def __init__(self, source, pods=(), **metadata):
        self.now, self.failure, self.lines, self.pods = START, None, [], list(pods)
        self.time = SimpleNamespace(now=lambda: self.now)
        spec = {"nodeName": "old", "source": source}
        self.attachments = [{"metadata": {"name": "csi-1", **metadata}, "spec": spec}]
        self.wait = DetachWait(self, ["old"], self.lines.append)

    async def answer_list(self, query):
        if self.failure:
            raise self.failure
        return Listed(self.pods if query.resource == PODS else self.attachments)

    async def is_drained_after(self, span, state=EMPTY):
        self.now += span
        await self.wait.check(state)
        return not self.wait.unconfirmed


@pytest.mark.parametrize(
    ("failure", "awaited"),
    [(None, "volumes to detach: disk"), (Unreachable("no answer"), "the state of its volumes")],
)
async def test_wait_for_volumes_ends_with_a_warning_after_two_minutes(failure, awaited):
    server = Server({"persistentVolumeName": "disk"})
    server.failure = failure
    assert not await server.is_drained_after(STEP)
    assert not await server.is_drained_after(DETACH_TIMEOUT - STEP)
    assert await server.is_drained_after(STEP)
    waiting, warning = server.lines
    assert waiting.startswith(f"node/old: waiting for {awaited}")
    assert warning.startswith(f"Warning: node/old: gave up after waiting 2m for {awaited}")
    assert not server.wait.is_waiting


async def test_wait_for_volumes_starts_only_when_the_node_is_empty():
    server = Server({"persistentVolumeName": "disk"})
    occupied = EMPTY._replace(left=(RemainingPod(Key("db", "db-0"), "uid", "old", "refused"),))
    for _ in range(2):
        assert not await server.is_drained_after(DETACH_TIMEOUT, occupied)
    assert (server.lines, server.wait.is_waiting) == ([], False)
    assert not await server.is_drained_after(STEP)


@pytest.mark.parametrize(
    ("phase", "metadata", "is_drained"),
    [
        ("Running", {}, True),
        ("Running", {"deletionTimestamp": "2026-01-01T00:00:00Z"}, False),
        ("Succeeded", {}, False),
    ],
)
async def test_inline_volume_is_awaited_unless_a_remaining_pod_may_use_it(
    phase, metadata, is_drained
):
    pod = {"spec": {"volumes": [{"gcePersistentDisk": {}}]}, "status": {"phase": phase}}
    server = Server({"inlineVolumeSpec": {}}, [pod], **metadata)
    assert await server.is_drained_after(STEP) == is_drained
