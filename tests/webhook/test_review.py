"""The size limits of responses, and the decoding of reviews without a server."""

import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rules.evaluate import ADMITTED, Verdict, Violation
from rules.field import FieldError, Path, forbidden, invalid, required
from rules.model.decode import DecodeError
from rules.rule import DenialReason, Enforcement
from rules.text.texts import printable
from tests.builders.reviews import NOW, creation, encoded, review
from webhook.response import MAX_ANNOTATION, encode, respond, truncate_warnings
from webhook.review import Review, decode


def read(document: Any) -> Review:
    return decode(encoded(document), NOW)


def broken(
    *errors: FieldError,
    enforcement: Enforcement = Enforcement.DENY,
    outcome: DenialReason = DenialReason.INVALID,
) -> Verdict:
    return Verdict(tuple(Violation("some-rule", error, enforcement, outcome) for error in errors))


def test_decode_error_names_the_field_path() -> None:
    (error,) = read(review("CREATE", {"spec": {"target": {"pod": {"uid": 7}}}})).type_errors
    assert str(error) == "spec.target.pod.uid: Invalid value: 7: must be a string"
    with pytest.raises(DecodeError, match=r"^request\.object\.metadata\.uid: must be a string"):
        read(review("CREATE", {"metadata": {"uid": 7}}, kind=("", "v1", "Pod")))
    with pytest.raises(DecodeError, match=r"^request\.uid: must not be empty$"):
        read(creation(uid=""))
    with pytest.raises(DecodeError, match=r"^must be one AdmissionReview object$"):
        read([])
    with pytest.raises(DecodeError, match=r"^request\.object: must be an object$"):
        read(creation() | {"request": creation()["request"] | {"object": 7}})


def test_forbidden_write_gets_a_forbidden_status_and_message() -> None:
    verdict = broken(forbidden(Path("status"), "may not"), outcome=DenialReason.FORBIDDEN)
    status = respond(read(creation()), verdict)["response"]["status"]
    assert status["code"] == 403
    assert status["reason"] == "Forbidden"
    assert status["message"] == (
        'evictionrequests.lifecycle.k8s.io "drain-web-0" is forbidden: status: Forbidden: may not'
        " (rule some-rule)"
    )
    assert status["details"]["causes"] == [
        {"reason": "FieldValueForbidden", "message": "Forbidden: may not", "field": "status"}
    ]


def test_write_that_is_both_invalid_and_forbidden_gets_422() -> None:
    violations = (
        *broken(forbidden(Path("a"), "x"), outcome=DenialReason.FORBIDDEN).violations,
        *broken(required(Path("b"))).violations,
    )
    status = respond(read(creation()), Verdict(violations))["response"]["status"]
    assert status["code"] == 422
    assert [cause["field"] for cause in status["details"]["causes"]] == ["a", "b"]


def test_duplicate_errors_appear_once_in_the_message() -> None:
    verdict = broken(required(Path("a")), required(Path("a")))
    status = respond(read(creation()), verdict)["response"]["status"]
    assert status["message"].endswith(f"is invalid: {required(Path('a'))} (rule some-rule)")


def test_denials_carry_warnings_too() -> None:
    violations = (
        *broken(required(Path("a"))).violations,
        *broken(required(Path("b")), enforcement=Enforcement.WARN).violations,
        *broken(required(Path("c")), enforcement=Enforcement.AUDIT).violations,
    )
    response = respond(read(creation()), Verdict(violations))["response"]
    assert response["allowed"] is False
    assert response["warnings"] == [
        "denied by rule some-rule; see 'usher explain some-rule'",
        f"{required(Path('b'))} (rule some-rule)",
    ]
    assert len(response["status"]["details"]["causes"]) == 1
    noted = json.loads(response["auditAnnotations"]["violations"])
    assert [(each["field"], each["enforcement"]) for each in noted] == [
        ("a", "deny"),
        ("b", "warn"),
        ("c", "audit"),
    ]


