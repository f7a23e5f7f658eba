"""Each mutation: what it changes, what it leaves alone, what it asks."""

import importlib
import json
import pkgutil
import re
from time import process_time
from typing import Any

import pytest

import rules.mutations
from rules.model.facts import (
    CLUSTER_POLICIES,
    NATIVE_RESPONDERS,
    Facts,
    LivePod,
    Lookup,
    NamespaceLabels,
    PodLookup,
    PoliciesLookup,
)
from rules.mutate import MUTATIONS, MutationPolicy, MutationRun
from rules.rule_parts.mutation import ApiMode, Mutation
from rules.rule_parts.patch import PatchOperation
from tests.builders.mutation_inputs import EVICTION, REQUEST, request_without_uid, with_requesters
from tests.cases import change
from tests.rules.revising import (
    ANNOTATION,
    CRD,
    NAMESPACE,
    NATIVE,
    UID,
    Json,
    facts,
    policy,
    read,
    request,
    revise,
    revised_pod,
)

POD: Json = {"metadata": {"name": "db-0", "labels": {"app": "db"}}, "spec": {"containers": []}}
FAILOVER = ("db.acme.io/failover", 10000)
DRAIN = ("mesh.example.com/drain", 5000)
FAILOVER_ENTRY = {"name": FAILOVER[0], "priority": FAILOVER[1]}
DRAIN_ENTRY = {"name": DRAIN[0], "priority": DRAIN[1]}


def entries(pod: Json) -> Any:
    return pod["spec"].get("evictionResponders")


# The catalogue


@pytest.mark.parametrize(
    "name", [module.name for module in pkgutil.iter_modules(rules.mutations.__path__)]
)
def test_every_module_is_listed_under_its_own_name(name: str) -> None:
    mutation: Mutation[Any] = importlib.import_module(f"rules.mutations.{name}").MUTATION
    assert mutation.name == name.replace("_", "-")
    assert MUTATIONS[mutation.name] is mutation
    for section in ("Why:", "Source:", "Before:", "After:"):
        assert re.search(rf"^{section} ", mutation.doc, re.MULTILINE)


@pytest.mark.parametrize("name", MUTATIONS)
def test_each_mutation_can_be_turned_off(name: str) -> None:
    off = MutationPolicy(on=frozenset(MUTATIONS) - {name})
    asked, document = mutable_request(name)
    assert (
        MutationRun(asked, document, MutationPolicy()).needed_lookups()
        or MutationRun(asked, document, MutationPolicy()).build_patch().steps
    )
    assert MutationRun(asked, document, off).needed_lookups() == {}
    assert MutationRun(asked, document, off).build_patch().steps == ()


def mutable_request(name: str) -> tuple[Any, Json]:
    """Return a request on which the mutation acts, and its document."""
    if name == "fill-target-uid":
        document = request_without_uid()
        return request("EvictionRequest", document), document
    if name == "trim-requesters":
        document = with_requesters(*["Withdrawn"] * 101)
        return request("Eviction", document, EVICTION, subresource="status"), document
    return request("Pod", POD), POD


@pytest.mark.parametrize("namespace", ["", "..", "a/b", "A"])
@pytest.mark.parametrize("name", MUTATIONS)
def test_object_in_an_invalid_namespace_is_not_mutated(name: str, namespace: str) -> None:
    asked, document = mutable_request(name)
    draft = MutationRun(asked._replace(namespace=namespace), document, MutationPolicy())
    assert (draft.needed_lookups(), draft.build_patch().steps) == ({}, ())


# fill-target-uid


def test_missing_uid_is_filled_in_from_the_live_pod() -> None:
    document = request_without_uid()
    revision = revise(
        request("EvictionRequest", document), document, facts(pods={"web-0": LivePod(UID)})
    )
    assert revision.steps == (
        PatchOperation("/metadata/annotations", {"usher.dev/filled-uid": "true"}),
        PatchOperation("/spec/target/pod/uid", UID),
    )
    assert [made.mutation for made in revision.made] == ["fill-target-uid"]
    assert UID in revision.made[0].note


