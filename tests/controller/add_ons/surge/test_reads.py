"""Surge waits on the watch of pods, and reads the cluster again before it removes one."""

import asyncio
from datetime import timedelta
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from usher_responder import Responder
from usher_responder.evictions import ClusterError, MissingError
from usher_responder.protocol import State, state_of, status_patch
from usher_responder.testing import FakeEvictions

from cluster.failures import Gone, NotFound, TooManyRequests, Unreachable
from cluster.resources import AUTOSCALERS, CONFIG_MAPS, DEPLOYMENTS, EVICTIONS, PODS
from cluster.responses.watch import WatchEvent
from controller.add_ons.surge.model import ReplicaOverride, Surge
from controller.add_ons.surge.responder import SdkEvictionClient
from controller.add_ons.surge.store import SurgeStore
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.model.policies import SURGE_RESPONDER
from tests.controller.add_ons.surge.reconciling import start_turn
from tests.fakes.surge_cluster import NAMESPACE, STATE_CONFIG_MAP, Leader, World

OLD, NEW = "web-rs-1", "web-rs-2"
READY = [{"type": "Ready", "status": "True"}]
HPA = Key(NAMESPACE, "web")


class CountingWorld(World):
    requests = 0

    async def _answer(self):
        self.requests += 1
        await super()._answer()

    def set_ready(self, name, *, is_ready):
        status = {"status": {"conditions": READY if is_ready else []}}
        key = Key(NAMESPACE, name)
        return self._store(PODS, key, self.stored[PODS, key] | status)


@pytest.fixture
def world():
    return CountingWorld(web=1)


async def starting_replacement(world):
    """Return a leader whose watch has reported the new pod, which is not ready."""
    world.is_ready = False
    leader = Leader(world, timedelta(hours=1))
    leader.is_watching = False
    await start_turn(leader)
    world.tick()
    leader.reconciler.on_pod_event(world.pods("web")[1])
    await leader.work()
    assert world.replicas("web") == 2
    return leader


async def pass_time(leader, seconds):
    """Return the requests of the resyncs in that time."""
    before = leader.world.requests
    for _ in range(seconds // 10):
        leader.world.now += timedelta(seconds=10)
        await leader.work()
    return leader.world.requests - before


async def test_waiting_for_a_replacement_makes_no_request(world):
    leader = await starting_replacement(world)
    assert await pass_time(leader, 280) == 0
    assert leader.told[OLD] == [f"waiting for {NEW} to become ready"]


async def test_replacement_ends_within_five_minutes_if_the_watch_is_silent(world):
    leader = await starting_replacement(world)
    world.set_ready(NEW, is_ready=True)
    await pass_time(leader, 300)
    assert world.replicas("web") == 1


@pytest.mark.parametrize("is_still_ready", [True, False])
async def test_surge_rereads_the_replacements_readiness_before_it_scales_down(
    world, is_still_ready
):
    leader = await starting_replacement(world)
    leader.reconciler.on_pod_event(world.set_ready(NEW, is_ready=True))
    world.set_ready(NEW, is_ready=is_still_ready)
    await leader.work()
    assert world.replicas("web") == (1 if is_still_ready else 2)


@pytest.mark.parametrize("news", ["event", "delay"])
async def test_surge_rereads_before_scaling_down_after_a_pod_event_or_a_slow_write(world, news):
    leader = await starting_replacement(world)
    leader.reconciler.on_pod_event(world.set_ready(NEW, is_ready=True))
    save, reads = leader.reconciler._store.save, []

    async def slow_save(*arguments):
        await save(*arguments)
        if news == "event" and not reads:
            leader.reconciler.on_pod_event(world.set_ready(NEW, is_ready=True))
        elif news == "delay":
            world.now += timedelta(seconds=3)
        reads.append(world.requests)

    leader.reconciler._store.save = slow_save
    await leader.work()
    scaling = 2  # the world reads the object that it writes
    assert (world.replicas("web"), world.requests - reads[0] > scaling) == (1, True)


async def test_surge_does_not_scale_down_on_a_retry_while_pdbs_cannot_be_read(world):
    leader = await starting_replacement(world)
    leader.reconciler.on_pod_event(world.set_ready(NEW, is_ready=True))
    leader.reconciler._protection.read_margins = AsyncMock(
        side_effect=Unreachable("connection refused")
    )
    await leader.work()
    await leader.work()
    assert world.replicas("web") == 2


async def test_surge_keeps_waiting_while_its_pod_is_not_yet_in_the_cache():
    world = CountingWorld(web=1)
    leader = await starting_replacement(world)
    world._make_pod("web")
    pod = "web-rs-3"
    replace = leader.reconciler.replace(Key(NAMESPACE, pod), pod, world.now, leader._tell(pod))
    turn = asyncio.create_task(replace)
    await leader.work()
    await asyncio.sleep(0)
    assert not turn.done()
    turn.cancel()


async def test_rejected_pod_is_noticed_although_no_pod_event_comes(world):
    leader = Leader(world)
    leader.is_watching = False
    turn = await start_turn(leader)
    condition = {"type": "ReplicaFailure", "status": "True", "message": "exceeded quota"}
    world.stored[DEPLOYMENTS, Key(NAMESPACE, "web")]["status"] = {"conditions": [condition]}
    await pass_time(leader, 10)
    assert "exceeded quota" in leader.told[OLD][-1]
    turn.cancel()


async def test_surge_polls_once_per_resync_and_raises_a_reverted_hpa_minimum_again(world):
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "maxReplicas": 5}
    original = {"metadata": {}, "spec": spec | {"minReplicas": 1}}
    world._store(AUTOSCALERS, HPA, original)
    leader = await starting_replacement(world)
    assert await pass_time(leader, 100) == 10
    world._store(AUTOSCALERS, HPA, original)
    await pass_time(leader, 10)
    assert world.stored[AUTOSCALERS, HPA]["spec"]["minReplicas"] == 2


