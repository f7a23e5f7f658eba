"""The loop on the model of a store, where every request may fail in every way."""

import asyncio
import random
from collections import Counter
from datetime import timedelta
from typing import Final

import pytest

from cluster import clock
from cluster.failures import (
    ClusterFailure,
    Conflict,
    Forbidden,
    Gone,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    Unreachable,
)
from controller.eviction.plan import ReconcileKind
from rules.model.api import EVICTOR
from tests.builders.served_objects import target_of
from tests.controller.fast_loop import Controller, run_until
from tests.controller.program import reasons, states
from tests.fakes.api_store import Store
from tests.fakes.failing_api_server import Model

FAILURES: Final[tuple[ClusterFailure, ...]] = (
    Conflict("changed"),
    NotFound("gone"),
    Gone("too old"),
    Forbidden("no", "patch evictions"),
    TooManyRequests("later", 0.001),
    Rejected("no"),
    ServerFailure("broken", 0.001),
    Unreachable("no answer"),
)
PODS: Final = 8


@pytest.fixture
def store(monkeypatch: pytest.MonkeyPatch) -> Store:
    """A store whose clock all components use."""
    store = Store()
    monkeypatch.setattr(clock, "now", lambda: store.now)
    return store


def populate(store: Store) -> None:
    for number in range(PODS):
        store.create_pod(f"web-{number}")
        target = target_of(store.pods[f"web-{number}"])
        store.create_request(target, f"r{number}.acme.io/drain", "Eviction")
    store.create_pod("bystander")


def all_are_evicted(store: Store) -> bool:
    return all("PodDeleted" in reasons(request) for request in store.requests.values())


async def test_every_eviction_takes_six_writes(store: Store) -> None:
    model = Model(store, lambda: None)
    populate(store)
    # All in one instant, so that nothing depends on how fast this machine is.
    await run_until(Controller(model), model, lambda: all_are_evicted(store), timedelta())
    assert model.writes + len(model.evicted) == 6 * PODS
    assert sorted(model.evicted) == [f"web-{number}" for number in range(PODS)]
    assert list(store.pods) == ["bystander"]


async def test_new_eviction_needs_no_later_sync_of_labels_and_owners(store: Store) -> None:
    model = Model(store, lambda: None)
    populate(store)
    controller = Controller(model)
    await run_until(controller, model, lambda: all_are_evicted(store), timedelta())
    shown = controller.metrics.registry.get_sample_value
    assert shown("usher_controller_work_seconds_count", {"work": ReconcileKind.EVICTION})
    assert not shown("usher_controller_work_seconds_count", {"work": ReconcileKind.METADATA})


async def test_evictions_without_responders_record_events_only_at_level_all(store: Store) -> None:
    model = Model(store, lambda: None)
    populate(store)
    controller = Controller(model)
    await run_until(controller, model, lambda: all_are_evicted(store), timedelta())
    told = ("ALL ResponderActive", "ALL ResponderCompleted", "ALL EvictionSucceeded")
    assert Counter(controller.events) == dict.fromkeys(told, PODS)


async def test_every_finished_eviction_is_counted_in_metrics(store: Store) -> None:
    model = Model(store, lambda: None)
    populate(store)
    controller = Controller(model)
    await run_until(controller, model, lambda: all_are_evicted(store), timedelta())
    shown = controller.metrics.registry.get_sample_value
    assert shown("usher_controller_evictions_ended_total", {"reason": "PodDeleted"}) == PODS
    assert shown("usher_controller_eviction_duration_seconds_count", {"outcome": "evicted"}) == PODS
    turns = {"responder": "evictor", "outcome": "completed"}
    assert shown("usher_controller_responder_turn_seconds_count", turns) == PODS


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
async def test_evictions_complete_despite_random_api_failures(store: Store, seed: int) -> None:
    dice = random.Random(seed)
    model = Model(store, lambda: dice.choice(FAILURES) if dice.random() < 0.3 else None)
    populate(store)
    await run_until(Controller(model), model, lambda: all_are_evicted(store))
    assert sorted(model.evicted) == [f"web-{number}" for number in range(PODS)]
    assert len(store.evictions) == PODS
    assert list(store.pods) == ["bystander"]


async def test_evictions_complete_across_restarts(store: Store) -> None:
    model = Model(store, lambda: None)
    populate(store)
    for goal in range(1, PODS):
        await run_until(Controller(model), model, lambda: len(model.evicted) >= goal)  # noqa: B023
    await run_until(Controller(model), model, lambda: all_are_evicted(store))
    assert sorted(model.evicted) == [f"web-{number}" for number in range(PODS)]
    for eviction in store.evictions.values():
        assert set(states(eviction)) == {EVICTOR}


async def test_standby_writes_nothing(store: Store) -> None:
    model = Model(store, lambda: None)
    populate(store)
    controller = Controller(model)
    controller.writer._may_write = lambda: False
    task = asyncio.create_task(controller.loop.run(3))
    controller.watch()
    await asyncio.sleep(0.05)
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)
    assert (model.writes, model.evicted) == (0, [])
