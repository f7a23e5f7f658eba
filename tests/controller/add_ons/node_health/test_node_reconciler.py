"""The requests that the node reconciler sends despite failures, crashes and clock errors."""

import asyncio
from dataclasses import replace
from datetime import timedelta
from itertools import cycle, pairwise
from typing import Any, Final

import pytest
from hypothesis import event, given, settings
from hypothesis import strategies as st
from structlog.testing import capture_logs

from cluster.failures import (
    ClusterFailure,
    Conflict,
    Forbidden,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    Unreachable,
)
from controller.add_ons.node_health.planning.zones import (
    DEFAULTS,
    EVICTION_RATE,
    Health,
    ZoneRateLimits,
    assess_zones,
)
from controller.add_ons.node_health.reconciler import TICK, NodeHealthSettings
from controller.add_ons.node_health.requests import REFUSED_SECONDS
from controller.eviction.routing import NODE_REQUEST, PLANNING
from controller.eviction.writer import NotLeadingError
from tests.builders import served_objects
from tests.builders.node_health import AT_ONCE, A, B
from tests.builders.served_objects import uid
from tests.fakes.node_health_cluster import (
    NODES,
    PODS_OF_A_NODE,
    TAKEOVER,
    Killed,
    Leader,
    World,
    virtual_clocks,
)
from tests.fewer import count

SETTINGS: Final = NodeHealthSettings()
FAILURES: Final[tuple[ClusterFailure, ...]] = (
    Conflict("changed"),
    NotFound("gone"),
    Forbidden("no", "patch evictionrequests"),
    Forbidden("ending", "patch evictionrequests", is_terminating=True),
    TooManyRequests("later", 1),
    Rejected("no"),
    ServerFailure("broken"),
    Unreachable("no answer"),
)
RATES: Final = (EVICTION_RATE, 0.02)
"""At the second rate, a takeover is shorter than the wait between two nodes."""
GRACE: Final = timedelta(seconds=300)
TOLERANCE: Final = 1e-6
"""Seconds; instants have microseconds."""


def lead(world: World, *spans: float) -> Leader:
    """Run a leader for this long, without a crash."""
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        for span in spans:
            asyncio.run(leader.run(span))
            world.settle()
    return leader


def check_rate(world: World, rate: float) -> None:
    """From the last request of a node to the first of the next one in its zone: 1/rate."""
    for zone in (A, B):
        found = sorted(each for each in world.arrivals if each.zone == zone)
        for first, second in pairwise(found):
            if first.node != second.node:
                span = (second.time - first.time).total_seconds()
                assert span >= 1 / rate - TOLERANCE


# --- one thing at a time ------------------------------------------------------------------------


def test_first_node_is_evicted_after_10_seconds() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    lead(world, 9.5)
    assert world.arrivals == []
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    leader = lead(world, 11)
    assert [each.node for each in world.arrivals] == ["n0"] * PODS_OF_A_NODE
    assert leader.events == ["EvictingPods"]
    assert leader.reconciler.counters.asked.labels(*A)._value.get() == PODS_OF_A_NODE
    assert leader.reconciler.counters.turns.labels(*A)._value.get() == 1


def test_requests_of_a_recovered_node_are_withdrawn_and_deleted() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        asyncio.run(leader.run(11))
        world.turn(Health.READY, "n0")
        asyncio.run(leader.run(1))
        assert world.wanted() == set()
        assert len(world.requests) == PODS_OF_A_NODE
        world.settle()
        asyncio.run(leader.run(1))
    assert world.requests == {}
    assert leader.events == ["EvictingPods", "EvictionsWithdrawn"]
    assert leader.reconciler.counters.withdrawn.labels(*A)._value.get() == PODS_OF_A_NODE


def test_nothing_is_written_when_nothing_has_changed() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0", "n2")
    leader = lead(world, 40)
    writes = _writes(leader)
    with virtual_clocks(world):
        asyncio.run(leader.run(600))
    assert _writes(leader) == writes


def _writes(leader: Leader) -> float:
    samples = [s for family in leader.metrics.writes.collect() for s in family.samples]
    return sum(sample.value for sample in samples)


