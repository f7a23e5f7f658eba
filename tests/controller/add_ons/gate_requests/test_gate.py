"""What becomes of the gate's requests when drains are given up."""

import asyncio
from argparse import Namespace
from contextlib import nullcontext
from datetime import timedelta
from typing import Any, Final

import pytest
from msgspec.structs import replace

from cluster.caches.store import build_cache_entry
from cluster.drain.hold.events import withdrawn_event
from cluster.resources import EVICTION_REQUESTS, Resource
from controller.add_ons.gate_requests.planning import (
    IDLE_TIMEOUT,
    NODE_CHECK_INTERVAL,
    GateRequestPlan,
    WithdrawalCause,
    plan_gate_request,
)
from controller.add_ons.gate_requests.reconciler import GateReconciler
from controller.eviction.caches import InformerCaches, request_cache_entry
from controller.eviction.planning.writes import Write
from controller.eviction.routing import GATE_REQUEST, WorkItem
from drain.hold.drain import describe_withdrawal
from drain.objects.key import Key
from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest, PodReference
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import (
    AUTOSCALER_ANNOTATION,
    BACKGROUND_ANNOTATION,
    CALL_TIME_ANNOTATION,
    CORDONED_NODE_ANNOTATION,
    DRAIN_REQUESTER,
)
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.controller_parts import add_on_context
from tests.builders.served_objects import NAMESPACE, Document
from tests.fakes.api_store import START
from webhook.gate.writes.request_plan import request_document

SECOND: Final = timedelta(seconds=1)
NODE: Final = "node-1"


POD: Final = served_objects.pod("web", 1)


def called_document(silent: timedelta, *, cordoned: bool = False) -> Document:
    """Return a request whose last eviction call was this long ago."""
    pod = PodReference(**served_objects.target_of(POD)["pod"])
    document = request_document(NAMESPACE, pod, "jane", START - silent, NODE if cordoned else "")
    document["metadata"]["generation"] = 1
    return document


def request_called_ago(
    silent: timedelta, *, cordoned: bool = False, **more: Any
) -> EvictionRequest:
    return decode_model(EvictionRequest, called_document(silent, cordoned=cordoned) | more)


def plan_request(request: EvictionRequest) -> GateRequestPlan:
    return plan_gate_request(request, START, IDLE_TIMEOUT, node_state=None)


def test_request_is_withdrawn_after_the_idle_timeout() -> None:
    assert plan_request(request_called_ago(SECOND)) == GateRequestPlan(
        requeue_after=IDLE_TIMEOUT - SECOND
    )
    assert plan_request(request_called_ago(IDLE_TIMEOUT - SECOND)) == GateRequestPlan(
        requeue_after=SECOND
    )
    assert plan_request(request_called_ago(IDLE_TIMEOUT)) == GateRequestPlan(
        WithdrawalCause.SILENCE
    )


def test_cordoned_node_is_polled() -> None:
    expected = GateRequestPlan(requeue_after=NODE_CHECK_INTERVAL, node=NODE)
    assert plan_request(request_called_ago(SECOND, cordoned=True)) == expected
    late = plan_request(request_called_ago(IDLE_TIMEOUT - SECOND, cordoned=True))
    assert late == GateRequestPlan(requeue_after=SECOND, node=NODE)
    assert plan_request(request_called_ago(IDLE_TIMEOUT, cordoned=True)) == GateRequestPlan(
        WithdrawalCause.SILENCE
    )


def test_invalid_call_time_falls_back_to_the_creation_time() -> None:
    request = request_called_ago(IDLE_TIMEOUT)
    metadata = replace(
        request.metadata, annotations={CALL_TIME_ANNOTATION: "?"}, creation_timestamp=START - SECOND
    )
    assert plan_request(replace(request, metadata=metadata)) == GateRequestPlan(
        requeue_after=IDLE_TIMEOUT - SECOND
    )


def other(**spec: str) -> EvictionRequest:
    request = request_called_ago(IDLE_TIMEOUT)
    return replace(request, spec=replace(request.spec, **spec))


