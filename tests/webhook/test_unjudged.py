"""The answer to a hand-written review says what the rules did not judge."""

import copy
import json

import pytest

from rules import FAMILIES
from tests.builders import reviews
from tests.cases import change
from tests.examples.shell import ROOT


def example(name, changes=None):
    review = json.loads((ROOT / f"examples/families/{name}.json").read_text("utf-8"))
    review["request"] = change(review["request"], changes or {})
    return review


def with_all_envelope_fields(review):
    request = review["request"]
    group, version, kind = request["kind"].values()
    request["resource"] = {"group": group, "version": version, "resource": f"{kind.lower()}s"}
    request |= {"name": request["object"]["metadata"]["name"], "dryRun": False}
    return review


def without_each_field(value):
    """Yield the path of each field of the envelope, and a copy of the review without it."""
    for key, member in value.items():
        yield key, {name: each for name, each in value.items() if name != key}
        if isinstance(member, dict) and key not in ("object", "oldObject"):
            for path, rest in without_each_field(member):
                yield f"{key}.{path}", value | {key: rest}


async def response_to(post, review):
    answer = await post(review)
    assert answer.status == 200, answer.body
    return json.loads(answer.body)["response"]


@pytest.mark.parametrize("family", FAMILIES)
async def test_invalid_example_is_never_plainly_allowed_for_lack_of_a_field(post, family):
    review = with_all_envelope_fields(example(family))
    # With this field, a skipped guard gives no warning that could hide a missing one.
    review["request"]["requestKind"] = copy.copy(review["request"]["kind"])
    assert not (await response_to(post, review))["allowed"]
    for path, incomplete in without_each_field(review):
        answer = await post(incomplete)
        if answer.status != 400:
            response = json.loads(answer.body)["response"]
            assert not response["allowed"] or "judged" in response["warnings"][0], path


EVICTION_KIND = '{"group": "lifecycle.k8s.io", "version": "v1alpha1", "kind": "Eviction"}'


@pytest.mark.parametrize(
    ("changes", "advice"),
    [
        ({"kind": {}}, f"request.kind must be {EVICTION_KIND}"),
        ({"kind.group": "lifecycle"}, f"request.kind must be {EVICTION_KIND}"),
        ({"kind.version": "v1", "object.apiVersion": ""}, f"request.kind must be {EVICTION_KIND}"),
        ({"kind": {}, "object.kind": ""}, "request.kind must have the object's group"),
        ({"kind.kind": "Evicton", "object.kind": "Evicton"}, "must be Eviction or EvictionRequest"),
        ({"resource": {"resource": "evictions"}}, 'request.resource must be {"group": "lifecycle'),
        ({"subResource": "Status"}, "request.subResource must be 'status' or empty"),
        ({"operation": "CREATE"}, "'status' needs the operation UPDATE"),
        ({"operation": "CONNECT"}, "must be CREATE, UPDATE or DELETE"),
    ],
)
async def test_warning_says_how_to_correct_the_envelope(post, changes, advice):
    response = await response_to(post, example("single-active", changes))
    (warning,) = response["warnings"]
    assert response["allowed"]
    assert warning.startswith("nothing was judged: ")
    assert advice in warning


@pytest.mark.parametrize("operation", ["CREATE", "UPDATE"])
async def test_ignored_status_is_allowed_with_its_violations_as_warnings(post, operation):
    review = example("single-active", {"subResource": "", "operation": operation})
    response = await response_to(post, review)
    assert response["allowed"]
    assert "request.subResource 'status'" in response["warnings"][0]
    assert "only one responder may be 'Active'" in response["warnings"][1]


async def test_changed_spec_in_a_status_update_is_named(post):
    response = await response_to(post, example("immutability", {"subResource": "status"}))
    assert response["allowed"]
    assert response["warnings"][0].startswith("the spec was not judged")