def test_a_dry_run_only_logs() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, NodeHealthSettings(dry_run=True))
        asyncio.run(leader.run(60))
        world.turn(Health.READY, "n0")
        asyncio.run(leader.run(1))
    assert (world.arrivals, world.requests, world.token_buckets, leader.events) == ([], {}, "", [])
    assert leader.reconciler.counters.turns.labels(*A)._value.get() == 1
    assert leader.reconciler.counters.asked.labels(*A)._value.get() == PODS_OF_A_NODE
    assert leader.reconciler.counters.withdrawn.labels(*A)._value.get() == PODS_OF_A_NODE


@pytest.mark.parametrize("leaders", [1, 2, 3])
def test_toleration_periods_restart_after_a_total_outage(leaders: int) -> None:
    """The leader may have seen the outage's end, only its start, or none of it."""
    world = World()
    world.pods = {uid: replace(each, unreachable=GRACE) for uid, each in world.pods.items()}
    world.turn(Health.UNREACHABLE, *NODES)
    lead(world, 600)
    if leaders == 1:
        world.turn(Health.READY, "n1", "n2", "n3")
        back = world.now
        lead(world, 0.0, 280)
    else:
        world.pass_by(100)
        world.turn(Health.READY, "n1", "n2", "n3")
        back = world.now
        for _ in range(leaders - 1):
            lead(world, 50)
        lead(world, 280 - 50 * (leaders - 1))
    assert world.arrivals == []
    lead(world, 60)
    assert len({each.node for each in world.arrivals}) > 1
    assert min(each.time for each in world.arrivals) >= back + GRACE


def test_no_node_is_evicted_while_the_informer_is_not_ready() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        leader.reconciler.informer.not_ready_reason = "nodes can't be read"
        asyncio.run(leader.run(60))
        assert world.arrivals == []
        leader.reconciler.informer.not_ready_reason = None
        asyncio.run(leader.run(16))
    assert {each.node for each in world.arrivals} == {"n0"}


def test_recovered_node_is_not_evicted_when_the_watch_is_stale() -> None:
    """The watch has stalled, and the informer has not noticed yet."""
    world = World()
    world.turn(Health.UNREACHABLE, "n0", "n2")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        leader.is_watching = False
        world.turn(Health.READY, "n0")
        asyncio.run(leader.run(30))
    assert {each.node for each in world.arrivals} == {"n2"}
    assert leader.reconciler.counters.turns.labels(*A)._value.get() == 1


def test_deleted_node_is_not_evicted_when_the_watch_is_stale() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0", "n1")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        leader.is_watching = False
        gone = world.nodes.pop("n0")
        asyncio.run(leader.run(30))
        assert {each.node for each in world.arrivals} == {"n1"}
        world.nodes["n0"] = gone
        asyncio.run(leader.run(30))
    assert {each.node for each in world.arrivals} == {"n0", "n1"}


def test_no_node_is_evicted_while_nodes_cannot_be_read() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        get, looks = leader.get, 0

        async def away(*_: Any) -> Any:
            nonlocal looks
            looks += 1
            raise Unreachable("no answer")

        leader.get = away  # type: ignore[method-assign]
        asyncio.run(leader.run(30))
        assert (world.arrivals, looks > 0) == ([], True)
        leader.get = get  # type: ignore[method-assign]
        asyncio.run(leader.run(60))
    assert {each.node for each in world.arrivals} == {"n0"}


def test_dry_run_does_not_count_a_recovered_node_as_evicted_when_the_watch_is_stale() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, NodeHealthSettings(dry_run=True))
        leader.is_watching = False
        world.turn(Health.READY, "n0")
        asyncio.run(leader.run(30))
    assert leader.reconciler.counters.turns.labels(*A)._value.get() == 0


def test_no_request_is_sent_until_the_rate_limit_state_is_saved_in_the_lease() -> None:
    """The token must be known to be spent before the first request is sent."""
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        world.fate = lambda: TooManyRequests("later")
        asyncio.run(leader.run(9))
        world.fate = lambda: Unreachable("no answer")
        leader.lead.until += TAKEOVER * 10
        asyncio.run(leader.run(20))
        assert world.arrivals == []
        world.fate = lambda: None
        asyncio.run(leader.run(60))
    assert {each.node for each in world.arrivals} == {"n0"}


