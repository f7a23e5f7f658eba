"""Leader election, with a fake clock."""

import asyncio
from datetime import UTC, datetime, timedelta, timezone
from email.utils import format_datetime
from typing import Any

import pytest

from cluster.connection.server_time import ServerTime
from cluster.failures import ClusterFailure, Conflict, NotFound, Unreachable
from cluster.leases import leader_election as lease_module
from cluster.leases.controller_lease import (
    PAUSED,
    RATE_LIMITS_ANNOTATION,
    ControllerElector,
    Pause,
    with_annotation,
)
from cluster.leases.leader_election import (
    ElectionTimings,
    LeaseObservation,
    can_acquire,
    claimed_lease,
    format_micro_time,
    observe_lease,
)
from drain.objects.key import Key
from tests.fakes.virtual_time import patch_sleep
from tests.patience import PATIENCE

NOW = datetime(2026, 7, 1, 12, tzinfo=UTC)
KEY = Key("kube-system", "usher-controller")


def lease(holder: str, version: str = "1", duration: int = 15) -> dict[str, Any]:
    return {
        "metadata": {"resourceVersion": version},
        "spec": {"holderIdentity": holder, "leaseDurationSeconds": duration},
    }


def test_lease_expires_relative_to_when_its_last_change_was_observed() -> None:
    sight = observe_lease(LeaseObservation(), lease("other"), 100)
    assert not can_acquire(sight, "me", 114.9)
    assert can_acquire(sight, "me", 115)
    sight = observe_lease(sight, lease("other"), 110)
    assert sight.since == 100
    sight = observe_lease(sight, lease("other", version="2"), 114)
    assert not can_acquire(sight, "me", 128)


def test_free_lease_and_own_lease_can_be_acquired() -> None:
    assert can_acquire(observe_lease(LeaseObservation(), lease(""), 0), "me", 0)
    assert can_acquire(observe_lease(LeaseObservation(), lease("me"), 0), "me", 0)


def test_times_are_utc_with_six_digits() -> None:
    zone = timezone(timedelta(hours=5))
    local = datetime(2026, 7, 1, 12, 0, 0, tzinfo=zone)
    assert format_micro_time(local) == "2026-07-01T07:00:00.000000Z"


def test_takeover_increments_lease_transitions_and_renewal_does_not() -> None:
    taken = claimed_lease(lease("other"), "me", ElectionTimings(), NOW)
    assert taken["spec"]["leaseTransitions"] == 1
    assert taken["spec"]["acquireTime"] == taken["spec"]["renewTime"]
    later = claimed_lease(taken, "me", ElectionTimings(), NOW + timedelta(seconds=2))
    assert later["spec"]["leaseTransitions"] == 1
    assert later["spec"]["acquireTime"] == "2026-07-01T12:00:00.000000Z"
    assert later["spec"]["renewTime"] == "2026-07-01T12:00:02.000000Z"
    released = claimed_lease(later, "me", ElectionTimings(), NOW, released=True)
    assert (released["spec"]["holderIdentity"], released["spec"]["leaseDurationSeconds"]) == ("", 1)


class Clock:
    """A monotonic clock that advances only by sleeping."""

    def __init__(self) -> None:
        self.now = 1000.0

    def __call__(self) -> float:
        return self.now

    async def sleep(self, seconds: float) -> None:
        self.now += max(seconds, 0.01)


class Leases:
    """An API server with one Lease; ``failure`` is raised while it is set."""

    def __init__(self) -> None:
        self.stored: dict[str, Any] | None = None
        self.failure: Exception | None = None
        self.time = ServerTime()
        self.replaced = 0
        self.last_replaced = -1
        """The number of the update after which the API server stops answering."""
        self._version = 0

    def put(self, document: dict[str, Any]) -> dict[str, Any]:
        self._version += 1
        metadata = {**document["metadata"], "resourceVersion": str(self._version)}
        self.stored = {**document, "metadata": metadata}
        return self.stored

    async def get(self, *_: Any) -> dict[str, Any]:
        self._fail()
        if self.stored is None:
            raise NotFound("no lease")
        return self.stored

    async def create(self, _: Any, __: str, document: dict[str, Any]) -> dict[str, Any]:
        self._fail()
        return self.put(document)

    async def replace(self, _: Any, __: Key, document: dict[str, Any]) -> dict[str, Any]:
        self._fail()
        assert self.stored is not None
        self.replaced += 1
        if self.replaced == self.last_replaced:
            self.failure = Unreachable("no answer")
        if document["metadata"]["resourceVersion"] != self.stored["metadata"]["resourceVersion"]:
            raise Conflict("changed")
        return self.put(document)

    def _fail(self) -> None:
        if self.failure:
            raise self.failure


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(lease_module, "monotonic", clock)
    monkeypatch.setattr("cluster.connection.server_time.monotonic", clock)
    patch_sleep(monkeypatch, lease_module, clock.sleep)
    monkeypatch.setattr(lease_module, "jittered", lambda seconds: seconds)
    return clock


