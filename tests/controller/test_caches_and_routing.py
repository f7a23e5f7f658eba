"""What the controller caches, what a plan's snapshot holds, and which items a change enqueues."""

import tracemalloc
from datetime import timedelta
from typing import Any

import pytest
from msgspec.structs import replace

from cluster.caches.store import Change, Entry, build_cache_entry
from controller.eviction.caches import (
    InformerCaches,
    read_eviction,
    read_pod,
    read_request,
    unpack_pod,
)
from controller.eviction.plan import EVICTOR, ReconcileKind, plan
from controller.eviction.planning.deferral import INTERIM_DELAY, defer_interim_status
from controller.eviction.planning.snapshot import Snapshot, TargetPod
from controller.eviction.routing import ChangeRouter, WorkItem
from drain.objects.key import Key
from rules.model.api import EVICTOR as EVICTOR_NAME
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.decode import decode_model
from rules.rule_parts.mutation import ApiMode
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.served_objects import NAMESPACE, Document
from tests.fakes.api_store import START

UID = served_objects.uid(1)
EVICTION, REQUEST = Key(NAMESPACE, "pod-1-web"), Key(NAMESPACE, "drain")


def pod(**spec: Any) -> Document:
    document = served_objects.pod("web", 1)
    document["spec"] |= spec
    return document


TARGET = served_objects.target_of(pod())


def eviction(name: str = EVICTION.name, **status: Any) -> Document:
    return {**served_objects.eviction(name, TARGET, 3, format_time(START)), "status": status}


def active() -> Document:
    """The status of an Eviction whose evictor is Active."""
    return {
        "observedGeneration": 1,
        "targetResponders": [{"name": EVICTOR_NAME, "priority": 100, "state": "Active"}],
        "responders": [{"name": EVICTOR_NAME, "startTime": format_time(START)}],
    }


def request(intent: str = "Eviction", **metadata: Any) -> Document:
    document = served_objects.request("drain", TARGET, 2, format_time(START), "a.io/b", intent)
    document["metadata"] |= metadata
    return document


def view(*, pods: Any = (), evictions: Any = (), requests: Any = ()) -> InformerCaches:
    made = InformerCaches()
    made.pods.replace([build_cache_entry(p, read_pod(p)) for p in pods], 1)
    made.evictions.replace([build_cache_entry(e, read_eviction(e)) for e in evictions], 1)
    made.requests.replace([build_cache_entry(r, read_request(r)) for r in requests], 1)
    return made


def owned(*labels: str, manager: str = "usher-controller") -> Document:
    """An entry of managedFields."""
    fields = {"f:metadata": {"f:labels": {f"f:{label}": {} for label in labels}}}
    return {"manager": manager, "operation": "Apply", "fieldsV1": fields}


def labelled(fields: list[Document], **labels: str) -> Document:
    document = eviction()
    document["metadata"] |= {"labels": labels, "managedFields": fields}
    return document


def test_requester_label_of_another_field_manager_is_ignored() -> None:
    theirs = [owned("ours"), owned("theirs", manager="kubectl-label")]
    document = labelled(theirs, ours="requester", theirs="requester", other="requester-responder")
    labels = read_eviction(document).metadata.labels
    assert labels == {"ours": "requester", "other": "requester-responder"}


def test_label_without_a_field_manager_is_kept() -> None:
    assert read_eviction(labelled([], a="requester")).metadata.labels == {"a": "requester"}


def test_label_of_another_field_manager_causes_no_write() -> None:
    document = labelled([owned(manager="kubectl-label")], **{"team.io/a": "requester"})
    document["metadata"]["ownerReferences"] = []
    seen = view(evictions=[document]).snapshot(NAMESPACE, read_eviction(document), {})
    assert plan(ReconcileKind.METADATA, EVICTION, seen, START).writes == ()


def items(*works: str, key: Key = EVICTION) -> list[WorkItem]:
    return [WorkItem(work, key, UID) for work in works]


# --- cached fields ------------------------------------------------------------------------------


def cached_and_unpacked(document: Document, mode: ApiMode = ApiMode.AUTO) -> TargetPod:
    return unpack_pod(build_cache_entry(document, read_pod(document, mode)))


def test_replicas_share_their_cached_fields() -> None:
    first, second = (served_objects.pod(f"web-{n}", n, [("a.io/b", 5000)]) for n in (1, 2))
    assert read_pod(first).kept is read_pod(second).kept


