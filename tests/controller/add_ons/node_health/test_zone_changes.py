"""Zones that change: clusters grow and shrink, nodes move, zones come, go and come back."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

import pytest

from controller.add_ons.node_health.planning.plan import (
    TIMING,
    NodeHealthSnapshot,
    plan_node_health,
)
from controller.add_ons.node_health.planning.pods import PodIndex
from controller.add_ons.node_health.planning.zones import DEFAULTS, Health, Node, Zone
from tests.builders.node_health import SECOND, START, A, B, C, nodes, pod, request

LONG_AGO: Final = START - 3600 * SECOND
UNLABELLED: Final = Zone()


def turns(*stages: tuple[int, Iterable[Node]]) -> list[tuple[int, str]]:
    """Return the second and the node of each turn, with one plan per second.

    A stage is a start second and the nodes from then on. The last stage only marks the end. Each
    node has one pod, and the buckets start empty.
    """
    seen = NodeHealthSnapshot({}, PodIndex.from_pods(()))
    found = []
    ends = [second for second, _ in stages[1:]] + [stages[-1][0]]
    for (begin, listed), end in zip(stages, ends, strict=True):
        known = {node.name: node for node in listed}
        seen = replace(seen, nodes=known, pods=PodIndex.from_pods(pod(name) for name in known))
        for second in range(begin, end):
            plan = plan_node_health(seen, START + second * SECOND, DEFAULTS, TIMING)
            requests = {
                uid: own for uid, own in seen.requests.items() if own not in plan.withdrawals
            }
            for node, asked in plan.turns:
                requests |= {each.uid: request(each) for each in asked}
                found.append((second, node.name))
            seen = replace(seen, requests=requests, token_buckets=plan.token_buckets)
    return found


def failed(zone: Zone, total: int, unhealthy: int) -> list[Node]:
    return nodes(zone, total, unhealthy, since=LONG_AGO)


def names(count: int, zone: str = "a") -> list[str]:
    return [f"{zone}-{number:03}" for number in range(count)]


@pytest.mark.parametrize("zone", [A, UNLABELLED], ids=["labels", "no-labels"])
def test_rate_of_a_single_zone_cluster_follows_its_unhealthy_fraction(zone: Zone) -> None:
    """A few nodes fail, then most of the 60, then all, and then one recovers."""
    found = turns(
        (0, failed(zone, 60, 3)),
        (100, failed(zone, 60, 40)),
        (350, failed(zone, 60, 60)),
        (900, failed(zone, 60, 59)),
        (1150, ()),
    )
    # The tokens from before allow one node at 100. A total outage withdraws the requests, so every
    # node gets a turn again.
    expected = [10, 20, 30, 100, 200, 300, 1000, 1100]
    order = [*names(6, zone.name or "node"), *names(2, zone.name or "node")]
    assert found == list(zip(expected, order, strict=True))


def test_nodes_without_zone_labels_form_their_own_zone() -> None:
    found = turns((0, [*failed(A, 20, 2), *failed(UNLABELLED, 20, 20)]), (40, ()))
    assert found == [
        (10, "node-000"),
        (10, "a-000"),
        (20, "node-001"),
        (20, "a-001"),
        (30, "node-002"),
    ]


def test_evictions_resume_when_one_zone_recovers_from_a_total_outage() -> None:
    down = [*failed(A, 3, 3), *failed(B, 3, 3)]
    found = turns((0, down), (1000, [*failed(A, 3, 3), *failed(B, 3, 0)]), (1035, ()))
    assert found == [(1010, "a-000"), (1020, "a-001"), (1030, "a-002")]


def test_flapping_total_outage_evicts_nothing() -> None:
    """The cluster is up for less than ten seconds each time, and tokens do not carry over."""
    down, up = [*failed(A, 3, 3), *failed(B, 3, 3)], [*failed(A, 3, 3), *failed(B, 3, 0)]
    stages = [(second, down if second % 20 else up) for second in range(0, 200, 10)]
    assert turns(*stages) == []


def test_cluster_that_grows_beyond_50_nodes_resumes_at_the_secondary_rate() -> None:
    small, large = [*failed(A, 20, 12), *nodes(B, 30)], [*failed(A, 20, 12), *nodes(B, 31)]
    found = turns((0, small), (500, large), (750, ()))
    assert found == [(600, "a-000"), (700, "a-001")]


def test_cluster_that_shrinks_to_50_nodes_stops_and_loses_its_tokens() -> None:
    """After 99 seconds of earning tokens, one second with 50 nodes empties the bucket."""
    small, large = [*failed(A, 20, 12), *nodes(B, 30)], [*failed(A, 20, 12), *nodes(B, 31)]
    found = turns((0, large), (99, small), (100, large), (199, small), (200, large), (301, ()))
    assert found == [(300, "a-000")]


def test_zone_that_flaps_around_the_unhealthy_threshold_keeps_the_lower_eviction_rate() -> None:
    """54 and 55 of 100 nodes fail in alternate seconds. The lower rate applies between plans."""
    more, less = failed(A, 100, 55), failed(A, 100, 54)
    stages = [(second, more if second % 2 else less) for second in range(300)]
    assert [second for second, _ in turns(*stages)] == [100, 200]


def test_moved_node_joins_the_queue_of_its_new_zone() -> None:
    first, second = failed(A, 9, 2)[:2]
    later = nodes(B, 9, 2, since=LONG_AGO + SECOND)
    found = turns(
        (0, [first, second, *nodes(C, 9), *later]),
        (15, [first, replace(second, zone=B), *nodes(C, 9), *later]),
        (45, ()),
    )
    assert found == [(10, "a-000"), (10, "b-000"), (20, "a-001"), (30, "b-001")]


def test_nodes_that_keep_changing_zones_do_not_raise_the_rate() -> None:
    """Every 5 seconds the failed nodes are in another zone, which is forgotten when it is empty."""
    listed = failed(A, 20, 20)
    moved = [replace(node, zone=B) for node in listed]
    stages = [
        (second, [*(moved if second % 10 else listed), *nodes(C, 9)]) for second in range(0, 100, 5)
    ]
    assert turns(*stages) == []


def test_zone_is_rated_by_its_remaining_nodes_after_healthy_ones_move() -> None:
    listed = failed(A, 40, 15)
    moved = [replace(node, zone=B) if node.is_healthy else node for node in listed[:30]]
    found = turns((0, listed), (15, [*moved, *listed[30:], *nodes(C, 20)]), (230, ()))
    # 15 of 25 nodes are more than 55 %. 0.4 nodes have been saved up until 14, and 0.01 each second
    # from then on, because the lower rate counts where it changes.
    assert found == [(10, "a-000"), (74, "a-001"), (174, "a-002")]


def test_new_zone_starts_without_tokens_and_leaves_other_zones_unaffected() -> None:
    listed = [*failed(A, 20, 3), *nodes(C, 9)]
    found = turns((0, listed), (25, [*listed, *failed(B, 5, 5)]), (50, ()))
    assert found == [
        (10, "a-000"),
        (20, "a-001"),
        (30, "a-002"),
        (35, "b-000"),
        (45, "b-001"),
    ]


def test_zone_that_disappears_and_returns_starts_without_tokens() -> None:
    listed, others = failed(B, 5, 5), nodes(C, 9)
    found = turns((0, [*listed, *others]), (9, others), (10, [*listed, *others]), (21, ()))
    assert found == [(20, "b-000")]


def test_node_replaced_under_the_same_name_is_evicted_only_when_it_fails() -> None:
    (old,) = failed(A, 1, 1)
    young = Node(old.name, A, Health.READY, START)
    others = nodes(C, 9)
    found = turns((0, [old, *others]), (9, [young, *others]), (30, [old, *others]), (41, ()))
    assert found == [(30, "a-000")]
