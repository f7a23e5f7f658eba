"""Planning of requests and of Eviction metadata, beyond the vectors."""

from datetime import timedelta
from typing import Any

import pytest

from controller.eviction.plan import ReconcileKind, plan
from controller.eviction.planning.metadata import with_labels_and_owners
from controller.eviction.planning.requesters import planned_requesters
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import Plan
from drain.objects.key import Key
from rules.model.api import (
    EVICTOR,
    MAX_REQUESTERS,
    RESPONDERS_ANNOTATION,
    EvictionRequest,
    Requester,
)
from rules.model.decode import decode_model
from rules.model.lifecycle.current_eviction import new_eviction_name
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.served_objects import Document
from tests.fakes.api_store import START, Store

KEY = Key("default", "drain")
POD = served_objects.pod("db-0", 1, [("acme.io/backup", 10_000)])


def _request(name: str = "drain", number: int = 3, **spec: Any) -> Document:
    created = format_time(START - timedelta(seconds=1))
    document = served_objects.request(
        name, served_objects.target_of(POD), number, created, "ops.acme.io/drain", "Eviction"
    )
    document["spec"] |= spec
    return document


def _snapshot(*requests: Document, **more: Any) -> Snapshot:
    return decode_model(Snapshot, {"pods": [POD], "evictionRequests": list(requests)} | more)


def _plan(snapshot: Snapshot) -> Plan:
    return plan(ReconcileKind.REQUEST, KEY, snapshot, START)


def _failed(planned: Plan) -> tuple[str, str]:
    status = planned.writes[-1].apply["status"]
    (found,) = (c for c in status["conditions"] if c["type"] == "Failed")
    return found["reason"], found["message"]


# --- requests -------------------------------------------------------------------------------------


def test_missing_pod_fails_the_request_three_seconds_after_its_creation() -> None:
    snapshot = _snapshot(_request(), pods=[])
    waiting = _plan(snapshot)
    assert _failed(waiting) == ("AwaitingEviction", "Waiting for the target to appear.")
    assert waiting.requeue_after == timedelta(seconds=2)
    late = plan(ReconcileKind.REQUEST, KEY, snapshot, START + timedelta(seconds=2))
    assert _failed(late) == ("EvictionInvalid", "Target pod not found.")
    assert late.requeue_after is None


def test_request_without_a_target_is_invalid() -> None:
    planned = _plan(_snapshot(_request(target={})))
    assert _failed(planned) == ("EvictionInvalid", "Unsupported target type.")


