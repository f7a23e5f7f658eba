"""Thousands of requests for one pod cost linear time, and do not delay other pods."""

import asyncio
from collections.abc import Iterable
from datetime import timedelta
from typing import Any, Final

import msgspec

from cli.plan.index import DumpIndex
from cluster.caches.store import Change, build_cache_entry
from controller.eviction.caches import (
    MAX_REQUESTS,
    InformerCaches,
    read_eviction,
    read_pod,
    read_request,
)
from controller.eviction.loop import WorkerLoop
from controller.eviction.plan import EVICTOR, ReconcileKind, plan
from controller.eviction.planning.metadata import with_labels_and_owners
from controller.eviction.planning.owners import (
    MAX_OWNERS,
    cap_owner_references,
    cap_owner_references_in_plan,
)
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.routing import ChangeRouter, WorkItem
from controller.metrics import Metrics
from controller.work_queue import WorkQueue
from drain.objects.key import Key
from rules.model import api
from rules.model.lifecycle.request_metadata import DEADLINE_ANNOTATION
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.controller_parts import ignore
from tests.builders.served_objects import NAMESPACE, Document
from tests.fakes.api_store import START
from tests.patience import PATIENCE

POD: Final = served_objects.pod("db-0", 1)
TARGET: Final = served_objects.target_of(POD)
UID: Final = POD["metadata"]["uid"]


def request(number: int, intent: str = "Eviction") -> Document:
    """Return the request with this number. Lower numbers are older."""
    created = format_time(START + timedelta(seconds=number))
    name, requester = f"{number:05}-{'long' * 55}", f"r{number}.acme.io/drain"
    document = served_objects.request(name, TARGET, number + 10, created, requester, intent)
    document["metadata"]["resourceVersion"] = str(number + 10)
    return document


def owner(document: Document) -> Document:
    names = {name: document["metadata"][name] for name in ("name", "uid")}
    return {"apiVersion": api.API_VERSION, "kind": "EvictionRequest", **names}


def view_of(documents: Iterable[Document]) -> InformerCaches:
    view = InformerCaches()
    view.pods.put(build_cache_entry(POD, read_pod(POD)))
    for document in documents:
        view.requests.put(build_cache_entry(document, read_request(document)))
    return view


def snapshot_of(view: InformerCaches, name: str) -> Any:
    entry = view.requests.get(Key(NAMESPACE, name))
    assert entry is not None
    return view.snapshot(NAMESPACE, entry.value, {})


def test_change_of_one_request_does_not_enqueue_the_other_requests() -> None:
    view = view_of(request(number, "Withdrawn") for number in range(4000))
    eviction = served_objects.eviction("pod-1-db-0", TARGET, 5, format_time(START))
    view.evictions.put(build_cache_entry(eviction, read_eviction(eviction)))
    router = ChangeRouter(view)
    for entry in view.requests:
        assert len(list(router.route_request(Change(None, entry)))) <= 3
        assert len(list(router.route_request(Change(entry, None)))) <= 2


def test_snapshot_holds_a_bounded_number_of_requests() -> None:
    view = view_of(request(number, "Withdrawn") for number in range(2000))
    wanting = request(5000)
    view.requests.put(build_cache_entry(wanting, read_request(wanting)))
    for name in (request(0)["metadata"]["name"], request(1999)["metadata"]["name"]):
        seen = snapshot_of(view, name).eviction_requests
        assert len(seen) <= MAX_REQUESTS + 1
        assert seen[0].metadata.name == wanting["metadata"]["name"]
        assert name in [each.metadata.name for each in seen]


def test_requests_with_deadlines_do_not_crowd_out_one_without() -> None:
    hasty, patient = [request(number) for number in range(200)], request(200)
    for document in hasty:
        document["metadata"]["annotations"] = {DEADLINE_ANNOTATION: format_time(START)}
    snapshot = snapshot_of(view_of([*hasty, patient]), hasty[0]["metadata"]["name"])
    assert patient["metadata"]["name"] in names_in(snapshot)


def test_usher_plan_reads_as_few_requests_as_the_controller() -> None:
    documents = [*(request(number, "Withdrawn") for number in range(300)), request(300)]
    index = DumpIndex(Snapshot(eviction_requests=tuple(map(read_request, documents))))
    for document in (documents[0], documents[299]):
        key = Key(NAMESPACE, document["metadata"]["name"])
        seen = index.plan_input_for(ReconcileKind.REQUEST, key).snapshot
        assert set(names_in(seen)) == set(names_in(snapshot_of(view_of(documents), key.name)))


def names_in(snapshot: Snapshot) -> list[str]:
    return [each.metadata.name for each in snapshot.eviction_requests]


