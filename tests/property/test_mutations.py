"""Properties of every mutation, for any object, policies and cluster."""

import copy
import json
from contextlib import suppress
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from rules.evaluate import evaluate
from rules.model.api import MAX_POD_RESPONDERS, MAX_REQUESTERS
from rules.model.decode import DecodeError, decode_responders
from rules.model.facts import NATIVE_RESPONDERS, Facts, LivePod
from rules.model.request import Request
from rules.mutate import MUTATIONS, MutationPolicy
from rules.rule_parts.mutation import ApiMode
from rules.rule_parts.patch import render
from tests.property.strategies import DOCUMENTS
from tests.rules.json_patch import apply_patch
from tests.rules.revising import ANNOTATION, CRD, UID, Json, facts, policy, read, request, revise
from tests.vectors import BUILT_IN_ONLY

pytestmark = pytest.mark.slow

NAMES = st.sampled_from([f"{chr(97 + number)}.acme.io/x" for number in range(14)])
ENTRIES = st.lists(
    st.builds(
        lambda name, priority, extra: {"name": name, "priority": priority, **extra},
        NAMES,
        st.integers(1000, 100_000) | st.integers(0, 999),
        st.just({}) | st.just({"x-unknown": [1]}),
    ),
    max_size=11,
)
LABELS = st.dictionaries(st.sampled_from(["app", "tier"]), st.sampled_from(["", "a", "b"]))
SELECTORS = st.builds(lambda labels: {"matchLabels": labels}, LABELS)
SETTINGS = st.builds(MutationPolicy, st.just(frozenset(MUTATIONS)), st.sampled_from(ApiMode))


@st.composite
def pods(draw: st.DrawFn) -> Json:
    """Return a valid or invalid pod, with unknown fields."""
    metadata: Json = {"name": "db-0", "labels": draw(LABELS), "managedFields": [{"manager": "x"}]}
    spec: Json = {"containers": [{"name": "db", "x": {"~/": 1}}]}
    if draw(st.booleans()):
        spec["evictionResponders"] = draw(ENTRIES)
    annotations: dict[str, str] = draw(st.dictionaries(st.sampled_from(["a/b", "c~d"]), st.text()))
    if draw(st.booleans()):
        annotations[ANNOTATION] = draw(ENTRIES.map(json.dumps) | st.just("?"))
    if annotations or draw(st.booleans()):
        metadata["annotations"] = annotations
    if draw(st.integers(0, 9)) == 0:
        spec["schedulingGroup"] = {"podGroupName": "g"}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec, "x": 1}


@st.composite
def clusters(draw: st.DrawFn) -> Facts:
    """Return what a cluster with up to six policies answers."""
    policies = []
    for number in range(draw(st.integers(0, 6))):
        spec = {"responders": draw(ENTRIES), "podSelector": draw(SELECTORS)}
        if draw(st.booleans()):
            spec["namespaceSelector"] = draw(SELECTORS)
        policies.append(policy(f"p{number}", **spec))
    return facts(*policies, labels=draw(LABELS), native=draw(st.booleans()))


def create(pod: Json, known: Facts, how: MutationPolicy) -> Json:
    document = read(pod)
    before = json.dumps(document)
    revision = revise(request("Pod", document), document, known, how)
    assert json.dumps(document) == before
    assert bool(revision.steps) is bool(revision.made)
    changed: Json = apply_patch(pod, render(revision.steps))
    return changed


def is_valid(asked: Request) -> bool:
    return evaluate(asked, BUILT_IN_ONLY).allowed


def lists(pod: Json) -> list[list[Any]]:
    """Return both lists of a pod's responders; an unreadable annotation has none."""
    text = pod["metadata"].get("annotations", {}).get(ANNOTATION, "[]")
    annotated = json.loads(text) if text != "?" else []
    return [pod["spec"].get("evictionResponders", []), annotated]


@given(pods(), clusters(), SETTINGS)
def test_responder_registration_is_idempotent(pod: Json, known: Facts, how: MutationPolicy) -> None:
    once = create(pod, known, how)
    assert create(once, known, how) == once


@given(pods(), clusters(), SETTINGS)
def test_valid_pod_stays_valid_after_mutation(pod: Json, known: Facts, how: MutationPolicy) -> None:
    created = create(pod, known, how)
    if is_valid(request("Pod", read(pod))):
        assert is_valid(request("Pod", read(created)))