EVICTED: Final = {
    "observedGeneration": 1,
    "conditions": [
        {"type": "TargetEvicted", "status": "True", "lastTransitionTime": format_time(START)}
    ],
}


@pytest.mark.parametrize(
    "request_",
    [
        other(requester="ops.acme.io/drain"),
        other(intent="Withdrawn"),
        request_called_ago(IDLE_TIMEOUT, status=EVICTED),
    ],
    ids=["another requester", "withdrawn", "evicted"],
)
def test_foreign_withdrawn_and_finished_requests_are_ignored(request_: EvictionRequest) -> None:
    assert plan_request(request_) == GateRequestPlan()


@pytest.mark.parametrize("patience", [IDLE_TIMEOUT, timedelta()], ids=str)
@pytest.mark.parametrize("state", [*NodeDrainState, None])
def test_only_an_uncordon_withdraws_the_request_of_usher_drain(
    patience: timedelta, state: NodeDrainState | None
) -> None:
    request = request_called_ago(2 * IDLE_TIMEOUT, cordoned=True)
    request = replace(request, spec=replace(request.spec, requester=DRAIN_REQUESTER))
    kept = GateRequestPlan(requeue_after=NODE_CHECK_INTERVAL, node=NODE)
    wanted = GateRequestPlan(WithdrawalCause.UNCORDONED) if state is NodeDrainState.NONE else kept
    assert plan_gate_request(request, START, patience, state) == wanted


class FakeCluster:
    """The cluster's current state, and a cache that may be older."""

    write_as_leader = staticmethod(nullcontext)

    def __init__(self) -> None:
        self.time = Namespace(is_settled=True, now=lambda: START)
        self.read: list[str] = []
        self.written: list[Write] = []
        self.stored: dict[str, Document] = {"pods": POD, "nodes": {"spec": {}}}
        self.view = InformerCaches()
        self.delays: dict[WorkItem, float] = {}

    def add(self, name: str, silent: timedelta, *, cordoned: bool = False) -> WorkItem:
        """Add a request to the cache."""
        document = called_document(silent, cordoned=cordoned)
        document["metadata"] |= {"name": name, "uid": served_objects.uid(2), "resourceVersion": "5"}
        self.view.requests.put(build_cache_entry(document, request_cache_entry(document)))
        self.stored[EVICTION_REQUESTS.name] = document
        return WorkItem(GATE_REQUEST, Key(NAMESPACE, name), POD["metadata"]["uid"])

    def reconciler(self) -> GateReconciler:
        core = add_on_context(self, view=self.view, writer=self, enqueue=self.delay)
        return GateReconciler(IDLE_TIMEOUT, core)

    def delay(self, item: WorkItem, seconds: float) -> None:
        self.delays[item] = seconds

    async def get(self, resource: Resource, _: Key) -> Document:
        self.read.append(resource.name)
        return self.stored[resource.name]

    async def apply(self, write: Write, *_: Any) -> None:
        self.written.append(write)

    async def run(self, item: WorkItem) -> timedelta | None:
        return await self.reconciler().handlers[GATE_REQUEST](item)


async def test_withdrawal_is_conditional_on_the_resource_version() -> None:
    cluster = FakeCluster()
    item = cluster.add("given-up", IDLE_TIMEOUT)
    assert await cluster.run(item) is None
    (write,) = cluster.written
    assert write.apply["metadata"]["resourceVersion"] == "5"
    assert write.apply["spec"]["intent"] == "Withdrawn"


async def test_recent_call_missing_from_the_cache_prevents_withdrawal() -> None:
    cluster = FakeCluster()
    item = cluster.add("wanted", IDLE_TIMEOUT)
    cluster.stored[EVICTION_REQUESTS.name] = called_document(SECOND)
    assert await cluster.run(item) == IDLE_TIMEOUT - SECOND
    assert cluster.written == []


async def test_silence_withdraws_nothing_while_the_clock_is_untrusted() -> None:
    cluster = FakeCluster()
    item = cluster.add("given-up", IDLE_TIMEOUT)
    cluster.time.is_settled = False
    assert await cluster.run(item) == timedelta(minutes=1)
    assert cluster.read == []


