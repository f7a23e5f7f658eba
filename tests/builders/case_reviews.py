"""The cases of ``tests/cases`` as AdmissionReviews."""

from typing import Any

from tests.builders.reviews import UID
from tests.cases import Case
from webhook.review import resource_plural


def review(case: Case) -> dict[str, Any]:
    """The AdmissionReview with which an API server would ask about ``case``."""
    group, _, version = case.object["apiVersion"].rpartition("/")
    kind = case.object["kind"]
    named = {"group": group, "version": version}
    return {
        "apiVersion": "admission.k8s.io/v1",
        "kind": "AdmissionReview",
        "request": {
            "uid": UID,
            "kind": {**named, "kind": kind},
            "requestKind": {**named, "kind": kind},
            "resource": {**named, "resource": resource_plural(kind)},
            "subResource": case.subresource,
            "operation": case.operation,
            "name": case.object["metadata"].get("name", ""),
            "namespace": "default",
            "userInfo": {"username": case.user.name, "groups": list(case.user.groups)},
            "object": None if case.operation == "DELETE" else case.object,
            "oldObject": case.old_object,
            "options": None,
        },
    }
