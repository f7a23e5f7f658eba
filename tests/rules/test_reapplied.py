"""An unchanged manifest can be written again, although Usher has mutated its object."""

import json

import pytest

from rules.admission.reapplied import Reapplication, with_own_count
from rules.evaluate import evaluate
from rules.model.facts import NO_FACTS
from rules.mutate import UNCHANGED, MutationPolicy
from rules.pod.responder_lists import OWN_RESPONDERS
from rules.rule_parts.patch import render
from tests.builders.mutation_inputs import EVICTION, REQUEST, request_without_uid, with_requesters
from tests.builders.responder_pods import ADDED, FIRST, SECOND, annotated, with_field
from tests.cases import change
from tests.rules.json_patch import apply_patch
from tests.rules.revising import ANNOTATION, CRD, NATIVE, facts, policy, request, revise

MESH = facts(
    policy("other", ("x.io/y", 2000), podSelector={"matchLabels": {"a": "b"}}),
    policy("mesh", ADDED),
)


def created(manifest, mode, known=MESH, *, has_count=True):
    creation = request("Pod", manifest)
    result = revise(creation, manifest, known, mode)
    if has_count:
        result = with_own_count(creation, manifest, result)
    return apply_patch(manifest, render(result.steps))


def restored(kind, new, old, known=NO_FACTS, enabled=MutationPolicy()):
    result = Reapplication(request(kind, new, old), new, enabled).build_patch(known)
    return apply_patch(new, render(result.steps))


MANIFESTS = [
    pytest.param(annotated(FIRST), CRD, id="annotation"),
    pytest.param(annotated(), CRD, id="no list"),
    pytest.param(with_field(FIRST), NATIVE, id="field"),
    pytest.param(annotated(FIRST), NATIVE, id="annotation in native mode"),
    pytest.param(annotated(), NATIVE, id="no list in native mode"),
]


@pytest.mark.parametrize(("manifest", "mode"), MANIFESTS)
def test_reapplied_pod_manifest_keeps_its_stored_responders_although_policies_have_changed(
    manifest, mode
):
    stored = created(manifest, mode)
    update = request("Pod", manifest, stored)
    assert not evaluate(update).allowed
    assert Reapplication(update, manifest, mode).needed_lookups() == {}
    assert restored("Pod", manifest, stored) == stored
    assert (
        Reapplication(request("Pod", stored, stored), stored, mode).build_patch(MESH) == UNCHANGED
    )


def test_reapplied_pod_manifest_keeps_the_annotation_that_replaces_its_dropped_field():
    stored = created(with_field(FIRST), CRD)
    del stored["spec"]["evictionResponders"]
    annotations = stored["metadata"]["annotations"]
    assert (len(json.loads(annotations[ANNOTATION])), annotations[OWN_RESPONDERS]) == (2, "1")
    assert restored("Pod", with_field(FIRST), stored)["metadata"]["annotations"] == annotations


@pytest.mark.parametrize(("manifest", "mode"), MANIFESTS)
def test_reapplied_pod_of_an_older_release_keeps_responders_only_if_current_policies_match(
    manifest, mode
):
    stored = created(manifest, mode, has_count=False)
    assert restored("Pod", manifest, stored, MESH) == stored
    assert restored("Pod", manifest, stored, facts()) == manifest
    assert restored("Pod", manifest, stored, NO_FACTS) == manifest
    assert restored("Pod", manifest, stored, MESH, MutationPolicy(on=frozenset())) == manifest


@pytest.mark.parametrize("has_count", [True, False])
@pytest.mark.parametrize(("build", "mode"), [(annotated, CRD), (with_field, NATIVE)])
@pytest.mark.parametrize(
    "entries",
    [
        pytest.param([FIRST], id="last own responder removed"),
        pytest.param([], id="all removed"),
        pytest.param([SECOND, FIRST], id="reordered"),
        pytest.param([FIRST, SECOND | {"priority": 8000}], id="priority changed"),
        pytest.param([FIRST, SECOND, {"name": "a.io/b", "priority": 5000}], id="added"),
    ],
)
def test_reapplied_pod_manifest_with_changed_responders_is_still_denied(
    entries, build, mode, has_count
):
    stored = created(build(FIRST, SECOND), mode, has_count=has_count)
    result = restored("Pod", build(*entries), stored, MESH)
    assert result == build(*entries)
    assert not evaluate(request("Pod", result, stored)).allowed


def test_unreadable_annotation_is_not_taken_for_an_empty_list():
    unreadable = {"metadata": {"annotations": {ANNOTATION: "unreadable"}}}
    assert restored("Pod", unreadable, created(annotated(), CRD), MESH) == unreadable


@pytest.mark.parametrize("count", ["", "-1", "many", "9" * 5000], ids=lambda text: text[:4])
def test_invalid_own_responders_count_annotation_is_ignored(count):
    stored = created(annotated(FIRST), CRD)
    stored["metadata"]["annotations"][OWN_RESPONDERS] = count
    assert restored("Pod", annotated(), stored, MESH) == annotated()


def test_webhook_reinvocation_keeps_the_original_count_of_the_pods_own_responders():
    twice = created(created(annotated(FIRST), CRD), CRD, facts(policy("late", ("a.io/b", 2000))))
    assert len(json.loads(twice["metadata"]["annotations"][ANNOTATION])) == 3
    assert restored("Pod", annotated(FIRST), twice) == twice


def test_pod_that_no_policy_selects_gets_no_own_responders_count_annotation():
    assert created(annotated(FIRST), CRD, facts()) == annotated(FIRST)


def test_responders_are_not_restored_on_a_pod_status_update():
    update = request("Pod", annotated(), created(annotated(), CRD), subresource="status")
    assert Reapplication(update, annotated(), CRD).build_patch(MESH) == UNCHANGED


def test_reapplied_request_without_a_pod_uid_gets_the_stored_uid():
    assert not evaluate(request("EvictionRequest", request_without_uid(), REQUEST)).allowed
    assert restored("EvictionRequest", request_without_uid(), REQUEST) == REQUEST
    off = MutationPolicy(on=frozenset())
    assert (
        restored("EvictionRequest", request_without_uid(), REQUEST, enabled=off)
        == request_without_uid()
    )


def test_replaced_request_keeps_the_annotation_that_exempts_it_from_its_ttl():
    stored = change(REQUEST, {"metadata.annotations": {"usher.dev/filled-uid": "true"}}, [])
    assert restored("EvictionRequest", request_without_uid(), stored) == stored


@pytest.mark.parametrize("target", [{"name": "other-0"}, {"name": "web-0", "uid": "other"}])
def test_reapplied_request_for_another_pod_does_not_get_the_stored_uid(target):
    other = change(REQUEST, {"spec.target.pod": target}, [])
    assert restored("EvictionRequest", other, REQUEST) == other


def test_same_requesters_are_trimmed_to_the_same_list_again():
    def written(old):
        new = with_requesters(*["Withdrawn"] * 2, *["Eviction"] * 99)
        result = revise(request("Eviction", new, old, subresource="status"), new)
        return apply_patch(new, render(result.steps))

    stored = written(EVICTION)
    assert len(stored["status"]["requesters"]) == 100
    assert written(stored) == stored