async def test_surges_that_wait_for_the_config_map_share_one_write():
    store, surge = SurgeStore(world := World(), STATE_CONFIG_MAP), Surge(ReplicaOverride(1, 1, 2))
    names = [f"web{number}" for number in range(10)]
    await asyncio.gather(*(store.save(name, Key(NAMESPACE, name), surge) for name in names))
    assert (world.writes, sorted(world.stored[CONFIG_MAPS, STATE_CONFIG_MAP]["data"])) == (2, names)


async def test_responders_watch_is_resumed_from_its_last_version_until_that_expires():
    class Watched(World):
        versions = ()

        async def watch(self, _resource, version, **_):
            self.versions += (version,)
            if len(self.versions) == 3:
                raise Gone("too old")
            yield WatchEvent("BOOKMARK", {"metadata": {"resourceVersion": f"{version}1"}})

    world = Watched()
    async with SdkEvictionClient(world, lambda: None, failures=Metrics().reading_failures).follow(
        SURGE_RESPONDER
    ) as (_, events):
        assert [each async for each in events] == []
    assert world.versions == ("", "1", "11")


async def test_responders_watch_is_resumed_after_a_429_and_is_open_only_while_it_runs():
    class Busy(World):
        versions = ()

        async def watch(self, _resource, version, opened, **_):
            assert not client.is_watch_open
            self.versions += (version,)
            if len(self.versions) == 2:
                raise TooManyRequests("too many requests")
            opened()
            assert client.is_watch_open
            yield WatchEvent("BOOKMARK", {"metadata": {"resourceVersion": f"{version}1"}})

    client = SdkEvictionClient(world := Busy(), lambda: None, failures=Metrics().reading_failures)
    async with client.follow(SURGE_RESPONDER) as (_, events):
        assert [each async for each in events] == []
    assert world.versions == ("", "1", "1", "11")


async def test_responder_keeps_only_its_own_part_of_active_evictions(world):
    fake, surge = FakeEvictions(), Responder(SURGE_RESPONDER, print)
    active, ended, odd = (fake.add(surge, pod=name) for name in ("active", "ended", "odd"))
    fake.withdraw(ended)
    odd.document["spec"] = {"target": {}}
    active.document["metadata"]["annotations"] = {"large": "x" * 250_000}
    for each in (active, ended, odd):
        metadata = each.document["metadata"]
        world.stored[EVICTIONS, Key(metadata["namespace"], metadata["name"])] = each.document
    client = SdkEvictionClient(world, lambda: None, failures=Metrics().reading_failures)
    async with client.follow(SURGE_RESPONDER, read=lambda each: each["metadata"]["name"]) as found:
        assert found.evictions == ["pod-1-active", "pod-2-ended", "pod-3-odd"]
    (kept,) = client._watched.values()
    assert state_of(kept, SURGE_RESPONDER) is State.ACTIVE
    assert status_patch(kept, {}) == status_patch(active.document, {})
    assert len(str(kept)) < 1000


@pytest.mark.parametrize(
    ("message", "is_missing"), [('evictions "a" not found', True), ("404 page not found", False)]
)
async def test_unserved_resource_is_no_deleted_eviction(message, is_missing):
    async def get(*_):
        raise NotFound(message)

    with pytest.raises(ClusterError) as raised:
        await SdkEvictionClient(
            SimpleNamespace(get=get), lambda: None, failures=Metrics().reading_failures
        ).get("shop", "a")
    assert isinstance(raised.value, MissingError) is is_missing