def test_invalid_responder_annotation_fails_the_request_without_an_eviction() -> None:
    pod = served_objects.pod("db-0", 1)
    pod["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: "acme.io/backup"}
    planned = _plan(_snapshot(_request(), pods=[pod]))
    assert len(planned.writes) == 1
    assert _failed(planned)[0] == "EvictionInvalid"
    started = served_objects.eviction(
        "pod-1-db-0", served_objects.target_of(pod), 9, format_time(START)
    )
    planned = _plan(_snapshot(_request(), pods=[pod], evictions=[started]))
    assert _failed(planned)[0] == "AwaitingEviction"


def test_finished_request_is_reconciled_again_after_a_spec_change() -> None:
    request = _request()
    invalid = {"type": "Failed", "status": "True", "reason": "EvictionInvalid"}
    request["status"] = {"observedGeneration": 1, "conditions": [invalid]}
    assert _plan(_snapshot(request)) == Plan()
    request["metadata"]["generation"] = 2
    assert len(_plan(_snapshot(request)).writes) == 2


@pytest.mark.parametrize(
    ("pod", "taken", "wanted"),
    [
        ("db-0", [], "pod-1-db-0"),
        ("db-0", ["pod-1-db-0", "pod-3-db-0"], "pod-4-db-0"),
        ("db-0", ["pod-1-db-1", "node-7-db-0", "pod-x-db-0", "db-0"], "pod-1-db-0"),
        ("db-0", ["pod-007-db-0", f"pod-{'9' * 200}-db-0"], "pod-1-db-0"),
        ("db-0", ["pod-9-db-0", "pod-10-db-0"], "pod-11-db-0"),
        ("a" * 253, [], "pod-1-" + "a" * 247),
        ("a" * 247 + ".bcdef", ["pod-1-" + "a" * 247], "pod-2-" + "a" * 247),
        ("a" * 246 + "-.cdefg", [], "pod-1-" + "a" * 246),
    ],
)
def test_new_eviction_name_uses_the_next_number_for_the_pod(
    pod: str, taken: list[str], wanted: str
) -> None:
    assert new_eviction_name(pod, frozenset(taken)) == wanted


# --- requesters -----------------------------------------------------------------------------------


def _request_by(
    requester: str, intent: str, age: int, *, deleting: bool = False
) -> EvictionRequest:
    time = format_time(START - timedelta(seconds=age))
    document = served_objects.request(requester, {}, 5, time, requester, intent)
    if deleting:
        document["metadata"]["deletionTimestamp"] = time
    return decode_model(EvictionRequest, document)


def test_active_requesters_are_listed_before_withdrawn_ones() -> None:
    stored = [Requester(name=f"{name}.io/x", intent="Eviction") for name in ("gone", "b")]
    requests = [
        _request_by("d.io/x", "Eviction", 99, deleting=True),
        _request_by("c.io/x", "Withdrawn", 50),
        _request_by("b.io/x", "Eviction", 1),
        _request_by("a.io/x", "Eviction", 2),
        _request_by("a.io/x", "Withdrawn", 70),
    ]
    listed = [(r.name, r.intent) for r in planned_requesters(stored, requests)]
    assert listed == [
        ("a.io/x", "Eviction"),
        ("b.io/x", "Eviction"),
        ("c.io/x", "Withdrawn"),
        ("d.io/x", "Withdrawn"),
        ("gone.io/x", "Withdrawn"),
    ]


def test_full_requester_list_drops_withdrawn_requesters_first() -> None:
    stored = [Requester(name=f"old{n}.io/x", intent="Withdrawn") for n in range(MAX_REQUESTERS)]
    requests = [_request_by(f"r{n}.io/x", "Eviction", n) for n in range(60)]
    requests += [_request_by(f"w{n}.io/x", "Withdrawn", n) for n in range(60)]
    listed = planned_requesters(stored, requests)
    assert len(listed) == MAX_REQUESTERS
    assert sum(r.intent == "Eviction" for r in listed) == 60
    assert {r.name for r in listed if r.intent == "Withdrawn"} == {
        f"w{n}.io/x" for n in range(20, 60)
    }


# --- metadata -------------------------------------------------------------------------------------


def test_new_eviction_needs_no_later_metadata_update() -> None:
    others = [_request("late", 4, requester="acme.io/backup"), _request("leaving", 5)]
    others[1]["metadata"]["deletionTimestamp"] = format_time(START)
    snapshot = _snapshot(_request(), *others)
    creation = with_labels_and_owners(_plan(snapshot).writes[0], snapshot, START)
    assert creation.apply["metadata"]["labels"] == {
        "acme.io/backup": "requester-responder",
        "ops.acme.io/drain": "requester",
        EVICTOR: "responder",
    }
    owners = [owner["name"] for owner in creation.apply["metadata"]["ownerReferences"]]
    assert owners == ["drain", "late"]
    store = Store()
    assert store.apply(creation).violations == ()
    seen = _snapshot(_request(), *others, evictions=list(store.evictions.values()))
    assert plan(ReconcileKind.METADATA, creation.key, seen, START) == Plan()


def test_eviction_role_labels_are_updated_from_its_requests_even_after_the_pod_is_gone() -> None:
    roles = {
        "acme.io/backup": "requester-responder",
        "acme.io/proxy": "responder",
        "ops.acme.io/drain": "requester",
        "example.com/team": "storage",
    }
    eviction = served_objects.eviction(
        "pod-1-db-0", served_objects.target_of(POD), 9, format_time(START)
    )
    eviction["metadata"]["labels"] = roles
    proxy = _request(requester="acme.io/proxy")
    planned = plan(
        ReconcileKind.METADATA,
        Key("default", "pod-1-db-0"),
        _snapshot(proxy, pods=[], evictions=[eviction]),
        START,
    )
    (write,) = planned.writes
    assert write.apply["metadata"]["labels"] == {
        "acme.io/backup": "responder",
        "acme.io/proxy": "requester-responder",
    }


def test_foreign_owner_references_are_not_applied() -> None:
    eviction = served_objects.eviction(
        "pod-1-db-0", served_objects.target_of(POD), 9, format_time(START)
    )
    mine = {"apiVersion": "lifecycle.k8s.io/v1alpha1", "kind": "EvictionRequest"}
    gone = mine | {"name": "gone", "uid": served_objects.uid(77), "controller": True}
    other = {"apiVersion": "v1", "kind": "ConfigMap", "name": "c", "uid": served_objects.uid(78)}
    eviction["metadata"]["ownerReferences"] = [gone, other]
    snapshot = _snapshot(_request(), evictions=[eviction])
    (write,) = plan(ReconcileKind.METADATA, Key("default", "pod-1-db-0"), snapshot, START).writes
    del gone["controller"]
    drain = mine | {"name": "drain", "uid": served_objects.uid(3)}
    assert write.apply["metadata"]["ownerReferences"] == [gone, drain]


def test_an_eviction_without_a_target_gets_no_labels() -> None:
    eviction = served_objects.eviction("pod-1-db-0", {}, 9, format_time(START))
    snapshot = _snapshot(_request(), evictions=[eviction])
    assert plan(ReconcileKind.METADATA, Key("default", "pod-1-db-0"), snapshot, START) == Plan()


@pytest.mark.parametrize("text", ["", "a", "/a", "a/", "a/b/c"])
def test_key_that_is_not_namespace_slash_name_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="must be <namespace>/<name>"):
        Key.parse(text)