def test_trimmed_pod_decodes_like_the_full_pod() -> None:
    ended = {"name": "c", "state": {"terminated": {"finishedAt": format_time(START)}}}
    documents = [
        pod(),
        pod(schedulingGroup={"podGroupName": "g"}),
        pod(initContainers=[{"name": "proxy", "restartPolicy": "Always", "image": "x"}]),
        served_objects.pod("web", 1, [("a.io/b", 5000)]),
        {**pod(), "status": {"phase": "Failed", "containerStatuses": [ended]}},
    ]
    for document in documents:
        cut = cached_and_unpacked(document)
        assert cut == replace(decode_model(TargetPod, document), status=cut.status)
    assert cached_and_unpacked(documents[-1]) == decode_model(TargetPod, documents[-1])


@pytest.mark.parametrize(
    ("mode", "places"),
    [
        (ApiMode.NATIVE, {"field"}),
        (ApiMode.CRD, {"annotation"}),
        (ApiMode.AUTO, {"field", "annotation"}),
    ],
)
def test_api_mode_decides_which_responder_declarations_are_cached(
    mode: ApiMode, places: set[str]
) -> None:
    document = pod(evictionResponders=[{"name": "a.io/b", "priority": 5000}])
    document["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: "[]"}
    cut = cached_and_unpacked(document, mode)
    kept = {"field": cut.spec.eviction_responders, "annotation": cut.metadata.annotations}
    assert {place for place, declared in kept.items() if declared} == places


def test_cached_pod_drops_unused_fields() -> None:
    document = pod(containers=[{"name": "c", "env": "x" * 10_000}])
    document["metadata"]["annotations"] = {"a": "x" * 10_000}
    document["metadata"]["managedFields"] = ["x" * 10_000]
    assert len(read_pod(document).kept) < 150


def test_cached_pod_uses_less_than_400_bytes() -> None:
    documents = [pod(containers=[{"name": "c"}]) for _ in range(1000)]
    tracemalloc.start()
    try:
        kept = [read_pod(document) for document in documents]
        size, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert size < 400 * len(kept)


def test_irrelevant_pod_change_leaves_the_cached_pod_equal() -> None:
    waiting = {**pod(), "status": {"phase": "Pending"}}
    assert read_pod(waiting).kept == read_pod(pod()).kept


# --- snapshots ----------------------------------------------------------------------------------


def test_snapshot_contains_only_the_objects_that_the_plan_needs() -> None:
    other = served_objects.eviction(
        "pod-4-web", served_objects.target_of(served_objects.pod("x", 7)), 8, ""
    )
    other["metadata"].pop("creationTimestamp")
    stranger = served_objects.eviction(
        "pod-1-x", served_objects.target_of(served_objects.pod("x", 7)), 9, ""
    )
    stranger["metadata"].pop("creationTimestamp")
    seen = view(pods=[pod()], evictions=[eviction(), other, stranger], requests=[request()])
    about = seen.requests.get(REQUEST)
    assert about is not None
    memory = {served_objects.uid(3): START, "another": START}
    snapshot = seen.snapshot(NAMESPACE, about.value, memory)
    assert {e.metadata.name for e in snapshot.evictions} == {EVICTION.name, "pod-4-web"}
    assert [p.metadata.name for p in snapshot.pods] == ["web"]
    assert snapshot.eviction_requests == (about.value,)
    assert snapshot.terminal_times == {served_objects.uid(3): START}


def test_eviction_with_a_truncated_name_is_found() -> None:
    long = "a" * 253
    target = {"pod": {"name": long, "uid": UID}}
    named = served_objects.eviction(f"pod-1-{long}"[:253], target, 3, format_time(START))
    asking = served_objects.request("drain", target, 2, format_time(START), "a.io/b", "Eviction")
    asking["spec"]["target"]["pod"]["uid"] = served_objects.uid(5)
    seen = view(evictions=[named], requests=[asking])
    about = seen.requests.get(REQUEST)
    assert about is not None
    assert len(seen.snapshot(NAMESPACE, about.value, {}).evictions) == 1


# --- routing ------------------------------------------------------------------------------------


def change(old: Document | None, new: Document | None, read: Any) -> Change[Any]:
    def entry(document: Document | None) -> Entry[Any] | None:
        return build_cache_entry(document, read(document)) if document else None

    return Change(entry(old), entry(new))


def test_pod_deletion_enqueues_its_eviction() -> None:
    router = ChangeRouter(view(evictions=[eviction(**active())], requests=[request()]))
    deleting = pod()
    deleting["metadata"]["deletionTimestamp"] = format_time(START)
    woken = list(router.route_pod(change(pod(), deleting, read_pod)))
    assert woken == items(EVICTOR, ReconcileKind.EVICTION)
    woken = list(router.route_pod(change(deleting, None, read_pod)))
    assert woken == items(EVICTOR, ReconcileKind.EVICTION)


def test_pod_without_an_active_eviction_enqueues_its_requests() -> None:
    failed = eviction(conditions=[{"type": "Failed", "status": "True", "reason": "X"}])
    for evictions in ([], [failed]):
        router = ChangeRouter(view(evictions=evictions, requests=[request()]))
        assert list(router.route_pod(change(pod(), None, read_pod))) == items(
            ReconcileKind.REQUEST, key=REQUEST
        )


def test_newly_seen_pod_enqueues_its_requests_even_during_an_eviction() -> None:
    router = ChangeRouter(view(evictions=[eviction(**active())], requests=[request()]))
    woken = list(router.route_pod(change(None, pod(), read_pod)))
    assert woken == [
        *items(EVICTOR, ReconcileKind.EVICTION),
        *items(ReconcileKind.REQUEST, key=REQUEST),
    ]


def test_pod_deletion_does_not_enqueue_a_finished_eviction() -> None:
    ended = eviction(conditions=[{"type": "Failed", "status": "True", "reason": "X"}])
    assert (
        list(ChangeRouter(view(evictions=[ended])).route_pod(change(pod(), None, read_pod))) == []
    )


def test_eviction_enqueues_its_requests_when_its_outcome_changes() -> None:
    router = ChangeRouter(view(evictions=[eviction()], requests=[request()]))
    started = eviction(**active())
    woken = list(router.route_eviction(change(eviction(), started, read_eviction)))
    assert woken == items(ReconcileKind.EVICTION, EVICTOR)
    failed = eviction(conditions=[{"type": "Failed", "status": "True", "reason": "X"}])
    woken = list(router.route_eviction(change(eviction(), failed, read_eviction)))
    assert set(woken) >= set(items(ReconcileKind.REQUEST, key=REQUEST))
    woken = list(router.route_eviction(change(None, failed, read_eviction)))
    assert set(woken) >= set(items(ReconcileKind.REQUEST, key=REQUEST))


def test_successor_starts_the_ttl_of_the_ended_eviction_before_it() -> None:
    conditions = [{"type": "Failed", "status": "True", "reason": "X"}]
    failed = [eviction(f"pod-{number}-web", conditions=conditions) for number in (8, 9)]
    successor = eviction("pod-10-web")
    router = ChangeRouter(view(evictions=[*failed, successor]))
    woken = set(router.route_eviction(change(None, successor, read_eviction)))
    assert {item for item in woken if item.key.name != "pod-10-web"} == set(
        items(ReconcileKind.METADATA, key=Key(NAMESPACE, "pod-9-web"))
    )


def test_controllers_own_status_write_does_not_enqueue_the_eviction_for_another_sync() -> None:
    seen = view(evictions=[eviction()])
    written = change(eviction(), eviction(**active()), read_eviction)
    assert written.new is not None
    seen.settled[written.new.uid] = written.new.value.status
    assert list(ChangeRouter(seen).route_eviction(written)) == items(EVICTOR)
    reported = active()
    reported["responders"][0]["completionTime"] = format_time(START)
    report = change(eviction(**active()), eviction(**reported), read_eviction)
    assert list(ChangeRouter(seen).route_eviction(report)) == items(ReconcileKind.EVICTION)


def test_new_eviction_enqueues_a_metadata_sync_only_if_incomplete() -> None:
    router = ChangeRouter(view(requests=[request()]))
    new = eviction()
    everybody = {"imperative-eviction.k8s.io/evictor": "responder", "a.io/b": "requester"}
    owner = {"kind": "EvictionRequest", "name": "drain", "uid": served_objects.uid(2)}
    for labels, owners, woken in (
        (everybody, [owner], items(ReconcileKind.EVICTION)),
        (everybody, [], items(ReconcileKind.EVICTION, ReconcileKind.METADATA)),
        ({"a.io/b": "requester"}, [owner], items(ReconcileKind.EVICTION, ReconcileKind.METADATA)),
    ):
        new["metadata"] |= {"labels": labels, "ownerReferences": owners}
        assert list(router.route_eviction(change(None, new, read_eviction))) == woken


def test_finished_request_is_enqueued_only_if_a_ttl_is_set() -> None:
    done = request()
    condition = {"type": "TargetEvicted", "status": "True", "reason": "PodDeleted"}
    done["status"] = {"conditions": [condition], "observedGeneration": 1}
    done["metadata"]["generation"] = 1
    told = change(request(), done, read_request)
    assert list(ChangeRouter(view()).route_request(told)) == []
    removing = ChangeRouter(view(), removes_requests=True)
    assert list(removing.route_request(told)) == items(ReconcileKind.REQUEST, key=REQUEST)


def test_removed_label_enqueues_a_metadata_sync() -> None:
    labelled = eviction()
    labelled["metadata"]["labels"] = {"a.io/b": "requester"}
    woken = ChangeRouter(view()).route_eviction(change(labelled, eviction(), read_eviction))
    assert set(woken) >= set(items(ReconcileKind.METADATA))


def test_deleted_eviction_enqueues_its_duplicates() -> None:
    router = ChangeRouter(view(evictions=[eviction("pod-2-web")]))
    woken = list(router.route_eviction(change(eviction(), None, read_eviction)))
    assert woken == items(ReconcileKind.EVICTION, key=Key(NAMESPACE, "pod-2-web"))


def test_request_change_enqueues_its_eviction() -> None:
    router = ChangeRouter(view(evictions=[eviction()]))
    withdrawn = router.route_request(change(request(), request("Withdrawn"), read_request))
    own = items(ReconcileKind.REQUEST, key=REQUEST)
    assert list(withdrawn) == [*own, *items(ReconcileKind.EVICTION, ReconcileKind.METADATA)]
    gone = router.route_request(change(request(), None, read_request))
    assert list(gone) == items(ReconcileKind.EVICTION, ReconcileKind.METADATA)
    leaving = request(deletionTimestamp=format_time(START))
    both = set(router.route_request(change(request(), leaving, read_request)))
    assert both >= set(items(ReconcileKind.EVICTION, ReconcileKind.METADATA))


def test_renewed_request_enqueues_the_evictor() -> None:
    router = ChangeRouter(view(evictions=[eviction(**active())]))
    back = router.route_request(change(request("Withdrawn"), request(), read_request))
    assert set(back) >= set(items(EVICTOR, ReconcileKind.EVICTION))


def test_startup_enqueues_every_eviction_and_request() -> None:
    router = ChangeRouter(view(evictions=[eviction(**active())], requests=[request()]))
    assert set(router.all_items()) == {
        *items(ReconcileKind.EVICTION, ReconcileKind.METADATA, EVICTOR),
        *items(ReconcileKind.REQUEST, key=REQUEST),
    }


# --- deferred writes ----------------------------------------------------------------------------


def deferred(
    seen: InformerCaches, after: timedelta, *, sync: ReconcileKind = ReconcileKind.REQUEST
) -> Any:
    """What is left of the plan for the only request, or the only Eviction."""
    key = REQUEST if sync == ReconcileKind.REQUEST else EVICTION
    store: Any = seen.requests if sync == ReconcileKind.REQUEST else seen.evictions
    snapshot: Snapshot = seen.snapshot(NAMESPACE, store.get(key).value, {})
    now = START + after
    planned = defer_interim_status(sync, plan(sync, key, snapshot, now), key, snapshot, now)
    return [write.resource for write in planned.writes], planned.requeue_after


def test_interim_status_of_a_new_request_is_deferred() -> None:
    assert deferred(view(pods=[pod()], requests=[request()]), timedelta(hours=1)) == (
        ["evictions"],
        INTERIM_DELAY,
    )
    seen = view(pods=[pod()], evictions=[eviction()], requests=[request()])
    assert deferred(seen, timedelta(seconds=1)) == ([], INTERIM_DELAY - timedelta(seconds=1))
    assert deferred(seen, INTERIM_DELAY) == (["evictionrequests"], None)


def test_request_status_is_not_deferred_if_the_pod_has_responders() -> None:
    status = active()
    status["targetResponders"].insert(0, {"name": "db.acme.io/failover", "priority": 5000})
    seen = view(pods=[pod()], evictions=[eviction(**status)], requests=[request()])
    assert deferred(seen, timedelta(seconds=1)) == (["evictionrequests"], None)


def test_final_request_status_is_not_deferred() -> None:
    status = {"conditions": [{"type": "TargetEvicted", "status": "True", "reason": "PodDeleted"}]}
    seen = view(evictions=[eviction(**status)], requests=[request()])
    assert deferred(seen, timedelta(seconds=1)) == (["evictionrequests"], None)


def test_interim_eviction_status_write_is_deferred_while_a_responders_report_is_awaited() -> None:
    seen = view(evictions=[eviction(**active())], requests=[request()])
    second = timedelta(seconds=1)
    assert deferred(seen, second, sync=ReconcileKind.EVICTION) == ([], 5 * second)
