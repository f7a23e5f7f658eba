"""The responses to well-formed AdmissionReviews."""

import json
from typing import Any

import pytest

from tests.builders.reviews import (
    UID,
    creation,
    encoded,
    eviction,
    eviction_request,
    heartbeat,
    pod,
    refused_creation,
    review,
)
from tests.webhook.running import Running

EVICTION = ("lifecycle.k8s.io", "v1alpha1", "Eviction")


async def test_allowed_response_is_a_well_formed_admission_review(post) -> None:
    nothing_new = heartbeat("2026-07-01T11:59:00Z")
    answer = await post(nothing_new)
    assert answer.status == 200
    assert answer.headers["Content-Type"] == "application/json"
    assert json.loads(answer.body) == {
        "apiVersion": "admission.k8s.io/v1",
        "kind": "AdmissionReview",
        "response": {"uid": UID, "allowed": True, "auditAnnotations": {"verdict": "allow"}},
    }


@pytest.mark.parametrize("uid", ["a", "ä € 😀", 'quote " back \\ slash', "x" * 1024, "  "])
async def test_the_uid_comes_back_unchanged(post, uid: str) -> None:
    assert (await post(creation(uid=uid))).response["uid"] == uid


async def test_denial_lists_every_violation(post) -> None:
    broken = eviction_request(intent="Evict", requester="acme")
    answer = await post(review("CREATE", broken))
    assert answer.status == 200
    response = answer.response
    status = response["status"]
    assert response["allowed"] is False
    assert status["code"] == 422
    assert status["status"] == "Failure"
    assert status["reason"] == "Invalid"
    details = status["details"]
    assert (details["name"], details["group"], details["kind"]) == (
        "drain-web-0",
        "lifecycle.k8s.io",
        "EvictionRequest",
    )
    assert "retryAfterSeconds" not in details
    causes = {(cause["reason"], cause["field"]) for cause in details["causes"]}
    assert causes == {
        ("FieldValueInvalid", "spec.requester"),
        ("FieldValueNotSupported", "spec.intent"),
    }
    assert all(cause["message"] for cause in details["causes"])
    listed = ", ".join(f"{c['field']}: {c['message']}" for c in details["causes"])
    assert status["message"] == (
        f'EvictionRequest.lifecycle.k8s.io "drain-web-0" is invalid: [{listed}] '
        "(rules prefixed-keys, enum-values)"
    )
    assert response["warnings"] == [
        "denied by rules prefixed-keys, enum-values; see 'usher explain prefixed-keys'"
    ]


async def test_single_cause_is_shown_without_brackets(post) -> None:
    status = (await post(refused_creation())).response["status"]
    (cause,) = status["details"]["causes"]
    assert status["message"] == (
        'EvictionRequest.lifecycle.k8s.io "drain-web-0" is invalid: '
        f"{cause['field']}: {cause['message']} (rule required-fields)"
    )


async def test_denial_names_a_core_kind_without_a_group(post) -> None:
    document = pod(evictionResponders=[{"name": "acme.io/x", "priority": 7}])
    response = (await post(review("CREATE", document, kind=("", "v1", "Pod")))).response
    assert response["status"]["message"].startswith('Pod "web-0" is invalid: ')


async def test_denial_takes_the_name_from_the_object_if_the_request_has_none(post) -> None:
    response = (await post(refused_creation(name=""))).response
    assert response["status"]["details"]["name"] == "drain-web-0"


async def test_guard_violation_is_denied_with_causes(post) -> None:
    new, old = eviction(), eviction()
    old["status"]["conditions"][0]["status"] = "True"
    new["status"]["conditions"][0]["status"] = "Unknown"
    call = review("UPDATE", new, old, kind=EVICTION, subresource="status")
    status = (await post(call)).response["status"]
    rules = (await post(call)).response["auditAnnotations"]["rules"]
    assert "condition-finality" in rules
    assert status["code"] in (403, 422)
    assert status["details"]["causes"]


@pytest.mark.parametrize("call", [creation(), refused_creation(), heartbeat()])
async def test_validating_response_has_no_patch(post, call: Any) -> None:
    response = (await post(call)).response
    assert not {"patch", "patchType"} & response.keys()


@pytest.mark.parametrize("call", [creation(), refused_creation(), heartbeat()])
async def test_the_same_review_gets_the_same_answer(post, call: Any) -> None:
    first, second = await post(call), await post(call)
    assert first.body == second.body
    for key, value in first.response["auditAnnotations"].items():
        assert len(key) <= 63
        assert "/" not in key
        assert len(value.encode()) <= 10 * 1024


