"""What remains of an object with undecodable fields, and what such a policy does."""

import json
from datetime import timedelta

import pytest

from drain.hold.conditions import policy_waits
from drain.hold.decoding import decode_damaged_hold
from drain.hold.phases import Step, take_step
from rules.model.api import Eviction, ObjectMeta, ResponderStatus
from rules.model.decode import DecodeError
from rules.model.partial_decoding import decode_partially
from rules.model.policies import ClusterResponderPolicy, ResponderPolicy, policy_selects_pod
from rules.policy.reading import read_policies
from rules.policy.stored import decode_errors
from rules.warnings.empty_fields import read_stored_policy
from rules.warnings.policy_status import validation_errors
from tests.builders.reviews import NOW

DEEP = json.loads('{"f:a":' * 200 + "{}" + "}" * 200)
RESPONDERS = [{"name": "acme.io/x", "priority": 1000}]


@pytest.fixture(params=[dict, lambda each: json.dumps(each).encode()], ids=["parsed", "bytes"])
def form(request):
    return request.param


def test_only_the_undecodable_field_of_a_list_item_is_left_out(form):
    reports = [{"name": "a", "startTime": "noon"}, {"name": "b"}]
    eviction, (field,) = decode_partially(Eviction, form({"status": {"responders": reports}}))
    assert eviction.status.responders == (ResponderStatus("a"), ResponderStatus("b"))
    assert (field.error.field, field.value) == ("status.responders[0].startTime", "noon")


@pytest.mark.parametrize(
    ("document", "path"),
    [
        ({"metadata": 7}, "metadata"),
        ({"metadata": {"labels": {"a": 7}}}, "metadata.labels.a"),
        ({"status": {"responders": {}}}, "status.responders"),
        ({"status": {"responders": [7]}}, "status.responders[0]"),
        ({"status": {"responders": [{"name": 7}] * 101}}, "status.responders[0].name"),
    ],
)
def test_value_without_readable_parts_is_left_out_as_a_whole(form, document, path):
    eviction, (field,) = decode_partially(Eviction, form(document))
    assert (eviction, field.error.field) == (Eviction(), path)


@pytest.mark.parametrize("document", [b"[]", b"null", b"{", None, [1]])
def test_anything_but_an_object_is_an_error(document):
    with pytest.raises(DecodeError):
        decode_partially(Eviction, document)


def test_call_resumes_a_hold_with_an_unknown_phase_and_an_undecodable_field(form):
    status = {"phase": "Odd", "reason": "kept", "workload": {"ready": 2**63 - 1}}
    hold = take_step(decode_damaged_hold(form({"status": status}), NOW), Step.HOLD)
    assert (hold.is_waiting, hold.status.reason, hold.status.workload.ready) == (True, "kept", 0)


def policy(metadata=None, status=None, **spec):
    selector = {"matchLabels": {"app": "db"}}
    return {
        "metadata": {"name": "p", **(metadata or {})},
        "spec": {"podSelector": selector, "wait": {"atMost": "1h"}, **spec},
        "status": status or {},
    }


@pytest.mark.parametrize(
    ("wait", "path"),
    [
        ({"atMost": "1h", "until": {"httpGet": {"port": 2**33}}}, "spec.wait.until.httpGet.port"),
        ({"atMost": "1h", "minAge": 5}, "spec.wait.minAge"),
        ("long", "spec.wait"),
    ],
)
def test_undecodable_wait_holds_as_an_invalid_one(form, wait, path):
    document = policy(wait=wait, responders=RESPONDERS)
    stored = read_stored_policy(ResponderPolicy, form(document)).policy
    (found,) = policy_waits([stored])
    assert (found.error.field, found.at_most) == (path, timedelta.max)
    assert next(validation_errors(stored)).startswith(f"{path}: Invalid value")
    assert decode_errors(stored) == (found.error,)
    assert not policy_selects_pod(stored, {"app": "web"}, {})
    assert read_policies(ResponderPolicy, [document]) == (stored,)


@pytest.mark.parametrize(
    ("spec", "pod_labels", "namespace_labels"),
    [
        ({"podSelector": {"matchLabels": {"app": 7}}}, {}, {"team": "a"}),
        ({"namespaceSelector": []}, {"app": "db"}, {}),
        ({"responders": [{"name": "acme.io/x", "priority": "1"}]}, {"app": "db"}, {"team": "a"}),
    ],
)
def test_policy_with_another_undecodable_field_holds_but_adds_no_responders(
    form, spec, pod_labels, namespace_labels
):
    document = policy(**{"namespaceSelector": {"matchLabels": {"team": "a"}}, **spec})
    stored = read_stored_policy(ClusterResponderPolicy, form(document)).policy
    assert policy_selects_pod(stored, pod_labels, namespace_labels)
    assert not policy_selects_pod(stored, {}, {})
    assert stored.spec.wait.at_most == "1h"
    assert next(validation_errors(stored)).startswith(f"spec.{next(iter(spec))}")
    assert read_policies(ClusterResponderPolicy, [document]) == ()


@pytest.mark.parametrize("status", [{}, {"matchedPods": 2**40}])
def test_metadata_and_status_neither_invalidate_a_policy_nor_stay_in_memory(form, status):
    metadata = {
        "annotations": {"a": "x" * 1000},
        "labels": {"a": "b"},
        "finalizers": ["acme.io/keep"],
        "managedFields": [{"fieldsV1": DEEP}],
    }
    stored = read_stored_policy(ResponderPolicy, form(policy(metadata, status))).policy
    assert stored.metadata == ObjectMeta(name="p")
    assert list(validation_errors(stored)) == []