def test_request_with_a_generated_name_gets_the_uid_but_keeps_its_ttl() -> None:
    document = request_without_uid(set={"metadata.generateName": "restart-"})
    known = facts(pods={"web-0": LivePod(UID)})
    revision = revise(request("EvictionRequest", document), document, known)
    assert revision.steps == (PatchOperation("/spec/target/pod/uid", UID),)


def test_empty_uid_is_filled_in_like_a_missing_one() -> None:
    document = request_without_uid(set={"spec.target.pod.uid": ""}, unset=[])
    known = facts(pods={"web-0": LivePod(UID)})
    assert revise(request("EvictionRequest", document), document, known).steps


def test_uid_is_not_filled_in_if_the_pod_does_not_exist() -> None:
    document = request_without_uid()
    assert revise(request("EvictionRequest", document), document).steps == ()


@pytest.mark.parametrize(
    "document",
    [
        REQUEST,
        request_without_uid(set={"spec.target.pod.uid": "x"}, unset=[]),  # wrong, but not missing
        request_without_uid(unset=["spec.target"]),
        request_without_uid(unset=["spec"]),
        request_without_uid(set={"spec.target.pod": {}}, unset=[]),
        request_without_uid(set={"spec.target.pod": {"name": "../secrets"}}, unset=[]),
    ],
)
def test_no_lookup_is_needed_if_there_is_no_uid_to_fill_in(document: Json) -> None:
    draft = MutationRun(request("EvictionRequest", document), document, MutationPolicy())
    assert draft.needed_lookups() == {}
    assert draft.build_patch().steps == ()


def test_the_uid_of_a_stored_request_stays_as_it_is() -> None:
    document = request_without_uid()
    draft = MutationRun(request("EvictionRequest", document, REQUEST), document, MutationPolicy())
    assert draft.needed_lookups() == {}
    assert draft.build_patch().steps == ()


def test_filling_in_a_uid_requires_the_pod_lookup() -> None:
    document = request_without_uid()
    draft = MutationRun(request("EvictionRequest", document), document, MutationPolicy())
    assert draft.needed_lookups() == {PodLookup(NAMESPACE, "web-0"): True}
    assert draft.build_patch().unanswered == ("fill-target-uid",)


# trim-requesters


def trimmed(document: Json, old: Json = EVICTION) -> list[int] | None:
    """Return which requesters stay, None for no change."""
    asked = request("Eviction", document, old, subresource="status")
    steps = revise(asked, document).steps
    if not steps:
        return None
    (step,) = steps
    assert step.path == "/status/requesters"
    return [entry["x-unknown"] for entry in step.value]


ACTIVE, WITHDRAWN = "Eviction", "Withdrawn"


def test_trimming_drops_the_first_withdrawn_requesters() -> None:
    crowd = [WITHDRAWN, ACTIVE, WITHDRAWN, ACTIVE, *[ACTIVE] * 96, WITHDRAWN, WITHDRAWN]
    assert trimmed(with_requesters(*crowd)) == [1, *range(3, 102)]


def test_trimming_a_huge_list_does_not_take_quadratic_time() -> None:
    document = with_requesters(*[WITHDRAWN] * 40_000)
    started = process_time()
    assert trimmed(document) == list(range(39_900, 40_000))
    assert process_time() - started < 5


def test_trimming_never_drops_an_active_requester() -> None:
    crowd = [ACTIVE] * 101
    assert trimmed(with_requesters(*crowd)) is None
    assert trimmed(with_requesters(*crowd, WITHDRAWN)) == list(
        range(101)
    )  # validation refuses these


@pytest.mark.parametrize("count", [0, 1, 100])
def test_requesters_within_the_limit_are_not_trimmed(count: int) -> None:
    assert trimmed(with_requesters(*[WITHDRAWN] * count)) is None


