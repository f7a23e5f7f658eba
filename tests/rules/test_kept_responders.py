"""A ServiceAccount's change to a pod's responders is undone, and the rest of its write is kept."""

import json

import pytest

from rules.admission.kept_responders import keep_stored_responders
from rules.evaluate import EnforcementPolicy, evaluate
from rules.model.request import User
from rules.mutate import UNCHANGED
from rules.rule_parts.patch import render
from tests.rules.json_patch import apply_patch
from tests.rules.revising import ANNOTATION, request

OPERATOR = User("system:serviceaccount:databases:operator")
FIRST = [{"name": "db.acme.io/failover", "priority": 10000}]
SECOND = [{"name": "mesh.acme.io/drain", "priority": 5000}]
TEXT = json.dumps(FIRST)


def pod(annotation=None, field=(), **other_annotations):
    annotations = other_annotations | ({} if annotation is None else {ANNOTATION: annotation})
    metadata = {"name": "db-1"} | ({"annotations": annotations} if annotations else {})
    return {"metadata": metadata, "spec": {"evictionResponders": list(field)}}


def update(new, old, subresource="", user=OPERATOR):
    return request("Pod", new, old, subresource=subresource)._replace(user=user)


def patched(new, old, subresource=""):
    result = keep_stored_responders(update(new, old, subresource), EnforcementPolicy())
    return apply_patch(new, render(result.steps))


@pytest.mark.parametrize("subresource", ["", "status"])
@pytest.mark.parametrize(
    ("stored", "written"),
    [
        pytest.param(None, TEXT, id="added"),
        pytest.param(TEXT, json.dumps(SECOND), id="altered"),
        pytest.param(TEXT, None, id="removed"),
        pytest.param(TEXT, "[]", id="emptied"),
        pytest.param(None, "unreadable", id="unreadable added"),
        pytest.param(TEXT, "unreadable", id="made unreadable"),
        pytest.param("unreadable", TEXT, id="repaired"),
        pytest.param(TEXT, json.dumps([{}] * 2000), id="too long"),
    ],
)
def test_annotation_is_restored_and_the_result_is_admitted(stored, written, subresource):
    new, old = pod(written, team="shop"), pod(stored)
    assert not evaluate(update(new, old, subresource)).allowed
    result = patched(new, old, subresource)
    assert result == pod(stored, team="shop")
    assert evaluate(update(result, old, subresource)).allowed
    assert (
        keep_stored_responders(update(result, old, subresource), EnforcementPolicy()) == UNCHANGED
    )


def test_annotation_is_restored_if_it_was_the_pods_only_one():
    assert patched(pod(), pod(TEXT)) == pod(TEXT)


@pytest.mark.parametrize(("stored", "written"), [([], FIRST), (FIRST, SECOND), (FIRST, [])])
def test_native_field_is_restored(stored, written):
    assert patched(pod(field=written), pod(field=stored)) == pod(field=stored)


def test_both_lists_are_restored_together():
    assert patched(pod(field=SECOND), pod(TEXT, FIRST)) == pod(TEXT, FIRST)


@pytest.mark.parametrize(
    "write",
    [
        pytest.param(update(pod(TEXT), pod(), user=User("jane")), id="person"),
        pytest.param(update(pod(TEXT), pod(), user=None), id="no user"),
        pytest.param(update(pod("unreadable"), None), id="creation"),
        pytest.param(update(pod(json.dumps(FIRST, indent=2)), pod(TEXT)), id="same list"),
        pytest.param(update(pod(), pod("unreadable")), id="unreadable removed"),
        pytest.param(update(pod(), pod(field=FIRST), "status"), id="spec of a status update"),
        pytest.param(
            request(
                "Deployment", {"spec": {"template": pod("unreadable")}}, {"spec": {"template": {}}}
            )._replace(user=OPERATOR),
            id="template",
        ),
    ],
)
def test_stored_responders_are_not_restored_for_other_kinds_of_pod_writes(write):
    assert keep_stored_responders(write, EnforcementPolicy()) == UNCHANGED


def test_stored_responders_are_not_restored_in_audit_only_mode():
    write = update(pod(TEXT), pod())
    assert keep_stored_responders(write, EnforcementPolicy(audit_only=True)) == UNCHANGED


def test_denial_of_a_persons_update_names_mutating_webhooks_only_for_the_annotation():
    denied = evaluate(
        update(pod(TEXT, FIRST), pod(), user=User("jane")), EnforcementPolicy()
    ).denied
    native, annotated = (each.error.detail for each in denied)
    assert native == "field is immutable"
    assert annotated.startswith("field is immutable; if a mutating webhook sets this annotation")
