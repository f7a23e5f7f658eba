"""The predicates of a pod, and which pods the model can decode."""

from datetime import UTC, datetime

import pytest

from drain.hold.pod_view import live_pod
from drain.objects.gap import Gap
from drain.objects.key import Key
from drain.objects.owners import main_owner
from drain.objects.pod import Pod, PodForPdbCheck, decode_leniently
from drain.objects.pod_spec import SpreadConstraint
from drain.objects.pod_status import UntimedCondition, is_ready
from rules.model.api import MIRROR_ANNOTATION, RESPONDERS_ANNOTATION, OwnerReference
from rules.model.decode import DecodeError, decode_model
from rules.model.policies import LabelSelector

YEAR_10000 = "10000-01-01T23:58:59Z"
DELETED = {"deletionTimestamp": "2026-07-01T12:00:00Z"}


def pod(metadata=(), spec=(), **status):
    document = {"metadata": dict(metadata), "spec": dict(spec), "status": status}
    return decode_model(Pod, document)


def owned_by(version, kind, *, controller=True):
    owner = {"apiVersion": version, "kind": kind, "name": "logs", "controller": controller}
    return {"namespace": "shop", "name": "logs-0", "ownerReferences": [owner]}


def ready(*statuses):
    return [{"type": "Ready", "status": each} for each in statuses]


@pytest.mark.parametrize(
    ("metadata", "expected"),
    [
        (owned_by("apps/v1", "DaemonSet"), True),
        (owned_by("apps.kruise.io/v1alpha1", "DaemonSet"), False),
        (owned_by("apps/v1", "DaemonSet", controller=False), False),
        (owned_by("apps/v1", "StatefulSet"), False),
    ],
)
def test_guards_and_drains_know_only_the_daemon_sets_that_kubectl_knows(metadata, expected):
    found = pod(metadata)
    assert found.is_daemon is live_pod(found).is_daemon is found.stays_on_node is expected


def test_static_pod_stays_on_its_node():
    assert pod({"annotations": {MIRROR_ANNOTATION: ""}}).stays_on_node


@pytest.mark.parametrize(
    ("statuses", "expected"),
    [((), False), (("True",), True), (("False", "True"), False), (("True", "False"), True)],
)
def test_first_ready_condition_decides_for_the_pod_and_for_the_cache(statuses, expected):
    found = pod(conditions=[{"type": "PodScheduled", "status": "True"}, *ready(*statuses)])
    assert found.is_ready is expected
    assert found.is_unready is not expected
    assert is_ready(UntimedCondition("Ready", each) for each in statuses) is expected


@pytest.mark.parametrize("found", [pod(phase="Failed"), pod(phase="Succeeded"), pod(DELETED)])
def test_finished_or_terminating_pod_is_neither_active_nor_unready(found):
    assert (found.is_active, found.is_unready) == (False, False)


def test_pod_has_started_once_an_ordinary_container_has():
    assert pod(phase="Running").has_started
    assert pod(phase="Pending", initContainerStatuses=[{"state": {"running": {}}}]).has_started
    assert not pod(phase="Pending").has_started


def test_pod_and_its_workload_have_keys():
    found = pod(owned_by("apps/v1", "StatefulSet"))
    assert found.key == Key.parse("shop/logs-0")
    assert found.workload_key == Key("shop", "StatefulSet/logs")


@pytest.mark.parametrize("text", ["shop", "/web", "shop/", "shop/web/0"])
def test_key_needs_one_namespace_and_one_name(text):
    with pytest.raises(ValueError, match="must be <namespace>/<name>"):
        Key.parse(text)


def test_main_owner_is_the_controller_or_else_the_first():
    first, second = OwnerReference(name="a"), OwnerReference(name="b")
    controller = OwnerReference(name="c", controller=True)
    assert main_owner([first, controller]) == controller
    assert main_owner([first, second]) == first
    assert main_owner([]) is None


def test_pdb_check_knows_that_a_pod_is_terminating():
    found = pod({"namespace": "shop"} | DELETED, phase="Running", conditions=ready("True"))
    expected = PodForPdbCheck("shop", {}, "Running", is_ready=True, is_deleted=True)
    assert found.pdb_check_input == expected


def test_scheduling_error_leaves_out_preemption():
    message = "0/3 nodes are available. preemption: not helpful"
    condition = {"type": "PodScheduled", "reason": "Unschedulable", "message": message}
    assert pod(conditions=[condition]).scheduling_error == "0/3 nodes are available"
    assert not pod().scheduling_error


def test_pod_names_its_responders_and_claims():
    annotations = {RESPONDERS_ANNOTATION: '[{"name": "acme.io/drain", "priority": 5000}]'}
    volumes = [{"persistentVolumeClaim": {"claimName": "data"}}]
    found = pod({"annotations": annotations}, {"volumes": volumes})
    assert (found.responders, found.claims) == (("acme.io/drain",), ["data"])


def test_spread_constraint_selects_by_its_selector_and_the_pods_own_labels():
    constraint = SpreadConstraint(
        label_selector=LabelSelector(match_labels={"app": "web"}), match_label_keys=("hash", "x")
    )
    assert constraint.label_query({"hash": "a"}) == "app=web,hash=a"
    assert not SpreadConstraint().label_query({"hash": "a"})


def test_gap_says_whether_its_field_is_unknown():
    assert Gap("os").text == "sets os, which the check does not evaluate"
    assert Gap("new", is_unknown=True).text == "sets new, which the check does not know"


@pytest.mark.parametrize(
    ("text", "year"),
    [(YEAR_10000, 9999), ("-0001-12-31T00:01:00Z", 1), ("2026-07-01T12:00:00Z", 2026)],
)
def test_no_start_time_that_an_api_server_writes_hides_a_pod(text, year):
    assert pod(startTime=text).status.start_time.astimezone(UTC).year == year


def test_lenient_decoding_keeps_all_but_the_unreadable_field():
    status = {"phase": "Running", "conditions": [{"lastTransitionTime": YEAR_10000}]}
    document = {"metadata": DELETED, "status": status}
    with pytest.raises(DecodeError):
        decode_model(Pod, document)
    found = decode_leniently(document)
    assert found.status.phase == "Running"
    assert found.metadata.deletion_timestamp == datetime(2026, 7, 1, 12, tzinfo=UTC)