def test_unchanged_requester_list_is_not_trimmed() -> None:
    stored = with_requesters(*[WITHDRAWN] * 101)
    assert trimmed(change(stored, {"status.observedGeneration": 2}), stored) is None


def test_requesters_are_trimmed_only_on_status_writes() -> None:
    document = with_requesters(*[WITHDRAWN] * 101)
    assert (
        MutationRun(request("Eviction", document, EVICTION), document, MutationPolicy())
        .build_patch()
        .steps
        == ()
    )


def test_mutation_note_names_the_dropped_requesters() -> None:
    document = with_requesters(WITHDRAWN, *[ACTIVE] * 100)
    asked = request("Eviction", document, EVICTION, subresource="status")
    (made,) = revise(asked, document).made
    assert made.note == "status.requesters: dropped r0.acme.io/drain"


# register-responders


def test_native_mode_adds_responders_to_the_field() -> None:
    pod = revised_pod(POD, facts(policy("a", FAILOVER, DRAIN)), NATIVE)
    assert entries(pod) == [FAILOVER_ENTRY, DRAIN_ENTRY]
    assert "annotations" not in pod["metadata"]


def test_crd_mode_adds_responders_to_the_annotation() -> None:
    pod = revised_pod(POD, facts(policy("a", FAILOVER)), CRD)
    assert json.loads(pod["metadata"]["annotations"][ANNOTATION]) == [FAILOVER_ENTRY]
    assert entries(pod) is None


@pytest.mark.parametrize("native", [True, False])
def test_auto_mode_looks_up_whether_to_use_the_field_or_the_annotation(*, native: bool) -> None:
    pod = revised_pod(POD, facts(policy("a", FAILOVER), native=native), MutationPolicy())
    assert (entries(pod) is not None) is native
    assert ("annotations" in pod["metadata"]) is not native


def test_adding_responders_keeps_other_annotations() -> None:
    annotated = change(POD, {"metadata.annotations": {"acme.io/x": "y"}})
    pod = revised_pod(annotated, facts(policy("a", FAILOVER)), CRD)
    assert pod["metadata"]["annotations"].keys() == {"acme.io/x", ANNOTATION}


def test_responders_are_added_to_the_field_if_the_pod_already_uses_it() -> None:
    own = change(POD, {"spec.evictionResponders": [DRAIN_ENTRY]})
    for how in (NATIVE, CRD, MutationPolicy()):
        assert entries(revised_pod(own, facts(policy("a", FAILOVER)), how)) == [
            DRAIN_ENTRY,
            FAILOVER_ENTRY,
        ]


BACKUP_ENTRY = {"name": "db.acme.io/backup", "priority": 9000}


@pytest.mark.parametrize("how", [CRD, MutationPolicy()])
@pytest.mark.parametrize(
    ("field", "annotated", "expected"),
    [
        ([DRAIN_ENTRY], None, [DRAIN_ENTRY, FAILOVER_ENTRY]),
        ([DRAIN_ENTRY], [DRAIN_ENTRY], [DRAIN_ENTRY, FAILOVER_ENTRY]),
        ([DRAIN_ENTRY], [BACKUP_ENTRY], [DRAIN_ENTRY, FAILOVER_ENTRY, BACKUP_ENTRY]),
        ([FAILOVER_ENTRY], None, [FAILOVER_ENTRY]),
    ],
)
def test_selected_pod_keeps_all_responders_if_the_api_server_drops_the_field(
    how, field, annotated, expected
):
    annotations = {ANNOTATION: json.dumps(annotated)} if annotated else {}
    own = change(POD, {"spec.evictionResponders": field, "metadata.annotations": annotations})
    known = facts(policy("a", FAILOVER), native=False)
    pod = revised_pod(own, known, how)
    assert json.loads(pod["metadata"]["annotations"][ANNOTATION]) == expected
    assert revised_pod(pod, known, how) == pod
    assert revised_pod(own, facts(native=False), how) == own


