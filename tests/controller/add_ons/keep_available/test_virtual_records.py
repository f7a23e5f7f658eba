"""The cached pods of a virtual cluster, and the records that count all of them."""

import json

import pytest

from cluster.caches.store import build_cache_entry
from controller.add_ons.keep_available.virtual_records import (
    LostPods,
    count_lost_pods,
    virtual_cluster_pods,
)
from controller.eviction.caches import read_pod
from drain.objects.key import Key
from drain.objects.virtual_clusters import NAMESPACE_LABEL, OWNERS_ANNOTATION
from rules.model.decode import decode_model
from rules.model.hold_record import EvictionHold

SHOP = Key("host", "VirtualDeployment/tenant/default/shop")


def cached(
    app, number, kind="ReplicaSet", ready="True", cluster="tenant", phase="Running", **changes
):
    owners = [{"kind": kind, "name": f"{app}-5d4", "controller": True}]
    metadata = {
        "namespace": "host",
        "name": f"{app}-{number}",
        "uid": f"uid-{number}",
        "resourceVersion": "1",
        "labels": {NAMESPACE_LABEL: "default", "pod-template-hash": "5d4"},
        "annotations": {OWNERS_ANNOTATION: json.dumps(owners)},
        "ownerReferences": [{"kind": "Service", "name": cluster, "controller": True}],
    }
    status = {"phase": phase, "conditions": [{"type": "Ready", "status": ready}]}
    document = {"metadata": metadata | changes, "status": status}
    return build_cache_entry(document, read_pod(document))


def evicted(size, name="shop-5d4-zzzzz-x-default-x-tenant"):
    """The record of a pod of ``shop`` that left when its virtual cluster had four ready pods."""
    turn = {"name": "Service/tenant", "size": size, "ready": 4, "turnTime": "2026-12-29T01:31:22Z"}
    pod = {"name": name, "uid": "gone"}
    return decode_model(EvictionHold, {"spec": {"pod": pod}, "status": {"workload": turn}})


def remaining():
    return [cached("shop", 0), cached("mail", 1), cached("agent", 2, "DaemonSet")]


def test_cache_keeps_no_annotation_and_shares_the_workload_between_replicas():
    first, second = cached("shop", 0).value, cached("shop", 1).value
    assert first.health.workload == SHOP.name
    assert first.health is second.health
    assert first.kept is second.kept
    assert b"annotations" not in first.kept


@pytest.mark.parametrize(
    ("size", "added", "expected"),
    [
        (4, [], LostPods(1, 1)),
        (4, [cached("shop", 3, cluster="other"), cached("export", 4, "Job")], LostPods(1, 1)),
        (4, [cached("shop", 3, ready="False")], LostPods(0, 1)),
        (4, [cached("shop", 3)], LostPods(0, 0)),
        pytest.param(6, [cached("shop", 3)], LostPods(0, 0), id="size-with-terminating-pods"),
    ],
)
def test_evicted_pod_is_lost_until_its_virtual_cluster_has_recovered(size, added, expected):
    assert count_lost_pods(SHOP, [evicted(size)], remaining() + added) == expected


def test_evicted_pod_delays_no_workload_with_another_name():
    mail = Key("host", "VirtualDeployment/tenant/default/mail")
    assert count_lost_pods(mail, [evicted(4)], remaining()) == LostPods(0, 0)


def test_record_of_another_virtual_cluster_delays_no_workload():
    other = Key("host", "VirtualDeployment/other/default/shop")
    assert count_lost_pods(other, [evicted(4)], remaining()) == LostPods(0, 0)


def test_record_counts_the_running_services_and_daemons_of_its_virtual_cluster():
    uncounted = [
        cached("shop", 3, namespace="elsewhere"),
        cached("shop", 4, deletionTimestamp="2026-07-01T12:00:00Z"),
        cached("shop", 5, phase="Failed"),
        cached("shop", 6, ownerReferences=[]),
    ]
    counted = virtual_cluster_pods(Key("host", "Service/tenant"), remaining() + uncounted)
    assert [each.uid for each in counted] == ["uid-0", "uid-1", "uid-2"]


def test_evicted_pod_delays_a_workload_whose_name_vcluster_has_shortened():
    workload = Key("host", f"VirtualDeployment/tenant/default/{'a' * 60}")
    hold = evicted(4, name=f"{'a' * 52}-3f9c2b7d1e")
    assert count_lost_pods(workload, [hold], remaining()) == LostPods(1, 1)
