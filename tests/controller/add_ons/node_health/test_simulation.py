"""Timelines: what they may say, and what would be evicted when."""

from dataclasses import replace
from datetime import timedelta
from random import Random
from typing import Any, Final

import pytest

from controller.add_ons.node_health.planning.plan import (
    TIMING,
    NodeHealthSnapshot,
    plan_node_health,
)
from controller.add_ons.node_health.planning.pods import CompactToleration, NodePod, PodIndex
from controller.add_ons.node_health.planning.simulation import (
    NodeChange,
    SimulationResult,
    Timeline,
    TimelineError,
    _Simulation,
    resolve_timeline,
    simulate,
    with_full_token_buckets,
)
from controller.add_ons.node_health.planning.zones import (
    DEFAULTS,
    CustomTaint,
    Health,
    Node,
    ZoneState,
)
from drain.objects.key import Key
from rules.model.decode import DecodeError, decode_model
from tests.builders.node_health import SECOND, START, A, B, C, nodes, pod, request, snapshot
from tests.counted_calls import count_calls

HOUR: Final = timedelta(hours=1)
CLUSTER: Final = [*nodes(A, 40), *nodes(B, 40), *nodes(C, 40)]
LARGE_NODES: Final = 5000
PODS_PER_NODE: Final = 30


def simulate_timeline(
    *events: dict[str, Any], of: list[Node] = CLUSTER, until: float = 3600
) -> SimulationResult:
    timeline = decode_model(Timeline, {"events": list(events)})
    return simulate(
        snapshot(of),
        resolve_timeline(timeline, of, START),
        START,
        timedelta(seconds=until),
        DEFAULTS,
        TIMING,
        watch=lambda _: None,
    )


def minutes(found: SimulationResult) -> list[float]:
    return [(item.time - START).total_seconds() / 60 for item in found.departures]


def test_single_failed_node_is_evicted_at_once() -> None:
    found = simulate_timeline({"afterSeconds": 60, "nodes": ["a-003"], "state": "not-ready"})
    assert [(d.time, d.zone, d.node, d.pods) for d in found.departures] == [
        (START + 60 * SECOND, A, "a-003", 1)
    ]
    assert found.waiting == {A: 0, B: 0, C: 0}


def test_failure_of_55_percent_of_a_zone_uses_the_secondary_rate() -> None:
    found = simulate_timeline({"zone": "eu-1/a", "fraction": 0.55, "state": "unreachable"})
    assert len(found.departures) == 22
    assert minutes(found)[1] == pytest.approx(100 / 60)


def test_failure_of_a_whole_zone_uses_the_normal_rate() -> None:
    found = simulate_timeline({"zone": "eu-1/a", "state": "unreachable"})
    assert len(found.departures) == 40
    assert found.departures[-1].time == START + 390 * SECOND


def test_total_outage_evicts_only_after_a_zone_recovers() -> None:
    found = simulate_timeline(
        {"state": "unreachable"},
        {"afterSeconds": 600, "zone": "eu-1/a", "state": "ready"},
        {"afterSeconds": 900, "zone": "eu-1/b", "state": "ready"},
    )
    assert min(minutes(found)) == pytest.approx(10 + 1 / 6)
    assert {item.zone for item in found.departures} == {B, C}
    assert {item.zone for item in found.withdrawals} == {B}
    assert len(found.withdrawals) == 29
    states = [(c.zone, c.status.state, c.status.rate) for c in found.zone_changes[:3]]
    assert states == [(zone, ZoneState.FULL, 0) for zone in (A, B, C)]


def test_nodes_still_waiting_at_the_end_are_counted() -> None:
    assert simulate_timeline({"zone": "eu-1/a", "state": "unreachable"}, until=60).waiting[A] == 33


def test_repeated_failure_event_does_not_restart_the_toleration() -> None:
    patient = [pod("a-000", 0, 90 * SECOND)]
    events = [NodeChange(START + n * SECOND, ("a-000",), Health.UNREACHABLE) for n in (0, 60)]
    found = simulate(
        snapshot(CLUSTER, patient), events, START, HOUR, DEFAULTS, TIMING, watch=lambda _: None
    )
    assert [item.time for item in found.departures] == [START + 90 * SECOND]


def test_toleration_starts_when_a_partly_disrupted_zone_recovers():
    listed = nodes(A, 10)
    names = tuple(node.name for node in listed)
    events = [
        NodeChange(START, names[:8], Health.UNREACHABLE),
        NodeChange(START + 600 * SECOND, names[5:], Health.READY),
    ]
    found = simulate(
        snapshot(listed, [pod("a-000", 0, 300 * SECOND)]),
        events,
        START,
        HOUR,
        DEFAULTS,
        TIMING,
        watch=lambda _: None,
    )
    assert [item.time for item in found.departures] == [START + 900 * SECOND]


def test_simulation_does_not_overflow_at_the_maximum_time() -> None:
    late = START.max.replace(tzinfo=START.tzinfo) - 5 * SECOND
    seen = with_full_token_buckets(snapshot(nodes(A, 9, 2, since=late)), late, DEFAULTS)
    assert (
        len(simulate(seen, [], late, 5 * SECOND, DEFAULTS, TIMING, watch=lambda _: None).departures)
        == 1
    )


