"""States and rates of zones, and what is read from a node."""

from dataclasses import replace
from datetime import timedelta
from typing import Any, Final

import pytest

from controller.add_ons.node_health.planning.zones import (
    DEFAULTS,
    EXCLUDED_LABEL,
    CustomTaint,
    Health,
    Node,
    Zone,
    ZoneRateLimits,
    ZoneState,
    assess_zones,
)
from drain.objects.node import Node as NodeObject
from rules.model.decode import decode_model
from rules.text.times import format_time
from tests.builders.node_health import START, A, B, C, nodes

REGION: Final = "topology.kubernetes.io/region"
ZONE: Final = "topology.kubernetes.io/zone"


def test_the_defaults_are_those_of_the_node_controller() -> None:
    assert ZoneRateLimits(0.1, 0.01, 0.55, 50) == DEFAULTS


def test_zone_rates_and_thresholds_are_configurable() -> None:
    limits = ZoneRateLimits(2, 1, 0.3, 4)
    small = assess_zones([*nodes(A, 3, 1), *nodes(B, 1)], limits)
    large = assess_zones([*nodes(A, 3, 1), *nodes(B, 2)], limits)
    assert [status.rate for status in small.zones.values()] == [0, 2]
    assert [status.rate for status in large.zones.values()] == [1, 2]


def test_cluster_without_nodes_is_not_down() -> None:
    assert assess_zones([], DEFAULTS).zones == {}
    assert not assess_zones([], DEFAULTS).is_down


def test_moved_node_counts_in_its_new_zone() -> None:
    listed = [*nodes(A, 2, 1), *nodes(B, 3)]
    moved = [Node(n.name, B, n.health, n.since) if not n.is_healthy else n for n in listed]
    assert [s.unhealthy for s in assess_zones(listed, DEFAULTS).zones.values()] == [1, 0]
    assert [(s.nodes, s.unhealthy) for s in assess_zones(moved, DEFAULTS).zones.values()] == [
        (1, 0),
        (4, 1),
    ]


def test_healthy_node_in_a_new_zone_ends_a_total_outage() -> None:
    failed = nodes(A, 3, 3)
    assert assess_zones(failed, DEFAULTS).zones[A].rate == 0
    assert assess_zones([*failed, *nodes(B, 1)], DEFAULTS).zones[A].rate == 0.1


# --- nodes that do not count --------------------------------------------------------------------


def excluded(node: Node) -> Node:
    return replace(node, is_excluded=True)


def test_healthy_excluded_nodes_do_not_prevent_a_total_outage() -> None:
    status = assess_zones(
        [*nodes(A, 40, 40), *nodes(B, 40, 40), *map(excluded, nodes(C, 3))], DEFAULTS
    )
    assert status.is_down
    assert {zone.rate for zone in status.zones.values()} == {0}


def test_excluded_nodes_do_not_count_toward_zone_thresholds() -> None:
    status = assess_zones([*nodes(A, 20, 11), *map(excluded, nodes(A, 40))], DEFAULTS).zones[A]
    assert (status.nodes, status.unhealthy, status.rate) == (20, 11, 0)


def test_zone_of_excluded_nodes_has_the_normal_rate() -> None:
    status = assess_zones([*nodes(A, 3), *map(excluded, nodes(B, 2, 2))], DEFAULTS).zones[B]
    assert (status.nodes, status.unhealthy, status.unhealthy_fraction) == (0, 0, 0)
    assert (status.state, status.rate) == (ZoneState.NORMAL, 0.1)


def test_all_nodes_count_if_all_are_excluded() -> None:
    assert assess_zones(map(excluded, nodes(A, 3, 3)), DEFAULTS).is_down
    assert not assess_zones(map(excluded, nodes(A, 3, 2)), DEFAULTS).is_down


# --- what is read from a node -------------------------------------------------------------------


def node(status: str | None, labels: dict[str, str] | None = None, *taints: Any) -> Node:
    ready = {"type": "Ready", "status": status, "lastTransitionTime": format_time(START)}
    return Node.from_api_object(
        decode_model(
            NodeObject,
            {
                "metadata": {"name": "n", "labels": labels or {}},
                "spec": {"taints": list(taints)},
                "status": {"conditions": [ready] if status else []},
            },
        )
    )


def taint(name: str, minutes: int, effect: str = "NoExecute") -> Any:
    added = format_time(START + timedelta(minutes=minutes))
    return {"key": f"node.kubernetes.io/{name}", "effect": effect, "timeAdded": added}


@pytest.mark.parametrize(
    ("status", "health"),
    [
        ("True", Health.READY),
        ("False", Health.NOT_READY),
        ("Unknown", Health.UNREACHABLE),
        (None, Health.UNREACHABLE),
    ],
)
def test_unhealthy_means_that_ready_is_unknown_or_false(status: str, health: Health) -> None:
    assert node(status).health is health
    assert node(status).is_healthy == (status == "True")


@pytest.mark.parametrize(
    ("labels", "zone", "name"),
    [
        ({}, Zone(), "(no zone)"),
        ({ZONE: "a"}, Zone("", "a"), "a"),
        ({REGION: "eu-1"}, Zone("eu-1"), "eu-1"),
        ({REGION: "eu-1", ZONE: "a"}, A, "eu-1/a"),
    ],
)
def test_zone_is_read_from_the_region_and_zone_labels(
    labels: dict[str, str], zone: Zone, name: str
) -> None:
    assert node("True", labels).zone == zone
    assert str(zone) == name


@pytest.mark.parametrize(
    ("taints", "minutes"),
    [
        ([], 0),
        ([taint("unreachable", 2)], 2),
        ([taint("unreachable", -2)], 0),
        ([taint("not-ready", 2)], 0),
        ([taint("unreachable", 2, "NoSchedule")], 0),
    ],
)
def test_failure_time_comes_from_the_taint_if_that_is_later(
    taints: list[Any], minutes: int
) -> None:
    assert node("Unknown", {}, *taints).since == START + timedelta(minutes=minutes)


def test_node_without_a_ready_condition_has_no_failure_time() -> None:
    assert node(None).since is None


@pytest.mark.parametrize("value", ["", "true", "false"])
def test_exclusion_label_applies_with_any_value(value: str) -> None:
    assert node("True", {EXCLUDED_LABEL: value}).is_excluded
    assert not node("True").is_excluded


def test_deprecated_zone_labels_are_ignored() -> None:
    old = "failure-domain.beta.kubernetes.io"
    assert node("True", {f"{old}/region": "eu-1", f"{old}/zone": "a"}).zone == Zone()


def test_only_no_execute_taints_unrelated_to_node_health_are_read_as_custom_taints() -> None:
    added = format_time(START)
    mine = {"key": "a.io/b", "value": "c", "effect": "NoExecute"}
    soft = {"key": "a.io/d", "effect": "NoSchedule"}
    found = node("True", None, taint("unreachable", 0), soft, mine, mine | {"timeAdded": added})
    assert found.taints == (CustomTaint("a.io/b", "c"), CustomTaint("a.io/b", "c", START))
