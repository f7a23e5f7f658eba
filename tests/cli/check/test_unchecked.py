"""``usher check`` names each replacement that depends on something that it has not evaluated."""

import pytest
from msgspec import structs

from cli.forecast.objects.pod_fields import decode_pod
from cli.forecast.objects.storage import PersistentVolume, Storage
from cli.forecast.preflight.templates import Templates
from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from drain.objects.workload import Workload
from rules.model.decode import decode_model
from tests.builders.forecast_objects import needs, sized
from tests.builders.realistic_cluster import claim
from tests.cli.check.printing import printed
from tests.cli.check.scenes.room import API, GPU, OTHER, WEB, drained, messages
from tools.generate.check_scene import HOSTNAME, REQUIRED, ZONE, apart, cluster, pod, spread

DB = "shop/StatefulSet/db"
DRIVER = "disk.acme.io"
OS = "kubernetes.io/os"
ROOMY = sized("node-2", "16", {ZONE: "a"})
TOGETHER = {"affinity": {"podAffinity": apart("db")["affinity"]["podAntiAffinity"]}}


def reasons(report, workload=WEB):
    notes = (each for each in report.notes if each.name == "not-checked")
    return [each.message for each in notes if workload in each.subjects]


def volumes(**source):
    return {"volumes": [{"name": "v", **source}]}


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        (TOGETHER, f"affinity.podAffinity.{REQUIRED}"),
        ({"resourceClaims": [{"name": "gpu"}]}, "resourceClaims"),
        ({"runtimeClassName": "gvisor"}, "runtimeClassName"),
        ({"schedulerName": "volcano"}, "schedulerName=volcano"),
        ({"hostUsers": False}, "hostUsers=false"),
        (volumes(ephemeral={}), "volumes.ephemeral"),
        (volumes(hostPath={"type": "Socket"}), "volumes.hostPath.type=Socket"),
        ({"tolerations": [{"operator": "Matches"}]}, "tolerations.operator=Matches"),
    ],
)
def test_field_that_is_not_evaluated_is_named_and_is_no_success(spec, field):
    report = drained(ROOMY, pod(WEB, spec=spec), pod(WEB, 1, node="node-2"))
    assert reasons(report) == [f"sets {field}, which the check does not evaluate"]
    assert report_json(report)["verdict"]["notChecked"] == [WEB]
    assert "0 other workloads with no expected outage" in printed(report)
    assert printed(report).rstrip().endswith("but the check cannot rule out a hang.")


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"future": False}, "future"),
        ({"containers": [{"resources": {"future": {}}}]}, "containers.resources.future"),
        ({"initContainers": [{"future": 1}]}, "initContainers.future"),
        (spread("web", future=1), "topologySpreadConstraints.future"),
        (apart("web", future=1), f"affinity.podAntiAffinity.{REQUIRED}.future"),
        (volumes(future={}), "volumes.future"),
        (volumes(emptyDir={"future": 1}), "volumes.emptyDir.future"),
    ],
)
def test_unknown_field_is_not_checked_at_any_depth(spec, field):
    unknown = f"sets {field}, which the check does not know"
    assert reasons(drained(ROOMY, pod(WEB, spec=spec))) == [unknown]
    beside = drained(ROOMY, pod(WEB), pod(OTHER, node="node-2", spec=spec))
    assert reasons(beside, "Free room") == [f"was not checked beside a pod that {unknown}"]


