"""Node health's index of nodes, pods and requests, and its metrics."""

from dataclasses import replace
from typing import Any, Final

import pytest
from msgspec import structs
from prometheus_client import CollectorRegistry, generate_latest

from cluster.caches.store import Change, Entry, build_cache_entry
from controller.add_ons.node_health.index import (
    NodeHealthIndex,
    read_node,
    with_node_and_tolerations,
)
from controller.add_ons.node_health.metrics import ZoneCollector
from controller.add_ons.node_health.planning.plan import (
    REQUESTER,
    TIMING,
    plan_node_health,
    request_name,
)
from controller.add_ons.node_health.planning.zones import DEFAULTS, CustomTaint, Health, Node, Zone
from controller.eviction.caches import PodCacheEntry, read_pod, read_request, unpack_pod
from drain.objects.key import Key
from rules.rule_parts.mutation import ApiMode
from tests.builders import served_objects
from tests.builders.node_health import AT_ONCE, SECOND, START, A, B, nodes, pod, snapshot
from tests.builders.served_objects import NAMESPACE, Document, uid

POD: Final = replace(pod("a-000"), uid=uid(1))


def pod_entry(place: Any, version: int = 1) -> Entry[PodCacheEntry]:
    return Entry(place.key, place.uid, version, PodCacheEntry(b"", place))


def request_entry(name: str, *, namespace: str = NAMESPACE, requester: str = REQUESTER) -> Any:
    target = {"pod": {"name": POD.key.name, "uid": POD.uid}}
    document = served_objects.request(
        name, target, 9, "2026-07-01T12:00:00Z", requester, "Eviction"
    )
    document["metadata"]["namespace"] = namespace
    return Entry(Key(namespace, name), uid(9), 1, read_request(document))


def build_index(*, unhealthy: int = 0) -> NodeHealthIndex:
    view = NodeHealthIndex(REQUESTER)
    for node in nodes(A, 2, unhealthy):
        for change in view.store.put(Entry(Key("", node.name), uid(50), 1, node)):
            view.update_node(change, START)
    view.update_pod(Change(None, pod_entry(POD)))
    return view


def pods_on(view: NodeHealthIndex, node: str) -> list[str]:
    pods = view.snapshot({}, {}, AT_ONCE, outage=None).pods
    return [each.key.name for each in pods.by_node.get(node, ())]


def test_pods_are_found_by_their_nodes() -> None:
    view = build_index()
    assert pods_on(view, "a-000") == [POD.key.name]
    moved = replace(POD, node="a-001")
    view.update_pod(Change(pod_entry(POD), pod_entry(moved)))
    assert (pods_on(view, "a-000"), pods_on(view, "a-001")) == ([], [POD.key.name])
    view.update_pod(Change(pod_entry(moved), None))
    assert pods_on(view, "a-001") == []
    assert view.node_of_pod(POD.uid) is None


def test_only_changes_on_failed_nodes_or_of_requests_trigger_a_plan() -> None:
    changed = replace(POD, unreachable=None)
    change = Change(pod_entry(POD), pod_entry(changed))
    assert not build_index().update_pod(change)
    assert build_index(unhealthy=1).update_pod(change)
    view = build_index()
    assert view.update_request(Change(None, request_entry(request_name(POD.uid))))
    assert view.update_pod(change)
    assert not view.update_pod(Change(pod_entry(changed), pod_entry(changed, 2)))


def test_own_requests_are_recognized_by_requester_and_name() -> None:
    view = build_index()
    entry = request_entry(request_name(POD.uid))
    view.update_request(Change(None, entry))
    assert list(view.requests()) == [POD.uid]
    view.update_request(Change(entry, None))
    assert view.requests() == {}
    others = [request_entry("other"), request_entry(request_name(POD.uid), requester="a.io/b")]
    for other in others:
        assert not view.update_request(Change(None, other))
    assert view.requests() == {}


def test_request_in_another_namespace_is_ignored() -> None:
    view = build_index()
    view.update_request(Change(None, request_entry(request_name(POD.uid), namespace="elsewhere")))
    assert view.requests() == {}


