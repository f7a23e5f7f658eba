"""The workload of a pod that vcluster has copied to the host."""

import json

import pytest

from drain.disruption.workload_protection import (
    can_surge,
    has_pod_template,
    is_service,
    replaces_early,
)
from drain.objects.owners import workload_of
from drain.objects.virtual_clusters import NAMESPACE_LABEL, OWNERS_ANNOTATION, host_owner_of
from rules.model.api import OwnerReference

SHOP = "VirtualDeployment/tenant/default/shop"
SERVICE = OwnerReference("v1", "Service", "tenant", controller=True)
LABELS = {NAMESPACE_LABEL: "default", "pod-template-hash": "5d4"}


def owner(kind="ReplicaSet", name="shop-5d4", *, controller=True):
    return {"apiVersion": "apps/v1", "kind": kind, "name": name, "controller": controller}


def annotated(*owners):
    return {OWNERS_ANNOTATION: json.dumps(owners)}


def test_replica_sets_of_a_virtual_deployment_are_one_workload():
    newer = LABELS | {"pod-template-hash": "77c"}
    assert workload_of([SERVICE], LABELS, annotated(owner(controller=False), owner())) == SHOP
    assert workload_of([SERVICE], newer, annotated(owner(name="shop-77c"))) == SHOP


def test_deployment_is_found_if_vcluster_has_hashed_the_label_keys():
    labels = {NAMESPACE_LABEL: "default", "vcluster.loft.sh/label-tenant-x-ea2e8e1f2c": "5d4"}
    original = {"vcluster.loft.sh/labels": 'app="shop"\npod-template-hash="5d4"'}
    assert workload_of([SERVICE], labels, annotated(owner()) | original) == SHOP


def test_equal_names_in_other_virtual_namespaces_and_clusters_are_other_workloads():
    staging = LABELS | {NAMESPACE_LABEL: "staging"}
    other = OwnerReference("v1", "Service", "other", controller=True)
    shop = annotated(owner())
    assert workload_of([SERVICE], staging, shop) == "VirtualDeployment/tenant/staging/shop"
    assert workload_of([other], LABELS, shop) == "VirtualDeployment/other/default/shop"


@pytest.mark.parametrize(
    "text",
    [
        "",
        "[{",
        "null",
        "[null]",
        "[]",
        pytest.param("[" * 100_000, id="nested"),
        json.dumps(owner()),
        json.dumps([owner(controller=False)]),
        json.dumps([owner(controller="true")]),
        json.dumps([owner(), owner(name="mail-5d4")]),
        json.dumps([owner(kind="")]),
        json.dumps([owner(name="a/b")]),
        json.dumps([owner(name="shop\n")]),
        pytest.param(json.dumps([owner(name="a" * 254)]), id="long"),
    ],
)
def test_pod_with_a_malformed_annotation_belongs_to_the_service(text):
    assert workload_of([SERVICE], LABELS, {OWNERS_ANNOTATION: text}) == "Service/tenant"


def test_annotation_counts_only_if_a_service_controls_the_pod():
    replica_set = OwnerReference("apps/v1", "ReplicaSet", "web-5d4", controller=True)
    mere_owner = OwnerReference("v1", "Service", "tenant", controller=False)
    assert workload_of([replica_set], LABELS, annotated(owner())) == "Deployment/web"
    assert workload_of([mere_owner], LABELS, annotated(owner())) == ""
    assert workload_of([SERVICE], LABELS) == "Service/tenant"


@pytest.mark.parametrize(
    ("kind", "is_replica", "is_replaced_early"),
    [
        ("ReplicaSet", True, True),
        ("StatefulSet", True, False),
        ("DaemonSet", False, False),
        ("Job", False, False),
    ],
)
def test_virtual_workload_is_treated_like_its_kind_but_never_surges(
    kind, is_replica, is_replaced_early
):
    workload = workload_of([SERVICE], LABELS, annotated(owner(kind)))
    assert (is_service(workload), replaces_early(workload)) == (is_replica, is_replaced_early)
    assert not can_surge(workload)
    assert host_owner_of(workload) == "Service/tenant"


def test_host_kind_that_starts_with_virtual_is_no_virtual_workload():
    assert host_owner_of("VirtualMachineInstance/db") == "VirtualMachineInstance/db"
    assert is_service("VirtualJob/db")


@pytest.mark.parametrize(
    ("workload", "is_known"),
    [
        (SHOP, True),
        ("VirtualStatefulSet/tenant/default/db", True),
        ("VirtualCluster/tenant/default/db", False),
        ("Service/tenant", False),
    ],
)
def test_only_pods_of_one_template_are_known_to_be_replicas(workload, is_known):
    assert has_pod_template(workload) == is_known