@pytest.mark.parametrize(
    "failure",
    [each for each in FAILURES if isinstance(each, Rejected | Forbidden)],
    ids=repr,
)
def test_refused_request_blocks_no_other_and_is_retried_after_five_minutes(
    failure: ClusterFailure,
) -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0", "n2")
    attempts: list[float] = []
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        apply = leader.apply

        async def refusing(resource: Any, key: Any, document: Any, **more: Any) -> Any:
            if document["spec"]["target"]["pod"]["name"] == "n0-pod-1":
                attempts.append(world.steady())
                raise failure
            return await apply(resource, key, document, **more)

        leader.apply = refusing  # type: ignore[method-assign]
        asyncio.run(leader.run(290))
        assert len(world.requests) == 2 * PODS_OF_A_NODE - 1
        assert len(attempts) == 1
        asyncio.run(leader.run(60))
        assert len(attempts) == 2
        leader.apply = apply  # type: ignore[method-assign]
        asyncio.run(leader.run(330))
    assert len(world.requests) == 2 * PODS_OF_A_NODE


def test_throttled_request_is_retried_without_spending_another_rate_limit_token() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    fates = iter([None] * 2 + [TooManyRequests("later")] * 4)
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        asyncio.run(leader.run(9.5))
        world.fate = lambda: next(fates, None)
        asyncio.run(leader.run(9))
    assert len(world.requests) == PODS_OF_A_NODE
    assert leader.reconciler.counters.turns.labels(*A)._value.get() == 1


def test_throttled_requests_and_those_of_the_next_node_together_keep_the_rate_limit() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0", "n2")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        apply = leader.apply

        async def busy(resource: Any, key: Any, document: Any, **more: Any) -> Any:
            if document["spec"]["target"]["pod"]["name"] == "n0-pod-1" and world.steady() < 24:
                raise TooManyRequests("later")
            return await apply(resource, key, document, **more)

        leader.apply = busy  # type: ignore[method-assign]
        asyncio.run(leader.run(60))
    assert len(world.requests) == 2 * PODS_OF_A_NODE
    check_rate(world, EVICTION_RATE)


@pytest.mark.parametrize("failure", [Unreachable("no answer"), ServerFailure("broken")], ids=repr)
def test_request_with_a_lost_response_counts_toward_the_rate(failure: ClusterFailure) -> None:
    """It takes long to arrive, and its answer is lost."""
    world = World()
    world.pods = {
        uid: pod for uid, pod in world.pods.items() if pod.key.name in ("n0-pod-0", "n2-pod-0")
    }
    world.turn(Health.UNREACHABLE, "n0", "n2")
    lost = iter([failure])
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        world.latency = lambda: 0.01 if leader.in_flight is None or world.arrivals else 8
        world.fate = lambda: next(lost, None) if world.arrivals else None
        asyncio.run(leader.run(40))
    assert [each.node for each in world.arrivals] == ["n0", "n2"]
    check_rate(world, EVICTION_RATE)


def test_foreign_request_with_the_same_name_is_kept_and_blocks_nothing() -> None:
    """Another requester's request has our request's name. It and its pod are left alone."""
    world = World()
    taken = f"node-health-{uid(0)}"
    target = {"pod": {"name": "n0-pod-0", "uid": uid(0)}}
    theirs = served_objects.request(taken, target, 99, "2026-07-01T12:00:00Z", "a.io/b", "Eviction")
    world.requests[taken] = theirs
    theirs["metadata"]["resourceVersion"] = "1"
    world.turn(Health.UNREACHABLE, "n0", "n2")
    with capture_logs() as logs:
        leader = lead(world, 40)
    assert [each["name"] for each in logs if "has its name" in each["event"]] == [taken]
    assert len(world.requests) == 2 * PODS_OF_A_NODE
    assert world.requests[taken]["spec"]["requester"] == "a.io/b"
    assert leader.reconciler.counters.turns.labels(*A)._value.get() == 2


