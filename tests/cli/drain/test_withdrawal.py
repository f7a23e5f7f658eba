"""``--withdraw`` goes on after a request that fails, and lists it."""

import json

import pytest

from cli.drain.spec import DrainSpec
from cluster.failures import Unreachable
from drain.objects.pod import Pod
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import QUEUED_ANNOTATION
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from tests.fakes.drain_api_server import FORBIDDEN, Error, Fault, ScriptedCluster

PATCH = "patch evictionrequests"
WEBHOOK_DOWN = Error(500, 'Internal error occurred: failed calling webhook "validate.usher.dev"')


def drained_cluster(*faults):
    """The request of ``active`` has a slot, and those of the other two pods wait for one."""
    cluster = ScriptedCluster(*faults)
    cluster.node["spec"]["unschedulable"] = True
    cluster.objects["pods"] = []
    for name in ("active", "first", "second"):
        pod = cluster.pod | {"metadata": {"name": name, "namespace": "db", "uid": name}}
        request = DrainSpec(("old",)).request_document(decode_model(Pod, pod))
        if name != "active":
            marks = {QUEUED_ANNOTATION: "2026-07-01T12:00:00Z", SLOTS_ANNOTATION: "true"}
            request["metadata"]["annotations"] |= marks
            request["spec"]["intent"] = "Withdrawn"
        cluster.objects["pods"].append(pod)
        cluster.objects["evictionrequests"].append(request)
    return cluster


def pod_of(request):
    return request.path.rpartition("-")[2]


def is_for_first(request):
    return pod_of(request) == "first"


@pytest.mark.parametrize("error", [WEBHOOK_DOWN, FORBIDDEN, Unreachable("refused")], ids=str)
def test_failed_request_is_listed_and_the_others_are_withdrawn(error, capsys):
    cluster = drained_cluster(Fault(PATCH, error, applies=is_for_first))
    assert cluster.drain(withdraw=True, output="json") == 1
    printed = json.loads(capsys.readouterr().out)
    assert (printed["withdrawn"], printed["uncordoned"]) == (2, ["old"])
    (left,) = printed["left"]
    assert (left["name"], error.message in left["reason"]) == ("first", True)


def test_queued_requests_are_withdrawn_before_the_active_one_frees_its_slot():
    cluster = drained_cluster()
    assert cluster.drain(withdraw=True) == 0
    writes = [each for each in cluster.seen if f"{each.call.verb} {each.call.name}" == PATCH]
    assert list(map(pod_of, writes)) == ["first", "second", "active"]


def test_failed_request_is_also_listed_if_the_uncordon_fails(capsys):
    down = Unreachable("refused")
    cluster = drained_cluster(Fault(PATCH, down, applies=is_for_first), Fault("patch nodes", down))
    with pytest.raises(Unreachable):
        cluster.drain(withdraw=True)
    assert "2 requests withdrawn\n  db/first is still requested" in capsys.readouterr().out