def test_node_reference_exists_until_the_node_is_deleted() -> None:
    view = build_index()
    assert view.node_reference("a-000") == {
        "apiVersion": "v1",
        "kind": "Node",
        "namespace": "",
        "name": "a-000",
        "uid": uid(50),
    }
    for change in view.store.delete(Key("", "a-000"), uid(50), 2):
        view.update_node(change, START)
    assert view.node_reference("a-000") is None
    assert list(view.nodes) == ["a-001"]


def test_cached_node_keeps_only_zone_health_and_failure_time() -> None:
    document: Document = {
        "metadata": {
            "name": "n",
            "labels": {"topology.kubernetes.io/region": "eu-1", "topology.kubernetes.io/zone": "a"},
            "annotations": {"long": "x" * 1000},
        },
        "spec": {"podCIDR": "10.0.0.0/24"},
        "status": {
            "conditions": [
                {
                    "type": "Ready",
                    "status": "Unknown",
                    "reason": "NodeStatusUnknown",
                    "lastHeartbeatTime": "2026-07-01T11:00:00Z",
                    "lastTransitionTime": "2026-07-01T12:00:00Z",
                }
            ],
            "images": [{"names": ["x"] * 100}],
        },
    }
    assert read_node(document) == Node("n", A, Health.UNREACHABLE, START, awaits_taint=True)


def test_cached_pod_keeps_the_fields_for_evictions_and_node_health() -> None:
    document = served_objects.pod("p", 1)
    document["spec"]["nodeName"] = "n"
    known = with_node_and_tolerations(read_pod(document), document, ApiMode.AUTO)
    assert known.place is not None
    assert (known.place.node, known.place.unreachable) == ("n", AT_ONCE)
    assert unpack_pod(build_cache_entry(document, known)).metadata.name == "p"


# --- metrics ------------------------------------------------------------------------------------


def shown(collector: ZoneCollector) -> list[str]:
    registry = CollectorRegistry()
    registry.register(collector)
    lines = generate_latest(registry).decode().splitlines()
    prefix = "usher_controller_node_health_"
    return [line.removeprefix(prefix) for line in lines if line.startswith(prefix)]


def test_zone_metrics_reflect_the_last_plan() -> None:
    plan = plan_node_health(
        snapshot([*nodes(A, 20, 12), *nodes(Zone(), 20)]), START, DEFAULTS, TIMING
    )
    lines = shown(ZoneCollector(lambda: plan, lambda: START))
    labels = '{region="eu-1",zone="a"}'
    for name, value in {
        "zone_nodes": 20.0,
        "zone_unhealthy_fraction": 0.6,
        "zone_eviction_rate": 0.0,
        "zone_budget": 0.0,
        "zone_queue_length": 12.0,
    }.items():
        assert f"{name}{labels} {value}" in lines
    assert 'zone_state{region="eu-1",state="partial disruption",zone="a"} 1.0' in lines
    assert 'zone_state{region="eu-1",state="normal",zone="a"} 0.0' in lines
    assert 'zone_state{region="",state="normal",zone=""} 1.0' in lines
    assert "cluster_down 0.0" in lines


def test_standby_exports_no_zone_metrics() -> None:
    assert shown(ZoneCollector(lambda: None, lambda: START)) == []


@pytest.mark.parametrize("zones", [[A], [A, B]])
def test_total_outage_sets_the_cluster_down_metric(zones: list[Zone]) -> None:
    listed = [node for zone in zones for node in nodes(zone, 3, 3)]
    plan = plan_node_health(snapshot(listed), START, DEFAULTS, TIMING)
    assert "cluster_down 1.0" in shown(ZoneCollector(lambda: plan, lambda: START))


# --- since when a node is down ------------------------------------------------------------------


def node_after_change(
    view: NodeHealthIndex, health: Health, seconds: int, identity: str = uid(50)
) -> Node:
    """Set a node's health, and return the node as the index then has it."""
    node = Node("flips", A, health, START + seconds * SECOND)
    entry = Entry(Key("", node.name), identity, 100 + seconds, node)
    for change in view.store.put(entry):
        view.update_node(change, START)
    return view.nodes[node.name]