def test_native_mode_copies_annotated_responders_into_the_field() -> None:
    own = change(POD, {"metadata.annotations": {ANNOTATION: json.dumps([DRAIN_ENTRY])}})
    pod = revised_pod(own, facts(policy("a", FAILOVER)), NATIVE)
    assert entries(pod) == [DRAIN_ENTRY, FAILOVER_ENTRY]
    assert pod["metadata"] == own["metadata"]


@pytest.mark.parametrize("how", [NATIVE, CRD])
def test_pods_own_responder_entries_override_those_of_policies(how: MutationPolicy) -> None:
    own = [{"name": FAILOVER[0], "priority": 20000, "x-unknown": 1}]
    text = {"metadata.annotations": {ANNOTATION: json.dumps(own)}}
    field = {"spec.evictionResponders": own}
    pod = revised_pod(
        change(POD, field if how == NATIVE else text), facts(policy("a", FAILOVER, DRAIN)), how
    )
    found = (
        entries(pod) if how == NATIVE else json.loads(pod["metadata"]["annotations"][ANNOTATION])
    )
    assert found == [*own, DRAIN_ENTRY]


@pytest.mark.parametrize("how", [NATIVE, CRD])
def test_unusual_json_values_in_the_pods_own_entries_are_preserved(how: MutationPolicy) -> None:
    own = [{"name": DRAIN[0], "priority": 5000, "x": [-(2**64) + 1, 2**64 - 1, 1e300, "\x7f😀"]}]
    text = {"metadata.annotations": {ANNOTATION: json.dumps(own)}}
    for where in (text, {"spec.evictionResponders": own}):
        pod = revised_pod(change(POD, where), facts(policy("a", FAILOVER)), how)
        found = entries(pod) or json.loads(pod["metadata"]["annotations"][ANNOTATION])
        assert found == [*own, FAILOVER_ENTRY]


def test_pod_that_already_has_all_responders_is_unchanged() -> None:
    own = change(POD, {"spec.evictionResponders": [{"name": FAILOVER[0], "priority": 1000}]})
    assert revised_pod(own, facts(policy("a", FAILOVER))) == own


def test_namespaced_policy_wins_over_cluster_policy_and_ties_go_by_name() -> None:
    name = FAILOVER[0]
    known = facts(
        policy("a", (name, 1000), ("acme.io/cluster", 1000), namespaceSelector={}),
        policy("c", (name, 3000), ("acme.io/c", 1000)),
        policy("b", (name, 2000), ("acme.io/b", 1000)),
    )
    assert entries(revised_pod(POD, known)) == [
        {"name": name, "priority": 2000},
        {"name": "acme.io/b", "priority": 1000},
        {"name": "acme.io/c", "priority": 1000},
        {"name": "acme.io/cluster", "priority": 1000},
    ]


@pytest.mark.parametrize(
    ("spec", "applies"),
    [
        ({"podSelector": {"matchLabels": {"app": "db"}}}, True),
        ({"podSelector": {"matchLabels": {"app": "web"}}}, False),
        ({"namespaceSelector": {}}, True),
        ({"namespaceSelector": {"matchLabels": {"team": "data"}}}, True),
        ({"namespaceSelector": {"matchLabels": {"team": "web"}}}, False),
        ({"namespaceSelector": {}, "podSelector": {"matchLabels": {"app": "web"}}}, False),
    ],
)
def test_policy_applies_only_to_the_pods_and_namespaces_it_selects(
    spec: Json, *, applies: bool
) -> None:
    pod = revised_pod(POD, facts(policy("a", FAILOVER, **spec), labels={"team": "data"}))
    assert (entries(pod) is not None) is applies


@pytest.mark.parametrize(
    "changes",
    [
        {"spec.schedulingGroup": {"podGroupName": "g"}},
        {"metadata.annotations": {"kubernetes.io/config.mirror": "x"}},
    ],
)
def test_pods_that_cannot_be_evicted_are_left_alone(changes: Json) -> None:
    pod = change(POD, changes)
    draft = MutationRun(request("Pod", pod), pod, MutationPolicy())
    assert draft.needed_lookups() == {}
    assert draft.build_patch(facts(policy("a", FAILOVER))).steps == ()