@pytest.mark.parametrize(
    ("event", "nodes"),
    [
        ({}, 120),
        ({"zone": "eu-1/a"}, 40),
        ({"zone": "eu-1/a", "nodes": ["a-000", "b-000"]}, 1),
        ({"fraction": 0.55}, 66),
        ({"zone": "eu-1/b", "fraction": 0.55}, 22),
        ({"fraction": 0}, 0),
    ],
)
def test_event_selects_nodes_by_zone_name_and_fraction(event: dict[str, Any], nodes: int) -> None:
    timeline = decode_model(Timeline, {"events": [{"state": "ready", **event}]})
    ((time, names, health),) = resolve_timeline(timeline, CLUSTER, START)
    assert (time, len(names), health) == (START, nodes, Health.READY)


def test_events_come_in_order_of_time() -> None:
    events = [{"afterSeconds": after, "state": "ready", "nodes": ["a-000"]} for after in (9.5, 1)]
    timeline = decode_model(Timeline, {"events": events})
    assert resolve_timeline(timeline, CLUSTER, START) == [
        NodeChange(START + after * SECOND, ("a-000",), Health.READY) for after in (1, 9.5)
    ]


@pytest.mark.parametrize(
    ("event", "message"),
    [
        ({"state": "down"}, r"events\[0\].state: must be one of ready, not-ready, unreachable"),
        ({}, r"events\[0\].state: must be one of"),
        ({"state": "ready", "zone": "a"}, r"events\[0\].zone: must be one of eu-1/a, eu-1/b"),
        ({"state": "ready", "nodes": ["x"]}, r"events\[0\].nodes: there is no node 'x'"),
    ],
)
def test_unresolvable_event_raises_a_timeline_error(event: dict[str, Any], message: str) -> None:
    with pytest.raises(TimelineError, match=message):
        resolve_timeline(decode_model(Timeline, {"events": [event]}), CLUSTER, START)


@pytest.mark.parametrize(
    "event", [{"afterSeconds": -1}, {"fraction": 1.1}, {"nodes": "a"}, {"afterSeconds": "1"}]
)
def test_malformed_event_fails_to_decode(event: dict[str, Any]) -> None:
    with pytest.raises(DecodeError):
        decode_model(Timeline, {"events": [{"state": "ready", **event}]})


# --- a large cluster; its figures are those of tools/bench/nodes.py ------------------


def large(unhealthy: int, *, requested: bool) -> NodeHealthSnapshot:
    """5,000 nodes, every third in one zone, and 150,000 pods; the first nodes have failed."""
    zones, grace = (A, B, C), timedelta(seconds=300)
    listed = {
        name: Node(
            name,
            zones[number * 3 // LARGE_NODES],
            Health.UNREACHABLE if number < unhealthy else Health.READY,
            START,
        )
        for number in range(LARGE_NODES)
        for name in [f"node-{number:04}"]
    }
    pods = PodIndex.from_pods(
        pod(name, number, grace) for name in listed for number in range(PODS_PER_NODE)
    )
    asked = pods.by_uid.values() if requested else ()
    requests = {item.uid: request(item) for item in asked if not listed[item.node].is_healthy}
    return with_full_token_buckets(NodeHealthSnapshot(listed, pods, requests), START, DEFAULTS)


@pytest.mark.slow
@pytest.mark.parametrize("requested", [False, True], ids=["nobody-asked", "all-asked"])
@pytest.mark.parametrize(
    ("unhealthy", "turns"),
    [(1, 1), (917, 1), (1667, 1), (4999, 3), (5000, 0)],
    ids=["one-node", "55-percent-of-a-zone", "a-zone", "all-but-one", "all"],
)
def test_large_cluster_plan_has_the_expected_evictions_and_withdrawals(
    unhealthy: int, turns: int, *, requested: bool
) -> None:
    plan = plan_node_health(large(unhealthy, requested=requested), START + HOUR, DEFAULTS, TIMING)
    assert len(plan.turns) == (0 if requested else turns)
    assert len(plan.withdrawals) == (LARGE_NODES * PODS_PER_NODE if requested and not turns else 0)


def test_outage_of_a_zone_costs_ten_times_as_much_in_a_cluster_ten_times_as_large() -> None:
    def calls(size: int) -> int:
        cluster = [*nodes(A, size), *nodes(B, size)]
        failure = {"zone": "eu-1/a", "state": "unreachable"}
        assert len(simulate_timeline(failure, of=cluster).departures) == size
        return count_calls(lambda: simulate_timeline(failure, of=cluster))

    assert calls(300) < 11 * calls(30)


def test_simulation_gives_the_turns_that_plans_of_the_whole_cluster_give(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def turns(seed: int) -> SimulationResult:
        random = Random(seed)
        taints = (CustomTaint("maintenance", since=START),)
        cluster = [
            replace(
                node,
                health=random.choice(list(Health)),
                since=START - random.choice([0, 30]) * SECOND,
                taints=taints if random.random() < 0.2 else (),
            )
            for node in (*nodes(A, 8), *nodes(B, 8))
        ]
        pods = []
        for number in range(50):
            grace = random.choice([0, 300, 310, random.randrange(900)]) * SECOND
            tolerances = (CompactToleration("maintenance", "Exists", "", 2 * grace),)
            key, node = Key("shop", f"web-{number}"), random.choice(cluster).name
            pods.append(NodePod(key, key.name, node, grace, grace, tolerances=tolerances))
        state = NodeHealthSnapshot({n.name: n for n in cluster}, PodIndex.from_pods(pods))
        return simulate(state, (), START, HOUR, DEFAULTS, TIMING, lambda _: None)

    found = [turns(seed) for seed in range(20)]
    assert all(each.departures for each in found)
    monkeypatch.setattr(_Simulation, "_next_part", lambda run, _: run._snapshot())
    assert found == [turns(seed) for seed in range(20)]