def test_fields_without_a_bearing_and_pods_without_a_replacement_need_no_note():
    harmless = {
        "affinity": {"podAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{}]}},
        "containers": [{"env": [{"future": 1}]}],
        "hostUsers": True,
        "schedulerName": "default-scheduler",
        "securityContext": {"sysctls": []},
    }
    others = pod("shop/DaemonSet/agent", spec=TOGETHER), pod(API, node="node-2", spec=TOGETHER)
    assert messages(drained(ROOMY, pod(WEB, spec=harmless), *others), "not-checked") == {}


def test_problem_stands_beside_a_field_that_is_not_checked():
    report = drained(sized("node-2", "1"), pod(WEB, spec=needs("2") | TOGETHER))
    assert list(messages(report, "no-room")) == list(messages(report, "not-checked")) == [WEB]


@pytest.mark.parametrize(("key", "is_named"), [(ZONE, True), (HOSTNAME, False)])
def test_pending_pod_may_take_the_domain_that_an_evicted_pod_leaves(key, is_named):
    waiting = pod(OTHER, node="", spec=apart("web", key))
    assert bool(reasons(drained(ROOMY, pod(WEB), waiting))) is is_named


def test_resource_that_the_pods_node_does_not_list_is_not_checked():
    report = drained(ROOMY, pod(WEB, spec=needs("1", {GPU: "1"})))
    assert report.problems == ()
    assert reasons(report) == [f"requests {GPU}, which its node does not list"]


@pytest.mark.parametrize(("selector", "is_named"), [({}, True), ({OS: "linux"}, False)])
def test_pod_may_land_on_a_node_whose_kubelet_rejects_it(selector, is_named):
    systems = ("linux", "linux", "windows")
    nodes = [sized(f"node-{n}", labels={OS: each}) for n, each in enumerate(systems, 1)]
    target = pod(WEB, spec={"os": {"name": "linux"}, "nodeSelector": selector})
    found = reasons(build_report(cluster(*nodes, target), ["node-1"]))
    assert ["needs the operating system linux" in each for each in found] == [True] * is_named


def disk(mode="ReadWriteOnce"):
    return PersistentVolume(spec={"csi": {"driver": DRIVER}, "accessModes": [mode]})


def with_disks(*pods, limit=None, mode="ReadWriteOnce", **storage):
    disks = {("shop", name): disk(mode) for each in pods for name in each.claims}
    drivers = {"node-1": {DRIVER: 9}, "node-2": {DRIVER: limit}}
    return drained(ROOMY, *pods, volumes=disks, storage=Storage(**{"drivers": drivers} | storage))


@pytest.mark.parametrize(("limit", "fits"), [(None, True), (2, True), (1, False)])
def test_limit_of_a_csi_driver_counts_like_a_resource(limit, fits):
    sharing = (pod(OTHER, n, node="node-2", spec=claim("shared")) for n in range(2))
    report = with_disks(pod(DB, spec=claim("data")), *sharing, limit=limit)
    lacks = [f"lack 1 attachments of {DRIVER}." in each.message for each in report.problems]
    assert (lacks, report.notes) == ([] if fits else [True], ())


def test_claims_that_a_replacement_may_not_get_are_not_checked():
    one, two = (pod(WEB, n, spec=claim("data")) for n in range(2))
    assert reasons(with_disks(one)) == reasons(with_disks(one, two, mode="ReadWriteMany")) == []
    for report, reason in (
        (drained(ROOMY, one), "has no bound volume"),
        (with_disks(one, deleted_claims={("shop", "data")}), "is being deleted"),
        (with_disks(one, two), "shares a volume with another pod"),
        (with_disks(one, drivers={"node-1": {DRIVER: 9}}), f"needs the CSI driver {DRIVER}"),
    ):
        assert [reason in each for each in reasons(report)] == [True]


def from_template(template, running, *objects, is_outdated=False, nodes=("node-1",)):
    """Check one pod of a StatefulSet."""
    target = pod(DB, spec=running, labels={"controller-revision-hash": "1"})
    owner = {
        "metadata": {"namespace": "shop", "uid": target.controller.uid},
        "spec": {"template": {"spec": template}},
        "status": {"updateRevision": "2" if is_outdated else "1"},
    }
    templates = Templates([decode_model(Workload, owner)])
    state = cluster(sized("node-1", "16"), target, *objects, templates=templates)
    return build_report(state, nodes)


def containers(**cpus):
    return [{"name": name, "resources": {"requests": {"cpu": cpu}}} for name, cpu in cpus.items()]


@pytest.mark.parametrize(
    ("template", "running", "expected"),
    [
        (containers(app="4"), containers(app="1"), []),
        (containers(app="5"), containers(app="1"), ["no-room"]),
        (
            [{"name": "app", "resources": {"limits": {"cpu": "5"}}}],
            containers(app="1"),
            ["no-room"],
        ),
        (containers(app="3"), containers(app="1", injected="2"), ["no-room"]),
        ([{"name": "app"}], containers(app="5"), ["no-room"]),
        (containers(app="1"), containers(app="4"), []),
        (containers(app="1"), containers(app="5"), ["not-checked"]),
    ],
)
def test_replacement_asks_for_its_template_and_what_admission_adds(template, running, expected):
    report = from_template({"containers": template}, {"containers": running}, sized("node-2"))
    assert [each.name for each in report.problems + report.notes] == expected


TOLERANT = {"tolerations": [{"key": "gpu", "operator": "Exists"}]}
BY_DEFAULT = {"tolerations": [{"key": "node.kubernetes.io/not-ready", "operator": "Exists"}]}


@pytest.mark.parametrize(
    ("template", "running", "is_outdated", "reason"),
    [
        ({}, TOLERANT, False, ""),
        ({}, TOLERANT, True, "differs from its pods in tolerations"),
        (apart("db"), apart("db") | BY_DEFAULT, True, ""),
        ({"nodeSelector": {ZONE: "b"}}, {}, False, "differs from its pods in nodeSelector"),
        (claim("new"), {}, True, "differs from its pods in volumes"),
        ({"schedulingGates": [{"name": "queue"}]}, {}, False, "sets schedulingGates"),
        ({"nodeName": "node-1"}, {}, False, "sets nodeName"),
    ],
)
def test_constraints_that_only_the_template_shows_are_not_checked(
    template, running, is_outdated, reason
):
    found = reasons(from_template(template, running, ROOMY, is_outdated=is_outdated), DB)
    assert [reason in each for each in found] == [True] * bool(reason)


def test_replacement_that_names_its_node_starts_there_if_the_node_stays():
    assert from_template({"nodeName": "node-1"}, {}, ROOMY, nodes=()).notes == ()


@pytest.mark.parametrize(
    ("in_spec", "in_status", "reason", "fits"),
    [
        ("1", {"allocatedResources": {"cpu": "3"}}, "", False),
        ("1", {"resources": {"requests": {"cpu": "3"}}}, "", False),
        ("3", {"allocatedResources": {"cpu": "1"}}, "Deferred", False),
        ("9", {"allocatedResources": {"cpu": "1"}}, "Infeasible", True),
    ],
)
def test_pod_in_a_resize_takes_the_larger_of_its_sizes(in_spec, in_status, reason, fits):
    conditions = [{"type": "PodResizePending", "reason": reason}]
    status = {"conditions": conditions, "containerStatuses": [{"name": "app", **in_status}]}
    resident = pod(OTHER, node="node-2", spec={"containers": containers(app=in_spec)})
    resident = structs.replace(resident, status=decode_pod({"status": status}).status)
    report = drained(sized("node-2"), resident, pod(WEB, spec=needs("2")))
    assert (report.problems == ()) is fits