def elector(
    leases: Leases, name: str, told: list[bool], budgets: str | None = None
) -> ControllerElector:
    state = {} if budgets is None else {RATE_LIMITS_ANNOTATION: budgets}
    return ControllerElector(
        leases,  # type: ignore[arg-type]
        KEY,
        name,
        ElectionTimings(),
        told.append,
        annotations=lambda: state,
        settings={},
    )


async def test_a_leader_that_can_not_renew_stops_before_others_may_start(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told)
    await first.acquire()
    won = clock.now
    assert first.leads()
    leases.failure = Unreachable("no answer")
    await first.hold()
    assert not first.leads()
    assert won + ElectionTimings().renew <= clock.now < won + ElectionTimings().duration
    assert told == [True, False]
    leases.failure = None
    second = elector(leases, "second", told)
    began = clock.now
    await second.acquire()
    assert clock.now - began >= ElectionTimings().duration


async def test_released_lease_can_be_acquired_at_once(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told)
    await first.acquire()
    await first.release()
    await first.release()
    assert not first.leads()
    began = clock.now
    await elector(leases, "second", told).acquire()
    assert clock.now == began


async def test_lease_is_released_after_a_renewal_whose_response_was_lost(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told, "saved up")
    await first.acquire()
    assert leases.stored is not None
    leases.put(claimed_lease(leases.stored, "first", ElectionTimings(), NOW))
    await first.release()
    began = clock.now
    second = elector(leases, "second", told)
    await second.acquire()
    assert (clock.now, second.inherited) == (began, "saved up")


async def test_release_keeps_a_pause_that_the_leader_has_not_seen(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told)
    await first.acquire()
    assert leases.stored is not None
    leases.put(with_annotation(leases.stored, PAUSED, "incident"))
    await first.release()
    began = clock.now
    second = elector(leases, "second", told)
    await second.acquire()
    assert (clock.now, second.pause) == (began, Pause("incident", None))


async def test_release_leaves_the_lease_of_another_holder_unchanged(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told)
    await first.acquire()
    assert leases.stored is not None
    taken = leases.put(claimed_lease(leases.stored, "second", ElectionTimings(), NOW))
    await first.release()
    assert leases.stored == taken


async def test_conflict_with_another_holder_ends_leadership(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told)
    await first.acquire()
    assert leases.stored is not None
    leases.put(claimed_lease(leases.stored, "thief", ElectionTimings(), NOW))
    await first.hold()
    assert clock.now - 1000 <= ElectionTimings().retry
    assert not first.leads()


async def test_conflict_with_an_unrelated_lease_edit_keeps_leadership(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told)
    await first.acquire()
    assert leases.stored is not None
    leases.put(leases.stored)
    leases.last_replaced = 3
    await first.hold()
    # The second and third replacement were renewals, 2 s and 4 s after the start.
    assert clock.now == 1000 + 2 * ElectionTimings().retry + ElectionTimings().renew


async def test_pause_annotation_pauses_and_resumes_the_leader(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told, "spent")
    await first.acquire()
    assert first.pause is None
    for reason in ("", None, "why not", None):
        waiting = asyncio.create_task(first.until(paused=reason is not None))
        await first.keep()
        assert not waiting.done()
        assert leases.stored is not None
        leases.put(
            with_annotation(leases.stored, PAUSED, reason)
            if reason is not None
            else without_annotations(leases)
        )
        await first.keep()
        async with asyncio.timeout(PATIENCE):
            await waiting
        assert first.pause == (None if reason is None else Pause(reason, None))


async def test_the_next_leader_is_paused_from_the_start(clock: Clock) -> None:
    leases, told = Leases(), []
    await elector(leases, "first", told).acquire()
    assert leases.stored is not None
    leases.put(with_annotation(leases.stored, PAUSED, "why not"))
    second = elector(leases, "second", told)
    await second.acquire()
    assert second.pause == Pause("why not", None)


def without_annotations(leases: Leases) -> dict[str, Any]:
    """The Lease without its annotations."""
    assert leases.stored is not None
    metadata = {k: v for k, v in leases.stored["metadata"].items() if k != "annotations"}
    return {**leases.stored, "metadata": metadata}


async def test_zone_state_is_saved_in_the_lease_for_the_next_leader(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told, "spent")
    await first.acquire()
    assert first.inherited == ""
    await first.keep()
    second = elector(leases, "second", told)  # a leader without state keeps the stored one
    await second.acquire()
    assert second.inherited == "spent"
    await second.keep()
    assert second.inherited == "spent"


