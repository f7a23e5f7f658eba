"""Neither other pods' lookups nor a slow API server keep a pod that may go."""

import asyncio
import random
from datetime import timedelta

import pytest

from cluster.drain.hold.store import HOLDS
from cluster.resources import DISRUPTION_BUDGETS, EVICTIONS, NODES, POLICIES
from rules.model.api import EVICTOR
from rules.text.times import format_time, parse_time
from tests.fakes.gate_cluster import FAILOVER, under_way
from tests.fakes.slow_gate_cluster import SlowWorld, run
from webhook.gate.lookup_queue import MAX_ACTIVE

RETRY_SECONDS = 5
HELD = "ResponderPolicy jobs holds the pod"
SLOW_API_SERVERS = pytest.mark.parametrize(("latency", "timeout"), [(0.6, 10), (1.0, 15)])


def add_pdb(world, app):
    spec = {"selector": {"matchLabels": {"app": app}}}
    world.put(DISRUPTION_BUDGETS, {"metadata": {"name": app, "namespace": "default"}, "spec": spec})


async def evict_after(replica, pod, seconds):
    await asyncio.sleep(seconds)
    return await replica.evict(pod)


def drain_beside_held_nodes(world, nodes, plain_start, seconds):
    """Retry one held pod on each node, and evict four unprotected pods in each second."""
    world.add_policy(atMost="4h")
    for number in range(nodes):
        world.add_pod(f"job-{number}", f"node-{number}", "job")
    for number in range(4 * seconds):
        world.add_pod(f"web-{number}", f"other-{number}", "web")
    chance, held_answers = random.Random(1), []

    async def retry(replica, pod):
        await asyncio.sleep(chance.uniform(0, RETRY_SECONDS))
        while True:
            held_answers.append(await replica.evict(pod))
            await asyncio.sleep(RETRY_SECONDS)

    async def scene(replica):
        drains = [asyncio.create_task(retry(replica, f"job-{n}")) for n in range(nodes)]
        answers = await asyncio.gather(
            *(evict_after(replica, f"web-{n}", plain_start + n / 4) for n in range(4 * seconds))
        )
        for drain in drains:
            drain.cancel()
        return answers

    return run(world, scene), held_answers


@pytest.mark.slow
def test_thousand_held_nodes_delay_no_unprotected_pod():
    plain, held = drain_beside_held_nodes(SlowWorld(0.04), 1000, plain_start=0, seconds=20)
    assert set(plain) == {""}
    assert len(held) > 3000
    assert all(HELD in answer for answer in held)


@pytest.mark.slow
def test_retries_that_overload_the_gate_delay_no_unprotected_pod():
    plain, held = drain_beside_held_nodes(SlowWorld(0.5), 250, plain_start=60, seconds=10)
    assert set(plain) == {""}
    assert any("overloaded" in answer for answer in held[-250:])
    assert all(held)


def test_slow_pod_list_of_one_pdb_delays_no_pod_of_another():
    world = SlowWorld(0.04)
    world.pod_list_latency["app=big"] = 60
    for app in ("big", "small"):
        add_pdb(world, app)
        world.add_pod(app, "node", app)

    async def scene(replica):
        big = [evict_after(replica, "big", seconds) for seconds in (0, 0.1, 0.1)]
        return await asyncio.gather(*big, evict_after(replica, "small", 0.1))

    *big, small = run(world, scene)
    assert all("too busy" in answer for answer in big)
    assert small == ""


def test_call_that_waits_for_its_write_does_not_delay_other_lookups():
    world = SlowWorld(0.04)
    world.write_latency = 60
    world.add_policy(atMost="4h")
    world.add_pod("job", "node", "job")
    world.add_pod("web", "node", "web")

    async def scene(replica):
        held = [replica.evict("job") for _ in range(3 * MAX_ACTIVE)]
        return await asyncio.gather(*held, evict_after(replica, "web", 0.1))

    *held, plain = run(world, scene)
    assert all(HELD in answer for answer in held)
    assert plain == ""


def test_write_that_outlasts_the_calls_deadline_does_not_change_its_answer():
    """With some of these latencies, the lookups end just before the deadline."""

    def is_held_by_policy(latency, write_latency):
        world = SlowWorld(latency)
        world.write_latency = write_latency
        world.add_policy(atMost="4h")
        world.add_pod("job", "node", "job")
        return HELD in run(world, lambda replica: replica.call("job"))

    latencies = [quarters / 4 for quarters in range(1, 21)]
    with_late_write = [is_held_by_policy(each, 60) for each in latencies]
    assert with_late_write == [is_held_by_policy(each, 0) for each in latencies]
    assert set(with_late_write) == {True, False}