def test_failure_time_is_kept_between_not_ready_and_unreachable() -> None:
    view = NodeHealthIndex(REQUESTER)
    states = [Health.READY, Health.UNREACHABLE, Health.NOT_READY, Health.UNREACHABLE]
    nodes = [node_after_change(view, health, 240 * number) for number, health in enumerate(states)]
    assert {node.since for node in nodes[1:]} == {START + 240 * SECOND}
    assert node_after_change(view, Health.READY, 960).since == START + 960 * SECOND
    assert node_after_change(view, Health.NOT_READY, 1200).since == START + 1200 * SECOND


def test_later_transition_to_the_same_state_resets_the_failure_time() -> None:
    """A later transition to the same state means that a change in between was missed."""
    view = NodeHealthIndex(REQUESTER)
    node_after_change(view, Health.UNREACHABLE, 0)
    assert node_after_change(view, Health.UNREACHABLE, 240).since == START + 240 * SECOND


def test_recreated_node_gets_a_new_failure_time() -> None:
    view = NodeHealthIndex(REQUESTER)
    node_after_change(view, Health.UNREACHABLE, 0)
    assert node_after_change(view, Health.NOT_READY, 240, uid(51)).since == START + 240 * SECOND


def test_node_without_a_failure_time_uses_the_first_known_one() -> None:
    unknown = Node("n", A, Health.UNREACHABLE)
    known = Node("n", A, Health.NOT_READY, START)
    assert known.with_timestamps_from(unknown, START).since == START
    assert unknown.with_timestamps_from(known, START).since == START


# --- other taints -------------------------------------------------------------------------------


def tainted(view: NodeHealthIndex, seconds: int, *taints: CustomTaint) -> tuple[CustomTaint, ...]:
    """Give a healthy node these taints at this time, and return the taints in the index."""
    now = START + seconds * SECOND
    node = Node("tainted", A, taints=taints)
    for change in view.store.put(Entry(Key("", node.name), uid(50), 100 + seconds, node)):
        view.update_node(change, now)
    return view.nodes[node.name].taints


def test_taint_without_time_added_counts_from_when_it_was_first_seen() -> None:
    view = NodeHealthIndex(REQUESTER)
    dated = CustomTaint("a.io/dated", since=START)
    one, other = CustomTaint("a.io/b", "one"), CustomTaint("a.io/b", "other")
    first = one._replace(since=START + 5 * SECOND)
    assert tainted(view, 5, one) == (first,)
    assert tainted(view, 9, one, dated) == (first, dated)
    assert tainted(view, 10, other) == (other._replace(since=START + 10 * SECOND),)
    assert tainted(view, 11, one) == (one._replace(since=START + 11 * SECOND),)


def test_pod_change_on_a_tainted_node_triggers_a_plan() -> None:
    view = build_index()
    change = Change(pod_entry(POD), pod_entry(replace(POD, unreachable=None)))
    assert not view.update_pod(change)
    node = replace(view.nodes["a-000"], taints=(CustomTaint("a.io/b"),))
    for each in view.store.put(Entry(Key("", node.name), uid(50), 2, node)):
        view.update_node(each, START)
    assert view.update_pod(Change(change.new, change.old))


def test_deletion_of_a_copied_request_leaves_the_pod_requested() -> None:
    view, name = build_index(), request_name(POD.uid)
    copy = request_entry(name, namespace="copy")
    view.update_request(Change(None, request_entry(name)))
    view.update_request(Change(None, copy))
    view.update_request(Change(copy, None))
    assert view.update_pod(Change(pod_entry(POD), None))


@pytest.mark.parametrize("step", [1, -1])
def test_terminating_copy_does_not_keep_the_request_of_a_deleted_pod(step: int) -> None:
    view, name = build_index(), request_name(POD.uid)
    original, copy = request_entry(name), request_entry(name, namespace="copy")
    metadata = structs.replace(copy.value.metadata, deletion_timestamp=START)
    copy = copy._replace(kept=structs.replace(copy.value, metadata=metadata))
    for entry in [original, copy][::step]:
        view.update_request(Change(None, entry))
    view.update_pod(Change(pod_entry(POD), None))
    plan = plan_node_health(
        view.snapshot(view.requests(), {}, AT_ONCE, outage=None), START, DEFAULTS, TIMING
    )
    assert plan.deletions == (original.key,)