async def test_warnings_are_shown_and_do_not_deny(post) -> None:
    response = (await post(heartbeat("2026-07-01T11:59:50Z"))).response
    assert response["allowed"] is True
    assert response["auditAnnotations"]["verdict"] == "allow"
    response = (
        await post(
            review(
                "UPDATE",
                eviction("2026-07-01T12:00:00Z"),
                eviction("2026-07-01T11:59:55Z"),
                kind=EVICTION,
                subresource="status",
            )
        )
    ).response
    assert response["allowed"] is True
    assert len(response["warnings"]) == 1
    assert response["auditAnnotations"]["verdict"] == "warn"
    assert response["auditAnnotations"]["rules"] == "heartbeat-spacing"


@pytest.mark.parametrize(
    ("kind", "resource", "subresource"),
    [
        (("policy", "v1", "Eviction"), "pods", "eviction"),
        (("policy", "v1", "Eviction"), "evictions", ""),
        (("lifecycle.k8s.io", "v1beta7", "Eviction"), "evictions", "status"),
        (("lifecycle.k8s.io", "v1alpha1", "Eviction"), "widgets", "status"),
        (("lifecycle.k8s.io", "v1alpha1", "Eviction"), "evictions", "scale"),
        (("", "v1", "Pod"), "pods", "ephemeralcontainers"),
        (("acme.io", "v1", "Widget"), "widgets", ""),
        (("", "", ""), "", ""),
    ],
)
@pytest.mark.parametrize("document", [{"spec": 7}, 7, "x", [], None])
async def test_unrelated_resources_are_admitted(
    post, kind: tuple[str, str, str], resource: str, subresource: str, document: Any
) -> None:
    call = review("UPDATE", None, None, kind=kind, resource=resource, subresource=subresource)
    call["request"]["object"] = call["request"]["oldObject"] = document
    answer = await post(call)
    assert answer.status == 200
    assert answer.response["allowed"] is True


@pytest.mark.parametrize("operation", ["DELETE", "CONNECT"])
async def test_deletions_and_connections_are_admitted(post, operation: str) -> None:
    old = eviction_request(requester=[]) if operation == "DELETE" else None
    answer = await post(review(operation, None, old))
    assert answer.status == 200
    assert answer.response["allowed"] is True


async def test_delete_collection_without_a_name_is_admitted(post) -> None:
    assert (await post(review("DELETE", None, eviction_request(), name=None))).response["allowed"]


async def test_removing_a_finalizer_is_never_blocked(post) -> None:
    old = eviction_request(intent="", requester="")
    old["metadata"] |= {"deletionTimestamp": "2026-07-01T11:00:00Z", "finalizers": ["acme.io/x"]}
    new = eviction_request(intent="", requester="")
    new["metadata"] |= {"deletionTimestamp": "2026-07-01T11:00:00Z"}
    assert (await post(review("UPDATE", new, old))).response["allowed"] is True


@pytest.mark.parametrize("empty", [None, [], "absent"])
async def test_null_empty_and_absent_mean_the_same(post, empty: Any) -> None:
    new, old = eviction(), eviction()
    for document, value in ((new, empty), (old, [])):
        for field in ("requesters", "targetResponders", "responders", "conditions"):
            document["status"][field] = value
            if value == "absent":
                del document["status"][field]
    call = review("UPDATE", new, old, kind=EVICTION, subresource="status")
    assert (await post(call)).response["allowed"] is True


async def test_unknown_json_fields_are_ignored(post) -> None:
    call = creation(newMember={"x": [1]}, requestResource=7)
    call["response"] = {"uid": "old"}
    call["request"]["object"]["spec"]["newField"] = 1
    assert (await post(call)).response["allowed"] is True


@pytest.mark.parametrize(
    "info",
    [
        None,
        [],
        "jane",
        {},
        {"username": 7},
        {"username": "jane", "groups": "admins"},
        {"username": "jane", "groups": [7]},
        {"username": "jane", "uid": {}},
        {"username": "", "extra": 7},
    ],
)
async def test_malformed_user_info_does_not_fail_the_request(post, info: Any) -> None:
    answer = await post(creation(userInfo=info))
    assert answer.status == 200
    assert answer.response["allowed"] is True


@pytest.mark.parametrize(
    "content_type",
    [
        "application/json",
        "application/json; charset=utf-8",
        'Application/JSON;charset="UTF-8"',
        "application/json; odata=verbose",
    ],
)
async def test_json_content_type_variants_are_accepted(post, content_type: str) -> None:
    answer = await post(creation(), headers={"Content-Type": content_type})
    assert answer.response["allowed"] is True


def test_response_has_length_and_date_but_no_server_header(site: Running) -> None:
    body = encoded(creation())
    answer = site.call(data=body)
    assert answer.headers["Content-Length"] == str(len(answer.body))
    assert "Server" not in answer.headers
    assert "Location" not in answer.headers
    assert "Date" in answer.headers