def test_queued_requests_are_not_sent_if_their_node_has_recovered() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        plan_now, send = (leader.reconciler.handlers[work] for work in (PLANNING, NODE_REQUEST))
        asyncio.run(plan_now(TICK))
        world.pass_by(10)
        asyncio.run(plan_now(TICK))
        items = [entry[2] for entry in leader._queue if entry[2].work == NODE_REQUEST]
        assert len(items) == PODS_OF_A_NODE
        leader._queue.clear()
        world.turn(Health.READY, "n0")
        leader.watch()
        for item in items:
            asyncio.run(send(item))
    assert world.arrivals == []


def test_zone_earns_no_rate_limit_tokens_while_requests_wait_to_be_sent() -> None:
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        plan_now, send = (leader.reconciler.handlers[work] for work in (PLANNING, NODE_REQUEST))
        asyncio.run(plan_now(TICK))
        world.pass_by(10)
        asyncio.run(plan_now(TICK))
        items = [entry[2] for entry in leader._queue if entry[2].work == NODE_REQUEST]
        world.pass_by(30)
        plan = leader.reconciler.plan
        assert plan is not None
        assert (len(items), plan.token_buckets[A].tokens) == (PODS_OF_A_NODE, 0)
        asyncio.run(leader.lead.keep())
        leader._queue.clear()
        for item in items:
            asyncio.run(send(item))
        world.pass_by(5)
        plan = leader.reconciler.plan
        assert plan is not None
        assert plan.token_buckets[A].tokens == pytest.approx(0.5)


def test_rate_limiter_starts_without_tokens_if_its_stored_state_is_corrupt() -> None:
    world = World()
    world.token_buckets = "{"
    world.turn(Health.UNREACHABLE, "n0")
    lead(world, 9.5)
    assert world.arrivals == []


def test_new_leader_continues_with_the_stored_rate_limit_tokens() -> None:
    """It does not restart the wait, which matters if leaders change often."""
    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    lead(world, 8)
    lead(world, 5)
    assert {each.node for each in world.arrivals} == {"n0"}


def test_rate_limit_token_spent_by_a_killed_leader_stays_spent() -> None:
    """The leader dies at the first response. The next one must not start another node at once."""
    world = World()
    world.turn(Health.UNREACHABLE, "n0", "n2")
    slow = NodeHealthSettings(ZoneRateLimits(RATES[1]))
    with virtual_clocks(world):
        leader = Leader(world, slow)
        world.fate = lambda: Killed if world.arrivals else None
        with pytest.raises(Killed):
            asyncio.run(leader.run(60))
        (arrival,) = world.arrivals
        world.fate = lambda: None
        world.now = max(world.now, world.stored_at + TAKEOVER)
        asyncio.run(Leader(world, slow).run(200))
    check_rate(world, RATES[1])
    assert {each.node for each in world.arrivals if each.time > arrival.time} == {"n0", "n2"}


# --- invariants ---------------------------------------------------------------------------------

OUTAGES: Final = st.lists(st.sampled_from(list(NODES)), min_size=2, unique=True)
STEPS: Final = st.lists(
    st.fixed_dictionaries(
        {
            "span": st.sampled_from([1.0, 5.0, 12.0, 35.0, 70.0]),
            "names": st.lists(st.sampled_from(list(NODES)), unique=True),
            "health": st.sampled_from(list(Health)),
            "end": st.sampled_from(["", "", "released", "killed"]),
            "clock": st.sampled_from([0.0, 0.0, 3600.0, -3600.0]),
            "misjudged": st.floats(0, 0.99),
            "late": st.floats(0, 1),
        }
    ),
    max_size=12,
)
WRITE_FAILURES: Final = st.lists(
    st.one_of(st.none(), st.none(), st.none(), st.just(Killed), st.sampled_from(FAILURES)),
    max_size=80,
)
LATENCIES: Final = st.lists(st.floats(0, 3), min_size=1, max_size=5)