def test_new_eviction_has_a_bounded_number_of_owners() -> None:
    documents = [request(number) for number in range(10_000)]
    view = view_of(documents)
    last = documents[-1]["metadata"]["name"]
    snapshot = snapshot_of(view, last)
    creation, _ = plan(ReconcileKind.REQUEST, Key(NAMESPACE, last), snapshot, START).writes
    write = cap_owner_references(with_labels_and_owners(creation, snapshot, START), snapshot)
    owners = write.apply["metadata"]["ownerReferences"]
    assert len(owners) == MAX_OWNERS
    assert len(msgspec.json.encode(write.apply)) < 100_000  # etcd takes 1.5 MiB


def test_withdrawn_requests_are_replaced_as_owners_by_active_ones() -> None:
    view = view_of([*(request(n, "Withdrawn") for n in range(50)), request(60), request(61)])
    eviction = served_objects.eviction("pod-1-db-0", TARGET, 5, format_time(START))
    eviction["metadata"]["ownerReferences"] = [owner(request(n)) for n in (*range(40), 60)]
    view.evictions.put(build_cache_entry(eviction, read_eviction(eviction)))
    snapshot = snapshot_of(view, request(60)["metadata"]["name"])
    key = Key(NAMESPACE, "pod-1-db-0")
    planned = cap_owner_references_in_plan(
        plan(ReconcileKind.METADATA, key, snapshot, START), key, snapshot
    )
    (write,) = planned.writes
    owners = [owner["name"][:5] for owner in write.apply["metadata"]["ownerReferences"]]
    # Ten never wanted the pod gone; those that once did stay as long as they fit.
    assert sorted(owners) == [f"{n:05}" for n in (*range(40), 60, 61)]
    crowded = view_of(
        [*(request(n, "Withdrawn") for n in range(50)), *map(request, range(60, 160))]
    )
    crowded.evictions.put(build_cache_entry(eviction, read_eviction(eviction)))
    snapshot = snapshot_of(crowded, request(60)["metadata"]["name"])
    planned = cap_owner_references_in_plan(
        plan(ReconcileKind.METADATA, key, snapshot, START), key, snapshot
    )
    owners = [o["name"][:5] for o in planned.writes[0].apply["metadata"]["ownerReferences"]]
    assert sorted(owners) == [f"{n:05}" for n in range(60, 160)]


def test_no_write_is_planned_if_the_capped_owners_are_unchanged() -> None:
    view = view_of([request(60), request(1, "Withdrawn")])
    eviction = served_objects.eviction("pod-1-db-0", TARGET, 5, format_time(START))
    eviction["metadata"]["ownerReferences"] = [owner(request(60))]
    eviction["metadata"]["labels"] = {
        "r60.acme.io/drain": "requester",
        "r1.acme.io/drain": "requester",
        api.EVICTOR: "responder",
    }
    view.evictions.put(build_cache_entry(eviction, read_eviction(eviction)))
    snapshot = snapshot_of(view, request(60)["metadata"]["name"])
    key = Key(NAMESPACE, "pod-1-db-0")
    planned = plan(ReconcileKind.METADATA, key, snapshot, START)
    assert planned.writes  # upstream makes every request an owner
    assert cap_owner_references_in_plan(planned, key, snapshot).writes == ()


async def test_flood_of_requests_blocks_neither_event_loop_nor_other_work() -> None:
    queue: WorkQueue[WorkItem] = WorkQueue()
    handled: list[WorkItem] = []
    turns, crowd = 0, 4000

    all_handled = asyncio.Event()

    async def handle(item: WorkItem) -> None:
        handled.append(item)
        if len(handled) > crowd:
            all_handled.set()

    async def live() -> None:
        nonlocal turns
        while True:
            turns += 1
            await asyncio.sleep(0)

    async def hang(_: WorkItem) -> None:
        await asyncio.get_running_loop().create_future()

    for number in range(crowd):
        queue.add(WorkItem(ReconcileKind.REQUEST, Key("crowd", str(number)), UID))
    for number in range(250):
        queue.add(WorkItem(EVICTOR, Key("slow", str(number)), str(number)))
    honest = WorkItem(ReconcileKind.REQUEST, Key("honest", "drain"), "other")
    queue.add(honest)
    loop = WorkerLoop(
        queue, {ReconcileKind.REQUEST: handle, EVICTOR: hang}, Metrics(), on_result=ignore
    )  # type: ignore[dict-item]
    tasks = [asyncio.create_task(loop.run(10)), asyncio.create_task(live())]
    async with asyncio.timeout(PATIENCE):
        await all_handled.wait()
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    assert handled.index(honest) < 20
    assert turns > crowd / 10