@pytest.mark.parametrize("text", ["", "x", "null", "{}", "[7]", '[{"name": 7}]'])
@pytest.mark.parametrize("how", [NATIVE, CRD])
def test_pod_with_an_unparsable_responder_annotation_is_not_mutated(
    text: str, how: MutationPolicy
) -> None:
    pod = change(POD, {"metadata.annotations": {ANNOTATION: text}})
    assert revised_pod(pod, facts(policy("a", FAILOVER)), how) == pod


@pytest.mark.parametrize(("own", "added"), [(8, 2), (9, 1), (10, 0), (11, 0)])
def test_responders_are_added_only_up_to_the_limit_of_ten(own: int, added: int) -> None:
    mine = [{"name": f"acme.io/own-{number}", "priority": 1000} for number in range(own)]
    pod = change(POD, {"spec.evictionResponders": mine})
    known = facts(policy("a", FAILOVER, DRAIN))
    assert len(entries(revised_pod(pod, known))) == own + added
    made = revise(request("Pod", pod), pod, known, NATIVE).made
    assert [f"no room for {DRAIN[0]}" in each.note for each in made] == [added == 1] * bool(added)


def test_mutation_note_names_the_policy_of_each_responder() -> None:
    known = facts(policy("a", FAILOVER), policy("b", DRAIN, namespaceSelector={}))
    (made,) = revise(request("Pod", POD), POD, known, CRD).made
    assert made.note == (
        f"{ANNOTATION}: db.acme.io/failover (ResponderPolicy a), "
        "mesh.example.com/drain (ClusterResponderPolicy b)"
    )


ASKED: dict[Lookup, bool] = {
    PoliciesLookup(NAMESPACE): True,
    CLUSTER_POLICIES: True,
    NamespaceLabels(NAMESPACE): True,
}


def test_responder_registration_is_skipped_if_any_lookup_is_missing() -> None:
    assert MutationRun(request("Pod", POD), POD, CRD).needed_lookups() == ASKED
    assert MutationRun(request("Pod", POD), POD, MutationPolicy()).needed_lookups() == {
        **ASKED,
        NATIVE_RESPONDERS: True,
    }
    own = change(POD, {"spec.evictionResponders": [DRAIN_ENTRY]})
    assert MutationRun(request("Pod", own), own, MutationPolicy()).needed_lookups() == {
        **ASKED,
        NATIVE_RESPONDERS: True,
    }
    whole = facts(policy("a", FAILOVER))
    for missing in (*ASKED, NATIVE_RESPONDERS):
        known = Facts({key: answer for key, answer in whole.answers.items() if key != missing})
        revision = MutationRun(request("Pod", POD), POD, MutationPolicy()).build_patch(known)
        assert (revision.steps, revision.unanswered) == ((), ("register-responders",))


@pytest.mark.parametrize(
    ("kind", "document", "old"),
    [
        ("Pod", POD, POD),
        ("Deployment", {"metadata": {"name": "db"}, "spec": {"template": POD}}, None),
        ("ResponderPolicy", policy("a", FAILOVER), None),
    ],
)
def test_only_new_pods_get_responders(kind: str, document: Json, old: Json | None) -> None:
    draft = MutationRun(
        request(kind, document, old), read(document), MutationPolicy(mode=ApiMode.CRD)
    )
    assert draft.needed_lookups() == {}
    assert draft.build_patch(facts(policy("a", FAILOVER))).steps == ()


def test_policy_with_wait_registers_the_wait_responder_first_and_once() -> None:
    wait = {"atMost": "1h"}
    known = facts(policy("a", FAILOVER, wait=wait), policy("b", wait=wait, namespaceSelector={}))
    assert entries(revised_pod(POD, known)) == [
        {"name": "wait.usher.dev/policy", "priority": 100000},
        FAILOVER_ENTRY,
    ]