async def test_zone_state_is_saved_when_the_lease_is_released(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told, "saved up")
    await first.acquire()
    await first.release()
    second = elector(leases, "second", told)
    await second.acquire()
    assert second.inherited == "saved up"


async def test_saving_state_raises_if_the_lease_cannot_be_updated(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told, "spent")
    await first.acquire()
    leases.failure = Unreachable("no answer")
    with pytest.raises(ClusterFailure, match="cannot update the Lease"):
        await first.keep()
    leases.failure = None
    assert first.leads()
    await first.keep()
    assert leases.stored is not None
    leases.put(claimed_lease(leases.stored, "thief", ElectionTimings(), NOW))
    with pytest.raises(ClusterFailure, match="cannot update the Lease"):
        await first.keep()
    assert not first.leads()


async def test_lease_reference_is_available_once_acquired(clock: Clock) -> None:
    leases, told = Leases(), []
    first = elector(leases, "first", told)
    assert first.reference is None
    await first.acquire()
    assert first.reference is not None
    assert (first.reference["kind"], first.reference["name"]) == ("Lease", KEY.name)


class ClockObserver:
    """A process that observes the API server's time, which is an hour ago plus ``ahead``."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.time = ServerTime()

    def hear(self, ahead: timedelta = timedelta()) -> ServerTime:
        date = NOW + timedelta(seconds=self._clock.now) + ahead
        self.time.record_date_header(
            format_datetime(date, usegmt=True), self._clock.now, self._clock.now
        )
        return self.time


@pytest.mark.parametrize("minutes", [-25, 5])
async def test_next_leader_inherits_a_recorded_clock_jump(clock: Clock, minutes: int) -> None:
    """Even one that has begun after the jump."""
    leases, told, jump = Leases(), [], timedelta(minutes=minutes)
    first = ClockObserver(clock)
    leases.time = first.hear()
    assert leases.time.is_settled
    leader = elector(leases, "first", told)
    await leader.acquire()
    first.hear(jump)
    await leader.release()
    leases.time = ClockObserver(clock).hear(jump)
    await elector(leases, "second", told).acquire()
    assert not leases.time.is_settled


async def test_next_leader_detects_a_clock_jump_between_leaders(clock: Clock) -> None:
    leases, told = Leases(), []
    leases.time = ClockObserver(clock).hear()
    leader = elector(leases, "first", told)
    await leader.acquire()
    await leader.release()
    leases.time = ClockObserver(clock).hear(timedelta(minutes=5))
    await elector(leases, "second", told).acquire()
    assert not leases.time.is_settled


async def test_clock_stays_trusted_after_a_restart_without_a_jump(clock: Clock) -> None:
    leases, told = Leases(), []
    leases.time = ClockObserver(clock).hear()
    leader = elector(leases, "first", told)
    await leader.acquire()
    await leader.release()
    clock.now += 20
    leases.time = ClockObserver(clock).hear()
    await elector(leases, "second", told).acquire()
    assert leases.time.is_settled


@pytest.mark.parametrize("text", [None, "", "yesterday", "0001-01-01T00:00:00+14:00"])
async def test_clock_is_untrusted_if_the_lease_has_no_valid_renew_time(
    clock: Clock, text: str | None
) -> None:
    leases, told = Leases(), []
    leases.put({"metadata": {}, "spec": {"renewTime": text}})
    leases.time = ClockObserver(clock).hear()
    await elector(leases, "me", told).acquire()
    assert not leases.time.is_settled


async def test_hanging_renewal_does_not_lose_leadership() -> None:
    terms = ElectionTimings(duration=3.0, renew=2.0, retry=0.05)
    leases = Leases()
    hangs = [asyncio.Event()]
    replace = leases.replace

    async def replace_some(*args: Any) -> dict[str, Any]:
        if hangs:
            await hangs.pop().wait()  # which never happens: the connection is dead
        return await replace(*args)

    told: list[bool] = []
    leader = ControllerElector(leases, KEY, "me", terms, told.append, annotations=dict, settings={})
    await leader.acquire()
    leases.replace = replace_some  # type: ignore[method-assign]
    renewed = leases.replaced
    holding = asyncio.create_task(leader.hold())
    async with asyncio.timeout(PATIENCE):
        while leases.replaced < renewed + 3:
            assert not holding.done()
            await asyncio.sleep(0.01)
    assert leader.leads()
    assert told == [True]
    holding.cancel()
    await asyncio.gather(holding, return_exceptions=True)


@pytest.mark.parametrize(("duration", "written"), [(15.0, 15), (15.4, 16), (15.6, 16)])
def test_lease_duration_is_rounded_up_to_whole_seconds(duration: float, written: int) -> None:
    lease: dict[str, Any] = {"metadata": {}}
    found = claimed_lease(lease, "me", ElectionTimings(duration=duration, renew=15.3), NOW)
    assert found["spec"]["leaseDurationSeconds"] == written