def names(entries):
    return [entry["name"] for entry in entries]


def has_native_api(known, how):
    if how.mode is ApiMode.AUTO:
        return known.has_native_api(NATIVE_RESPONDERS)
    return how.mode is ApiMode.NATIVE


POD_WITH_BOTH_LISTS = {
    "metadata": {"annotations": {ANNOTATION: '[{"name": "c.acme.io/x", "priority": 3000}]'}},
    "spec": {"evictionResponders": [{"name": "a.acme.io/x", "priority": 1000}]},
}


@given(pods(), clusters(), SETTINGS)
@example(POD_WITH_BOTH_LISTS, facts(policy("p", ("a.acme.io/x", 1000))), CRD)
@example(POD_WITH_BOTH_LISTS, facts(policy("p", ("b.acme.io/x", 2000))), CRD)
def test_mutation_only_appends_to_one_responder_list_and_copies_a_field_that_is_dropped(
    pod: Json, known: Facts, how: MutationPolicy
) -> None:
    created = create(pod, known, how)
    native, annotated = lists(pod)
    new_native, new_annotated = lists(created)
    own = native or annotated
    grown = [(old, new) for old, new in zip(lists(pod), lists(created), strict=True) if old != new]
    if native and new_annotated != annotated:
        grown.pop()
        assert not has_native_api(known, how)
        only_annotated = [name for name in names(annotated) if name not in names(new_native)]
        assert new_annotated[: len(new_native)] == new_native
        assert names(new_annotated[len(new_native) :]) == only_annotated
    assert len(grown) <= 1
    for _, new in grown:
        assert new[: len(own)] == own
        assert len(own) < len(new) <= MAX_POD_RESPONDERS
        assert "schedulingGroup" not in pod["spec"]
    for each in (old := copy.deepcopy(pod), created):
        each["spec"].pop("evictionResponders", None)
        annotations = each["metadata"].setdefault("annotations", {})
        annotations.pop(ANNOTATION, None)
    assert created == old


@given(pods(), clusters())
def test_field_and_annotation_get_the_same_responders(pod: Json, known: Facts) -> None:
    native = create(pod, known, MutationPolicy(mode=ApiMode.NATIVE))
    crd = create(pod, known, MutationPolicy(mode=ApiMode.CRD))
    if native != pod and not lists(pod)[0]:
        text = crd["metadata"]["annotations"][ANNOTATION]
        assert json.loads(text) == native["spec"]["evictionResponders"]
        assert decode_responders(text)


@given(st.lists(st.sampled_from(["Eviction", "Withdrawn", "", "?"]), max_size=130))
def test_trimming_keeps_every_active_requester(intents: list[str]) -> None:
    document = {
        "metadata": {"name": "e"},
        "status": {
            "requesters": [
                {"name": f"r{number}.acme.io/x", "intent": intent, "x": number}
                for number, intent in enumerate(intents)
            ],
            "x": 1,
        },
    }

    def write(new: Json) -> Json:
        asked = request("Eviction", new, {"metadata": {"name": "e"}}, subresource="status")
        changed: Json = apply_patch(new, render(revise(asked, new).steps))
        return changed

    trimmed = write(document)
    assert write(trimmed) == trimmed
    kept = trimmed["status"].pop("requesters")
    withdrawn = intents.count("Withdrawn")
    assert len(kept) == max(min(len(intents), MAX_REQUESTERS), len(intents) - withdrawn)
    written = document["status"].pop("requesters")
    gone = [entry for entry in written if entry not in kept]
    assert kept == [entry for entry in written if entry in kept]
    firsts = [entry for entry in written if entry["intent"] == "Withdrawn"]
    assert gone == firsts[: len(gone)]
    assert trimmed == document


@given(st.sampled_from(["EvictionRequest", "Eviction", "Pod", "ResponderPolicy"]), DOCUMENTS)
def test_any_decodable_document_is_mutated_idempotently(kind: str, document: Json) -> None:
    known = facts(policy("a", ("acme.io/x", 1000)), pods={"x": LivePod(UID)})
    for old, subresource in ((None, ""), ({}, ""), ({}, "status")):
        with suppress(DecodeError):  # any other exception is a fault
            value = read(document)
            asked = request(kind, value, old, subresource=subresource)
            changed = apply_patch(value, render(revise(asked, value, known).steps))
            again = request(kind, changed, old, subresource=subresource)
            assert revise(again, changed, known).steps == ()