async def test_skipped_guard_is_named_only_to_a_person(post):
    review = example("valid")
    (warning,) = (await response_to(post, review))["warnings"]
    assert "responder-identity" in warning
    review["request"]["requestKind"] = review["request"]["kind"]
    assert "warnings" not in await response_to(post, review)


@pytest.mark.parametrize(
    ("operation", "kind", "resource", "subresource"),
    [
        ("CREATE", ("", "v1", "ConfigMap"), "configmaps", ""),
        ("DELETE", ("", "v1", "ConfigMap"), "configmaps", ""),
        ("CREATE", ("policy", "v1", "Eviction"), "pods", "eviction"),
        ("CREATE", ("usher.dev", "v1alpha1", "EvictionHold"), "evictionholds", ""),
        ("CREATE", ("batch.volcano.sh", "v1alpha1", "Job"), "jobs", ""),
        ("UPDATE", ("", "v1", "Pod"), "pods", "ephemeralcontainers"),
        ("UPDATE", ("autoscaling", "v1", "Scale"), "deployments", "scale"),
        ("CONNECT", ("", "v1", "PodExecOptions"), "pods", "exec"),
    ],
)
async def test_review_of_a_wider_registration_gets_no_warning(
    post, operation, kind, resource, subresource
):
    subject = {"apiVersion": "/".join(filter(None, kind[:2])), "kind": kind[2]}
    new = None if operation == "DELETE" else subject
    review = reviews.review(
        operation, new, subject, kind=kind, resource=resource, subresource=subresource
    )
    assert "warnings" not in await response_to(post, review)


@pytest.mark.parametrize("changes", [{}, {"operation": "CREATE", "subResource": ""}])
async def test_denial_for_a_missing_user_names_one_who_is_admitted(post, changes):
    changes = changes | {"userInfo": {}, "object.status": {}, "oldObject.status": {}}
    if "operation" not in changes:
        changes["object.status"] = {"observedGeneration": 1}
    denial = (await response_to(post, example("valid", changes)))["status"]["message"]
    assert "without userInfo.username" in denial
    advised = {"userInfo": {"username": denial.partition("such as '")[2].partition("'")[0]}}
    assert (await response_to(post, example("valid", changes | advised)))["allowed"]


REQUESTERS = [{"name": f"acme.io/q{number}", "intent": "Eviction"} for number in range(101)]


@pytest.mark.parametrize(
    ("subresource", "field", "value", "rule"),
    [
        ("status", "status.targetResponders[0].priority", 200000, "maximum-values"),
        ("status", "status.requesters", REQUESTERS, "max-items"),
        ("", "status.requesters", REQUESTERS, "max-items"),
        ("", "spec.target.pod.uid", "1234", "uuid-format"),
    ],
)
async def test_violation_in_both_objects_is_allowed_with_one_warning(
    post, subresource, field, value, rule
):
    changes = {f"object.{field}": value, f"oldObject.{field}": value, "subResource": subresource}
    response = await response_to(post, example("valid", changes))
    assert response["allowed"]
    assert sum(f"(rule {rule})" in each for each in response["warnings"]) == 1


@pytest.mark.parametrize("family", ["list-lengths", "priority-range", "reserved-band"])
async def test_unchanged_violation_is_named_only_to_a_person(post, family):
    review = example(family, {"operation": "UPDATE"})
    review["request"]["oldObject"] = review["request"]["object"]
    response = await response_to(post, review)
    assert response["allowed"]
    assert response["warnings"][0].startswith("not judged, because oldObject has it too: ")
    review["request"]["requestKind"] = review["request"]["kind"]
    assert "warnings" not in await response_to(post, review)


async def test_denied_violation_in_both_objects_is_not_called_unjudged(post):
    review = example("single-active")
    review["request"]["oldObject"] = review["request"]["object"]
    response = await response_to(post, review)
    assert not response["allowed"]
    assert "not judged" not in str(response["warnings"])