@pytest.mark.parametrize("timeout", [10, 30])
def test_first_call_waits_only_briefly_for_a_leader_that_does_not_answer(timeout):
    world = SlowWorld(0.01)
    world.add_policy(atMost="1h", keepAvailable=True)
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "job", "controller": True}
    metadata = {"name": "job", "labels": {"app": "job"}, "ownerReferences": [owner]}
    ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    world.put(NODES, {"metadata": {"name": "node"}, "spec": {"unschedulable": True}})
    world.put_pod(metadata=metadata, spec={"nodeName": "node"}, status=ready)

    async def scene(replica):
        began = world.time.now()
        return await replica.evict("job"), world.time.now() - began

    answer, virtual_duration = run(world, scene, timeout)
    assert HELD in answer
    assert timedelta(seconds=1.5) <= virtual_duration < timedelta(seconds=2)


async def retry_until_limit(world, replica, interval):
    """Check that each call before the stored limit is held, and return the next call's answer."""
    while True:
        assert HELD in await replica.evict("job")
        await asyncio.sleep(interval)
        (hold,) = world.holds()
        if world.time.now() >= parse_time(hold["status"]["limitTime"]):
            return await replica.evict("job")


@SLOW_API_SERVERS
@pytest.mark.parametrize("interval", [RETRY_SECONDS, 40])
@pytest.mark.parametrize("case", ["plain", "probe", "pdb", "no hold watch", "no policy watch"])
def test_first_call_after_the_limit_is_admitted(latency, timeout, interval, case):
    world = SlowWorld(latency)
    until = {"until": {"httpGet": {"port": 80}}} if case == "probe" else {}
    world.add_policy(atMost="1m", **until)
    world.add_pod("job", "node", "job")
    if case == "pdb":
        add_pdb(world, "job")
    world.forbidden = {HOLDS} if case == "no hold watch" else set()
    world.watches_policies = case != "no policy watch"
    world.closed = {POLICIES} if case == "no policy watch" else set()
    assert run(world, lambda replica: retry_until_limit(world, replica, interval), timeout) == ""


@SLOW_API_SERVERS
def test_responders_start_at_the_wait_limit_and_the_pod_goes_when_they_finish(latency, timeout):
    world = SlowWorld(latency)
    world.add_policy(atMost="1m")
    world.add_pod("job", "node", "job", FAILOVER)

    async def scene(replica):
        assert FAILOVER in await retry_until_limit(world, replica, RETRY_SECONDS)
        await asyncio.sleep(RETRY_SECONDS)
        world.grant()
        eviction = under_way(EVICTOR)
        eviction["spec"]["target"]["pod"] = {"name": "job", "uid": "uid-job"}
        world.put(EVICTIONS, eviction)
        return await evict_after(replica, "job", RETRY_SECONDS)

    assert run(world, scene, timeout) == ""


@SLOW_API_SERVERS
def test_eviction_is_admitted_after_a_passed_http_probe_despite_a_slow_api_server(latency, timeout):
    world = SlowWorld(latency)
    world.add_policy(atMost="1h", until={"httpGet": {"port": 80}})
    world.add_pod("job", "node", "job")

    async def scene(replica):
        assert HELD in await replica.evict("job")
        await asyncio.sleep(RETRY_SECONDS)
        oldest_before_renewal = world.time.now() - timedelta(seconds=4)
        world.patch_hold(status={"probePassedTime": format_time(oldest_before_renewal)})
        return await evict_after(replica, "job", 0.2)

    assert run(world, scene, timeout) == ""


@SLOW_API_SERVERS
def test_first_call_for_a_pod_on_a_reclaimed_node_is_admitted(latency, timeout):
    world = SlowWorld(latency)
    world.add_policy(atMost="1h")
    world.add_pod("job", "node", "job")
    add_pdb(world, "job")
    taints = [{"key": "node.kubernetes.io/out-of-service"}]
    world.put(NODES, {"metadata": {"name": "node"}, "spec": {"taints": taints}})
    assert run(world, lambda replica: replica.evict("job"), timeout) == ""


@pytest.mark.parametrize(("timeout", "is_admitted"), [(10, False), (15, True)])
def test_denial_says_that_the_pod_stays_past_its_limit_if_api_lookups_are_too_slow(
    timeout, is_admitted
):
    world = SlowWorld(3.0)
    world.add_pod("web", "node", "web")
    answer = run(world, lambda replica: replica.evict("web"), timeout)
    assert (answer == "") is is_admitted
    assert ("the pod stays even past its limit" in answer) is not is_admitted


def test_evictions_shed_during_an_overload_are_admitted_at_their_first_retry():
    world = SlowWorld(0.5)
    names = [f"web-{number}" for number in range(5 * MAX_ACTIVE)]
    for name in names:
        world.add_pod(name, f"node-{name}", "web")

    async def scene(replica):
        answers = await asyncio.gather(*map(replica.call, names))
        shed = [name for name, answer in zip(names, answers, strict=True) if "overloaded" in answer]
        assert len(shed) > MAX_ACTIVE
        await asyncio.sleep(RETRY_SECONDS)
        return await asyncio.gather(*map(replica.call, shed))

    assert set(run(world, scene)) == {""}