@pytest.mark.parametrize("silent", [SECOND, 2 * IDLE_TIMEOUT, -IDLE_TIMEOUT], ids=str)
@pytest.mark.parametrize("is_cordoned", [False, True])
async def test_uncordon_withdraws_a_request_while_the_clock_is_untrusted(
    silent: timedelta, *, is_cordoned: bool
) -> None:
    cluster = FakeCluster()
    cluster.time.is_settled = False
    cluster.stored["nodes"] = {"spec": {"unschedulable": is_cordoned}}
    item = cluster.add("drained", silent, cordoned=True)
    assert await cluster.run(item) == (NODE_CHECK_INTERVAL if is_cordoned else None)
    intents = [write.apply["spec"]["intent"] for write in cluster.written]
    assert intents == ([] if is_cordoned else ["Withdrawn"])


@pytest.mark.parametrize(
    "metadata", [{"uid": served_objects.uid(9)}, {"deletionTimestamp": format_time(START)}], ids=str
)
async def test_request_of_a_recreated_or_terminating_pod_is_not_withdrawn(
    metadata: Document,
) -> None:
    cluster = FakeCluster()
    cluster.stored["pods"] = {"metadata": POD["metadata"] | metadata}
    assert await cluster.run(cluster.add("waits", IDLE_TIMEOUT)) is None
    assert cluster.written == []


async def test_a_node_is_read_once_for_its_pods() -> None:
    cluster = FakeCluster()
    cluster.stored["nodes"] = {"spec": {"unschedulable": True}}
    run = cluster.reconciler().handlers[GATE_REQUEST]
    items = [cluster.add(f"web-{n}", NODE_CHECK_INTERVAL, cordoned=True) for n in range(20)]
    assert set(await asyncio.gather(*map(run, items))) == {NODE_CHECK_INTERVAL}
    assert cluster.read == ["nodes"]


def test_requests_are_enqueued_for_their_idle_timeout() -> None:
    cluster = FakeCluster()
    fresh, old = cluster.add("fresh", SECOND), cluster.add("old", 2 * IDLE_TIMEOUT)
    cluster.reconciler().enqueue_all()
    assert cluster.delays == {fresh: (IDLE_TIMEOUT - SECOND).total_seconds(), old: 0.0}


def test_withdrawal_event_names_the_cause() -> None:
    request = request_called_ago(IDLE_TIMEOUT, cordoned=True)
    assert request.metadata.annotations[CORDONED_NODE_ANNOTATION] == NODE
    silence, uncordoned, preempted, refused = (
        withdrawn_event(describe_withdrawal(cause, NODE, IDLE_TIMEOUT)).message
        for cause in WithdrawalCause
    )
    assert "PodDisruptionBudget refuses" in refused
    assert silence == "The eviction was withdrawn: the caller has not retried for 20m."
    assert uncordoned == "The eviction was withdrawn: node node-1 was uncordoned."
    assert preempted.endswith("another pod waits for the same PDB.")


def test_uncordon_by_cluster_autoscaler_does_not_withdraw_the_request() -> None:
    request = request_called_ago(SECOND, cordoned=True)
    request.metadata.annotations[AUTOSCALER_ANNOTATION] = "true"
    assert plan_request(request) == GateRequestPlan(requeue_after=IDLE_TIMEOUT - SECOND)


def test_request_never_expires_if_it_is_a_background_request_or_the_idle_timeout_is_zero() -> None:
    request = request_called_ago(IDLE_TIMEOUT)
    assert plan_gate_request(request, START, timedelta(), node_state=None) == GateRequestPlan()
    request.metadata.annotations[BACKGROUND_ANNOTATION] = "true"
    assert plan_request(request) == GateRequestPlan()


async def test_resuming_usher_withdraws_the_request_of_an_uncordoned_node_at_once() -> None:
    cluster = FakeCluster()
    cluster.add("aborted", SECOND, cordoned=True)
    await cluster.reconciler().withdraw_abandoned()
    assert [write.apply["spec"]["intent"] for write in cluster.written] == ["Withdrawn"]
