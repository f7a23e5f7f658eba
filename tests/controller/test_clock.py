"""The local clock jumps while the controller runs. Its timers continue, and no work is lost."""

import asyncio
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from cluster import clock
from cluster.connection.server_time import ServerTime
from cluster.failures import Rejected
from cluster.leases import leader_election as lease_module
from cluster.leases.controller_lease import ControllerElector
from cluster.leases.leader_election import ElectionTimings
from cluster.resources import Resource
from controller.eviction.loop import LONGEST_WAIT
from controller.eviction.plan import ReconcileKind, plan
from controller.eviction.planning.deferral import defer_interim_status
from controller.eviction.routing import WorkItem
from controller.evictor.planning import FIRST_BACKOFF, AttemptResult, EvictionAttempts
from controller.work_queue import WorkQueue
from drain.objects.key import Key
from rules.model.api import EVICTOR
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.served_objects import Document, target_of
from tests.controller.fast_loop import TICK, Controller, FastQueue, run_until
from tests.controller.program import reasons, states
from tests.fakes.api_store import START, Store
from tests.fakes.failing_api_server import Model

HOURS = timedelta(hours=5)
RESPONDER = "db.acme.io/failover"
JUMPS = [HOURS, -HOURS]


class ClockCheckingServer(Model):
    """An API server with its own clock, which rejects timestamps that do not match it."""

    async def apply(
        self,
        resource: Resource,
        key: Key,
        document: Mapping[str, Any],
        *,
        subresource: str,
        manager: str,
    ) -> Document:
        try:
            return await super().apply(
                resource, key, document, subresource=subresource, manager=manager
            )
        except AssertionError:
            raise Rejected("not at this time") from None


@pytest.mark.parametrize("jump", JUMPS)
async def test_evictions_complete_when_the_clock_jumps_and_jumps_back(
    monkeypatch: pytest.MonkeyPatch, jump: timedelta
) -> None:
    store, offset = Store(), timedelta()
    monkeypatch.setattr(clock, "now", lambda: store.now + offset)
    model = ClockCheckingServer(store, lambda: None)
    store.create_pod("db-0", [(RESPONDER, 20_000)])
    store.create_request(target_of(store.pods["db-0"]), "ops.acme.io/drain", "Eviction")
    controller = Controller(model)
    name = "pod-1-db-0"
    await run_until(controller, model, lambda: RESPONDER in states(store.evictions.get(name, {})))
    offset = jump
    store.create_pod("web-0")
    store.create_request(target_of(store.pods["web-0"]), "ops.acme.io/drain", "Eviction")
    soon = store.now + timedelta(minutes=2)
    await run_until(controller, model, lambda: store.now > soon)
    # The API server's clock decides whether a turn has timed out.
    assert states(store.evictions[name]) == {RESPONDER: "Active", EVICTOR: "Inactive"}
    offset = timedelta()
    store.report(name, RESPONDER, {"completionTime": format_time(store.now)})
    await run_until(controller, model, lambda: not store.pods, timedelta(seconds=2))
    await run_until(controller, model, lambda: all(map(reasons, store.evictions.values())))
    assert states(store.evictions[name]) == {RESPONDER: "Completed", EVICTOR: "Completed"}
    assert model.evicted in (["db-0", "web-0"], ["web-0", "db-0"])


@pytest.mark.parametrize("jump", JUMPS)
async def test_leadership_expires_by_the_monotonic_clock(
    monkeypatch: pytest.MonkeyPatch, jump: timedelta
) -> None:
    wall, steady = datetime(2026, 7, 1, tzinfo=UTC), 100.0
    monkeypatch.setattr(clock, "now", lambda: wall)
    monkeypatch.setattr(lease_module, "monotonic", lambda: steady)
    elector = ControllerElector(
        _Leases(),
        Key("kube-system", "usher"),
        "me",
        ElectionTimings(),
        lambda _: None,
        annotations=dict,
        settings={},
    )
    await elector.acquire()
    wall += jump
    steady += 9.9
    assert elector.leads()
    steady += 0.1
    assert not elector.leads()


class _Leases:
    """A Lease API without competing replicas."""

    time = ServerTime()

    async def get(self, *_: Any) -> Document:
        return {"metadata": {"resourceVersion": "1"}, "spec": {}}

    async def replace(self, _: Resource, __: Key, lease: Document) -> Document:
        return lease


async def test_queue_delays_use_the_monotonic_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(clock, "now", lambda: START + HOURS)
    queue: WorkQueue[WorkItem] = WorkQueue()
    item = WorkItem(ReconcileKind.EVICTION, Key("n", "a"), "1")
    queue.add(item, delay=0.05)
    assert (await asyncio.wait_for(queue.get(item.pool), 30)).item == item


def test_attempt_with_a_far_future_timestamp_causes_no_backoff() -> None:
    made = EvictionAttempts(3, START + HOURS, AttemptResult.REFUSED, "no")
    assert made.remaining_backoff(START) == timedelta()
    # Clocks of two machines differ by a little.
    assert (
        EvictionAttempts(
            1, START + timedelta(seconds=2), AttemptResult.REFUSED, "no"
        ).remaining_backoff(START)
        > FIRST_BACKOFF
    )


def test_status_write_is_not_deferred_for_hours_when_the_clock_is_behind() -> None:
    store = Store()
    store.create_pod("web")
    target = target_of(store.pods["web"])
    name = store.create_request(target, "ops.acme.io/drain", "Eviction")
    number = 7
    store.evictions["pod-1-web"] = served_objects.eviction(
        "pod-1-web", target, number, format_time(START)
    )
    key, seen = Key(served_objects.NAMESPACE, name), store.snapshot({})
    for ago, writes in ((timedelta(), 0), (timedelta(seconds=20), 0), (HOURS, 1)):
        now = START - ago
        planned = plan(ReconcileKind.REQUEST, key, seen, now)
        assert (
            len(defer_interim_status(ReconcileKind.REQUEST, planned, key, seen, now).writes)
            == writes
        )


async def test_requeue_delay_is_capped_when_the_clock_is_behind(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    store = Store()
    monkeypatch.setattr(clock, "now", lambda: store.now - HOURS)
    delays: list[float] = []
    add = FastQueue.add

    def note(queue: FastQueue, item: WorkItem, delay: float = 0.0) -> None:
        delays.append(delay)
        add(queue, item, delay)

    monkeypatch.setattr(FastQueue, "add", note)
    model = ClockCheckingServer(store, lambda: None)
    store.create_pod("db-0", [(RESPONDER, 20_000)])
    store.create_request(target_of(store.pods["db-0"]), "ops.acme.io/drain", "Eviction")
    later = store.now + timedelta(minutes=1)
    await run_until(Controller(model), model, lambda: store.now > later)
    assert TICK < max(delays) <= LONGEST_WAIT.total_seconds()