@given(st.lists(st.text(max_size=400), max_size=60))
def test_warnings_stay_within_the_api_servers_size_limits(messages: list[str]) -> None:
    shown = truncate_warnings(messages)
    assert len(shown) == len(set(shown))
    assert sum(map(len, shown)) <= 4096
    assert all(len(text) <= 1024 and printable(text) == text for text in shown)
    wanted = dict.fromkeys(printable(message) for message in messages)
    if len(shown) < len(wanted) and shown:
        lost = shown[-1].startswith("… and ")
        assert lost or any(text.endswith("…") for text in shown)


def test_truncated_warnings_are_marked_with_an_ellipsis() -> None:
    (shown,) = truncate_warnings(["x" * 3000 + "; remedy"])
    assert shown == "x" * 511 + "…" + "x" * 504 + "; remedy"
    assert truncate_warnings(["x" * 300 + "; remedy"]) == ["x" * 300 + "; remedy"]
    shown_ = truncate_warnings(f"{number:03}" + "x" * 250 for number in range(40))
    assert sum(map(len, shown_)) <= 4096
    assert shown_[-1] == f"… and {40 - len(shown_) + 1} more warnings"
    exactly_full = truncate_warnings(f"{number:03}" + "x" * 253 for number in range(17))
    assert len(exactly_full) == 16
    assert exactly_full[-1] == "… and 2 more warnings"
    assert truncate_warnings([]) == []
    assert truncate_warnings(["a", "a"]) == ["a"]


def test_long_names_and_messages_are_truncated() -> None:
    endless = "x" * 1_000_000
    errors = [invalid(Path(endless).at(number), endless, endless) for number in range(200)]
    answer = encode(read(creation(name=endless)), broken(*errors))
    assert len(answer) < 500_000
    response = json.loads(answer)["response"]
    assert response["status"]["details"]["name"].endswith("x…")
    assert json.loads(response["auditAnnotations"]["violations"])[0]["message"].endswith("x…")


def test_control_characters_in_warnings_are_escaped() -> None:
    assert truncate_warnings(["a\nb\x1b[0m\x7f\x9b ä"]) == [r"a\x0ab\x1b[0m\x7f\x9b ä"]


@given(st.integers(1, 400), st.text(max_size=300))
def test_audit_annotations_are_size_limited_and_omit_field_values(count: int, detail: str) -> None:
    errors = [invalid(Path("spec.field").at(number), "SECRET", detail) for number in range(count)]
    verdict = broken(*errors)
    annotations = respond(read(creation()), verdict)["response"]["auditAnnotations"]
    assert all(len(key) <= 63 and "/" not in key for key in annotations)
    assert all(len(value.encode()) <= MAX_ANNOTATION for value in annotations.values())
    noted = json.loads(annotations["violations"])
    omitted = noted[-1].get("omitted", 0)
    assert len(noted) - bool(omitted) + omitted == count
    assert "SECRET" not in annotations["violations"]


@pytest.mark.parametrize("verdict", [ADMITTED, broken(invalid(Path("a"), "ü\u2028", "x"))])
def test_encoded_response_equals_the_response_object(verdict: Verdict) -> None:
    asked = read(creation())
    assert json.loads(encode(asked, verdict)) == respond(asked, verdict)


def test_the_object_of_a_deletion_is_not_read() -> None:
    asked = read(review("DELETE", None, {"spec": "not even a spec"}))
    assert asked.request is not None
    assert asked.request.object is None
    assert asked.request.old_object is None


def test_user_name_namespace_and_dry_run_are_read_from_the_review() -> None:
    request = read(creation(dryRun=True)).request
    assert request is not None
    assert (request.user.name, request.user.groups) == ("jane", ("system:authenticated",))
    assert (request.name, request.namespace, request.dry_run) == ("drain-web-0", "default", True)
    assert request.now == NOW
