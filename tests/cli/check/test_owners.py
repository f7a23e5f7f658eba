"""Virtual clusters, and controllers whose pods may not be replicas of each other."""

import json
from dataclasses import replace

import pytest

from cli.forecast.prediction.outages import Outage, OutageRemedy
from cli.forecast.report.building import build_report
from drain.objects.virtual_clusters import NAMESPACE_LABEL, OWNERS_ANNOTATION
from rules.rule_parts.installation import Installation
from tools.generate.check_scene import HOSTNAME, cluster, node, pod, policy

KEEP = policy("host/Any/keep", podSelector={}, wait={"atMost": "10m", "keepAvailable": True})


def virtual_pod(app, number=0, kind="ReplicaSet", annotation=None, **spec):
    owners = [{"apiVersion": "apps/v1", "kind": kind, "name": f"{app}-5f7c", "controller": True}]
    return pod(
        "host/Service/tenant",
        name=f"{app}-5f7c-{number}-x-default-x-tenant",
        labels={"app": app, "pod-template-hash": "5f7c", NAMESPACE_LABEL: "default"},
        annotations={OWNERS_ANNOTATION: annotation or json.dumps(owners)},
        spec={"containers": [{"name": app}], **spec},
    )


def report_of(*pods):
    state = cluster(node("node-1"), node("node-2"), KEEP, *pods)
    settings = state.context.settings._replace(installation=Installation(surge=True))
    return build_report(replace(state, context=replace(state.context, settings=settings)))


def doubts(report):
    return [each for each in report.notes if each.name == "uncertain-replicas"]


def test_single_replica_in_a_virtual_cluster_is_an_outage_although_surge_is_enabled():
    report = report_of(
        virtual_pod("shop"),
        virtual_pod("mail", 0),
        virtual_pod("mail", 1),
        virtual_pod("agent", kind="DaemonSet"),
        pod("host/Deployment/shop"),
    )
    shop = Outage("host", "VirtualDeployment/tenant/default/shop", OutageRemedy.REPLICA)
    assert report.verdict.outages == (shop,)
    assert not doubts(report)


@pytest.mark.parametrize(("kind", "is_stranded"), [("DaemonSet", False), ("StatefulSet", True)])
def test_pod_of_a_virtual_daemon_set_needs_no_other_node(kind, is_stranded):
    pinned = virtual_pod("agent", kind=kind, nodeSelector={HOSTNAME: "node-1"})
    report = build_report(cluster(node("node-1"), node("node-2"), pinned), ["node-1"])
    assert bool(report.problems) is is_stranded


def test_malformed_annotation_is_a_note():
    (note,) = doubts(report_of(virtual_pod("shop", 0, annotation="[{"), virtual_pod("shop", 1)))
    assert note.subjects == ("host/Service/tenant",)
    assert f"{OWNERS_ANNOTATION} is malformed" in note.message


@pytest.mark.parametrize(
    ("kind", "name", "image", "is_noted"),
    [
        ("Platform", "proxy", "example.com/db:1", True),
        ("Platform", "main", "example.com/proxy:1", True),
        ("Platform", "main", "example.com/db:1", False),
        ("Platform", "main", "mirror.example.com:5000/db:2@sha256:00", False),
        ("Deployment", "proxy", "example.com/proxy:1", False),
        ("StatefulSet", "proxy", "example.com/proxy:1", False),
    ],
)
def test_custom_controller_whose_pods_have_different_containers_is_a_note(
    kind, name, image, is_noted
):
    containers = [{"name": "main", "image": "example.com/db:1"}, {"name": name, "image": image}]
    pods = (
        pod(f"host/{kind}/db", number, spec={"containers": [each]})
        for number, each in enumerate(containers)
    )
    report = report_of(*pods)
    assert [each.subjects for each in doubts(report)] == [(f"host/{kind}/db",)] * is_noted
    assert not report.verdict.outages