class LeaderSequence:
    """A sequence of leaders that the steps control."""

    def __init__(
        self, world: World, how: NodeHealthSettings, fates: list[Any], latencies: list[float]
    ) -> None:
        self.world = world
        self._settings = how
        left, spans = iter(fates), cycle(latencies)
        world.fate = lambda: next(left, None)
        world.latency = lambda: next(spans)
        self.leader = Leader(world, how)

    def go(self, step: dict[str, Any]) -> None:
        world = self.world
        world.clock_set, world.misjudged = step["clock"], step["misjudged"]
        world.turn(step["health"], *step["names"])
        try:
            asyncio.run(self.leader.run(step["span"]))
        except Killed:
            self._replace(step["late"])
        else:
            if step["end"] == "released":
                self.leader.reconciler.stop()
                world.token_buckets = self.leader.reconciler.serialize_rate_limits() or ""
                self.leader = Leader(world, self._settings)
            elif step["end"] == "killed":
                self._replace(step["late"])
        world.settle()

    def calm_down(self) -> None:
        """Stop injecting failures, and run long enough for all waiting work."""
        self.world.fate, self.world.latency = (lambda: None), (lambda: 0.01)
        if not self.leader.lead.leads():
            self._replace(0)
        for span in (REFUSED_SECONDS + 30, 30, 30):
            asyncio.run(self.leader.run(span, 9))
            self.world.settle()

    def _replace(self, late: float) -> None:
        """Replace the leader. Its requests may still arrive until its renew deadline."""
        world, last = self.world, self.leader
        if last.in_flight is not None:
            world.pass_by(max(last.lead.until - world.now, AT_ONCE).total_seconds() * late)
            world.apply(last.in_flight)
        world.now = max(world.now, world.stored_at + TAKEOVER)
        self.leader = Leader(world, self._settings)


@pytest.mark.slow
@pytest.mark.scaled
@settings(max_examples=count(300, in_ci=100))
@given(st.sampled_from(RATES), OUTAGES, STEPS, WRITE_FAILURES, LATENCIES)
def test_invariants_hold_under_random_failures_and_crashes(
    rate: float,
    failed: list[str],
    steps: list[dict[str, Any]],
    fates: list[Any],
    latencies: list[float],
) -> None:
    world = World()
    world.turn(Health.UNREACHABLE, *failed)
    with virtual_clocks(world):
        course = LeaderSequence(world, NodeHealthSettings(ZoneRateLimits(rate)), fates, latencies)
        for step in steps:
            course.go(step)
            event(f"{len(world.arrivals) // 10 * 10}+ requests")
        check_rate(world, rate)
        course.calm_down()
        check_rate(world, rate)
        assert not {name for name in world.wanted() if world.nodes[name].is_healthy}
        rates = assess_zones(world.nodes.values(), DEFAULTS).zones
        stay = {pod.node for pod in world.pods.values() if pod.uid not in world.asked()}
        assert not {n for n in stay if not world.nodes[n].is_healthy and rates[NODES[n]].rate > 0}
        world.turn(Health.READY, *NODES)
        course.calm_down()
        assert world.requests == {}


@pytest.mark.parametrize("error", [NotLeadingError, RuntimeError])
def test_zone_keeps_evicting_after_a_failed_request_becomes_obsolete(error):
    async def fail(*_args, **_kwargs):
        raise error

    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        plan, send = (leader.reconciler.handlers[work] for work in (PLANNING, NODE_REQUEST))
        asyncio.run(plan(TICK))
        world.pass_by(9)
        asyncio.run(leader.lead.keep())
        world.pass_by(1)
        asyncio.run(plan(TICK))
        item = next(item for _, _, item in leader._queue if item.work == NODE_REQUEST)
        leader.apply = fail
        with pytest.raises(error):
            asyncio.run(send(item))
        del leader.apply

        world.turn(Health.READY, "n0")
        world.turn(Health.UNREACHABLE, "n2")
        asyncio.run(leader.run(60))
    assert {each.node for each in world.arrivals} == {"n2"}


def test_zone_keeps_evicting_after_an_unexpected_error_while_reading_a_node():
    async def fail(*_args):
        raise RuntimeError

    world = World()
    world.turn(Health.UNREACHABLE, "n0")
    with virtual_clocks(world):
        leader = Leader(world, SETTINGS)
        leader.get = fail
        with pytest.raises(RuntimeError):
            asyncio.run(leader.run(11))
        del leader.get
        leader.add(TICK, 0)  # the worker loop's retry
        asyncio.run(leader.run(60))
    assert {each.node for each in world.arrivals} == {"n0"}
