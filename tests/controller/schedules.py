"""Runs two controllers through hours of random events in virtual time, and checks invariants.

Watches lag, leaders change, clocks jump, processes crash and restart, and responses are lost. Users
and responders keep working meanwhile. The whole program runs unchanged, except for its health port:
informers, election, queue, planning and writing.
"""

import asyncio
import random
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Any, Final

import pytest
from structlog.testing import capture_logs

from cluster import backoff
from cluster.caches import informer
from cluster.event import EventLevel
from cluster.failures import ClusterFailure, NotFound
from cluster.leases.leader_election import ElectionTimings
from controller.add_ons import policy_status as policies
from controller.add_ons.gate_requests.planning import IDLE_TIMEOUT
from controller.app import Controller, Settings
from controller.eviction.planning.extensions import PlanningOptions
from controller.eviction.planning.writes import EVICTION_REQUESTS, EVICTIONS, Write
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.model.api import ResponderState
from rules.model.lifecycle.states import CLOCK_SKEW, HEARTBEAT_DEADLINE
from rules.text.times import format_time
from tests.builders.served_objects import Document, target_of
from tests.fakes import virtual_time
from tests.fakes.api_server import CALL_SECONDS, PODS, Link, World

POD_NAMES: Final = ("web-0", "web-1", "web-2")
RESPONDERS: Final = (("db.acme.io/failover", 20_000), ("acme.io/x", 1000))
REQUESTERS: Final = ("ops.acme.io/drain", "acme.io/x", "vpa.example.com/resize")
JUMPS: Final = tuple(timedelta(minutes=minutes) for minutes in (-25, -5, 5, 25))
STEPS: Final = 45
_LEASE: Final = Key("usher-system", "usher-controller")
_ELECTION_TIMINGS: Final = ElectionTimings(duration=18.0, renew=15.0, retry=8.0)
"""Long periods make schedules cheap to run. A takeover still happens within 30 s."""
_SETTLING_MINUTES: Final = 240
_CLOCK_RULES: Final = (
    "completion-times",
    "expected-completion-times",
    "heartbeat-times",
    "silence-before-handover",
    "start-times",
)
"""The rules that compare with the present."""
_PAUSING_SECONDS: Final = _ELECTION_TIMINGS.renew + CALL_SECONDS
"""After this time, the leader has seen a pause or lost the Lease, and no call is in flight."""
_FRESH_SECONDS: Final = 60.0
"""A request that is younger than this may race with a final status."""


class Process:
    """One replica, which may crash and come back."""

    def __init__(self, world: World, name: str, loss: float, extras: PlanningOptions) -> None:
        self._world = world
        self.name = name
        self._loss = loss
        self._extras = extras
        self._task: asyncio.Task[None] | None = None
        self.link = Link(world, loss)
        self.metrics: list[Metrics] = []

    @property
    def runs(self) -> bool:
        return self._task is not None and not self._task.done()

    def start(self) -> None:
        self.link = Link(self._world, self._loss)
        self.metrics.append(Metrics())
        settings = Settings(
            kubeconfig=None,
            identity=self.name,
            lease=_LEASE,
            terms=_ELECTION_TIMINGS,
            workers=3,
            events=EventLevel.NONE,
            stand_down=False,
            extras=self._extras,
        )
        cluster: Any = self.link
        self._task = asyncio.create_task(
            Controller(cluster, settings, self.metrics[-1]).watch_and_reconcile()
        )

    async def stop(self, *, crashes: bool) -> None:
        """Stop the process. With ``crashes``, it does not release the Lease."""
        if self._task is None:
            return
        if crashes:
            self.link.cut_until = float("inf")
        task, self._task = self._task, None
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task

    def bugs(self) -> Iterator[str]:
        """Return the errors that the program itself logs as bugs."""
        for metrics in self.metrics:
            (failures,), (refused,) = metrics.failures.collect(), metrics.refused_writes.collect()
            bugs = [each for each in failures.samples if each.labels["kind"] == "bug"]
            for sample in (*bugs, *refused.samples):
                if sample.value:
                    yield f"{sample.name} {sample.labels}"


class Schedule:
    """One random sequence of events, and the violations that it finds."""

    def __init__(self, seed: int) -> None:
        self._chance = chance = random.Random(seed)
        self._world = world = World(chance)
        world.changed, world.refused = self._see, self._see_refusal
        world.called = self._see_call
        loss = chance.choice([0.0, 0.0, 0.02, 0.2])
        extras = PlanningOptions(
            request_ttl=timedelta(hours=chance.choice([0, 0, 1, 24])),
            orphan_ttl=timedelta(hours=chance.choice([0, 1])),
        )
        self._processes = [Process(world, name, loss, extras) for name in ("one", "two")]
        self._life: dict[tuple[str, str], float] = {}
        """Eviction UID and responder → the time of the responder's last heartbeat."""
        self._asked: dict[str, float] = {}
        """Request name → the time since which its intent is Eviction."""
        self._deadlines: dict[str, datetime] = {}
        """Pod UID → the earliest deadline that was ever set."""
        self._calls: dict[str, float] = {}
        """Name of a request of the gate → the time of the last eviction call."""
        self._moods: dict[tuple[str, str], str] = {}
        self._paused = float("inf")
        """The time at which the controller was paused."""
        self._is_settling = False
        self._jumps = chance.choice([0, 0, 1, 2, 4])
        self._last_jump = float("-inf")
        self.found: list[str] = []
        """The violated invariants."""
        self.log: list[str] = []

    async def run(self) -> None:
        """Run all steps, and then let every eviction finish."""
        for process in self._processes:
            process.start()
        responders = asyncio.create_task(self._respond())
        steps = [step for step, weight in _WEIGHTS.items() for _ in range(weight)]
        for _ in range(STEPS):
            await asyncio.sleep(self._chance.choice([0.01, 0.3, 2.0, 20.0, 90.0, 240.0]))
            step = self._chance.choice(steps)
            self._note(step.__name__.strip("_"))
            await step(self)
        await self._settle()
        responders.cancel()
        for process in self._processes:
            await process.stop(crashes=False)
            self.found += process.bugs()

    def _note(self, text: str) -> None:
        self.log.append(f"{self._world.seconds:10.2f} {text}")

    # --- what happens ---------------------------------------------------------------------------

    async def _create_pod(self) -> None:
        name = self._chance.choice(POD_NAMES)
        if name not in self._world.store.pods:
            count = self._chance.choice([0, 1, 1, 1, 2])
            with self._world.change() as store:
                store.create_pod(name, self._chance.sample(RESPONDERS, count))

    async def _create_request(self) -> None:
        if pod := self._pick(self._world.store.pods):
            with self._world.change() as store:
                requester = self._chance.choice(REQUESTERS)
                store.create_request(target_of(store.pods[pod]), requester, "Eviction")

    async def _call_for_eviction(self) -> None:
        """Call through the gate as a drain does, which may never call again."""
        if pod := self._pick(self._world.store.pods):
            with self._world.change() as store:
                self._calls[store.note_call(store.pods[pod])] = self._world.seconds

    async def _withdraw(self) -> None:
        requests = self._world.store.requests
        if name := self._pick({name: requests[name] for name in requests.keys() - self._calls}):
            with self._world.change() as store:
                store.flip_request(name, "Withdrawn")

    async def _want_again(self) -> None:
        if name := self._pick(self._world.store.requests):
            with self._world.change() as store:
                store.flip_request(name, "Eviction")

    async def _set_deadline(self) -> None:
        if name := self._pick(self._world.store.requests):
            left = self._chance.choice([None, -60, 30, 600, 3600])
            with self._world.change() as store:
                present = store.now.replace(microsecond=0)  # as deadlines are written
                deadline = None if left is None else present + timedelta(seconds=left)
                store.set_deadline(name, deadline)
                if deadline is not None:
                    uid = _target_uid(store.requests[name])
                    self._deadlines[uid] = min(deadline, self._deadlines.get(uid, deadline))

    async def _delete_request(self) -> None:
        if name := self._pick(self._world.store.requests):
            held = self._chance.random() < 0.3
            with self._world.change() as store:
                store.delete_request(name, held=held)
            loop = asyncio.get_running_loop()
            loop.call_later(self._chance.choice([0.1, 5, 60]), self._collect_garbage)

    def _collect_garbage(self) -> None:
        with self._world.change() as store:
            store.collect_garbage()

    async def _delete_pod(self) -> None:
        if name := self._pick(self._world.store.pods):
            self._world.end_pod(name, timedelta(seconds=self._chance.choice([0, 30])))

    async def _replace_pod(self) -> None:
        """As the controller of a StatefulSet does it."""
        if name := self._pick(self._world.store.pods):
            self._world.end_pod(name, timedelta())
            await asyncio.sleep(0.01)
            if name not in self._world.store.pods:
                with self._world.change() as store:
                    store.create_pod(name, self._chance.sample(RESPONDERS, 1))

    async def _finish_pod(self) -> None:
        if name := self._pick(self._world.store.pods):
            with self._world.change() as store:
                store.finish_pod(name, store.now - timedelta(seconds=self._chance.choice([0, 60])))

    async def _close_budget(self) -> None:
        self._world.is_budget_open = False

    async def _open_budget(self) -> None:
        self._world.is_budget_open = True

    async def _jump(self) -> None:
        if self._jumps > 0:
            self._jumps -= 1
            self._last_jump = self._world.seconds
            self._world.jumped += self._chance.choice(JUMPS)
            self._note(f"the clock is {self._world.jumped} ahead")

    async def _crash(self) -> None:
        process = self._chance.choice(self._processes)
        await process.stop(crashes=self._chance.random() < 0.7)

    async def _start(self) -> None:
        for process in self._processes:
            if not process.runs:
                process.start()

    async def _pause(self) -> None:
        if self._world.pause("why not"):
            self._paused = min(self._paused, self._world.seconds)

    async def _resume(self) -> None:
        self._world.pause(None)
        self._paused = float("inf")

    async def _deafen(self) -> None:
        link = self._chance.choice(self._processes).link
        resource = self._chance.choice(sorted(link.deaf_until))
        until = self._world.seconds + self._chance.choice([1, 10, 100, 140, 600])
        link.deaf_until[resource] = max(until, link.deaf_until[resource])
        self._note(f"{resource} until {until:.0f}")

    async def _act_unheard(self) -> None:
        """Make many changes while no watch delivers events."""
        resource = self._chance.choice((PODS, EVICTIONS, EVICTION_REQUESTS))
        until = self._world.seconds + self._chance.choice([5, 60, 140, 600])
        for process in self._processes:
            process.link.deaf_until[resource] = until
        self._note(f"{resource} until {until:.0f}")
        for _ in range(self._chance.randint(2, 5)):
            await asyncio.sleep(self._chance.choice([0.01, 1.0, 6.0]))
            step = self._chance.choice(_UNWATCHED_STEPS)
            self._note(step.__name__.strip("_"))
            await step(self)

    async def _take_over(self) -> None:
        """Stop the leader, so that another replica must take over."""
        lease = self._world.leases.get(_LEASE, {"spec": {}})
        for process in self._processes:
            if process.name == lease["spec"].get("holderIdentity"):
                await process.stop(crashes=True)
            elif not process.runs:
                process.start()

    async def _cut(self) -> None:
        link = self._chance.choice(self._processes).link
        until = self._world.seconds + self._chance.choice([1, 12, 40, 300])
        link.cut_until = max(until, link.cut_until)

    def _pick(self, documents: dict[str, Document]) -> str | None:
        return self._chance.choice(sorted(documents)) if documents else None

    # --- responders -----------------------------------------------------------------------------

    async def _respond(self) -> None:
        while True:
            await asyncio.sleep(self._chance.uniform(20, 90))
            for name, eviction in list(self._world.store.evictions.items()):
                status = eviction.get("status", {})
                for target in status.get("targetResponders", []):
                    if (
                        target["state"] == ResponderState.ACTIVE
                        and "/evictor" not in target["name"]
                    ):
                        self._respond_to(name, eviction, target["name"])

    def _respond_to(self, name: str, eviction: Document, responder: str) -> None:
        key = (eviction["metadata"]["uid"], responder)
        moods = ("silent", "busy", "busy", "done", "deletes")
        mood = self._moods.setdefault(key, self._chance.choice(moods))
        entry = next(r for r in eviction["status"]["responders"] if r["name"] == responder)
        waited = self._world.seconds - self._life.get(key, 0)
        if self._is_settling or mood == "silent" or waited < self._chance.choice([60, 300, 1000]):
            return
        pod = eviction["spec"]["target"]["pod"]
        with self._world.change() as store:
            now = format_time(store.now)
            changes = {"heartbeatTime": now}
            if "startTime" not in entry:
                changes["startTime"] = now
            if mood == "done" and self._chance.random() < 0.3:
                changes["completionTime"] = now
            store.report(name, responder, changes)
        # An attempt counts as a heartbeat, as far as a clock jump allows any.
        self._life[key] = self._world.seconds
        if self._chance.random() < 0.1:
            self._moods[key] = "silent"
        stored = self._world.store.pods.get(pod["name"])
        is_there = stored is not None and stored["metadata"]["uid"] == pod["uid"]
        if mood == "deletes" and is_there and self._chance.random() < 0.3:
            self._world.end_pod(pod["name"], timedelta(seconds=1))

    # --- the end --------------------------------------------------------------------------------

    async def _settle(self) -> None:
        """Remove all faults and stop the responders. Every requested eviction must then finish."""
        self._note("settles")
        await self._start()
        await self._resume()
        self._world.is_budget_open = True
        for process in self._processes:
            link = process.link
            link.cut_until, link.deaf_until = 0.0, dict.fromkeys(link.deaf_until, 0.0)
        self._is_settling = True
        with self._world.change() as store:
            for name in store.requests:
                store.set_deadline(name, None)
        for _ in range(_SETTLING_MINUTES):
            if not any(self._waiting()):
                return
            await asyncio.sleep(60)
        self.found += [f"never came true: {name}" for name in self._waiting()]

    def _waiting(self) -> Iterator[str]:
        store = self._world.store
        alive = {pod["metadata"]["uid"] for pod in store.pods.values() if not _has_ended(pod)}
        for name, request in store.requests.items():
            is_told = bool(_final(request))
            if _wants(request) and not (is_told and _target_uid(request) not in alive):
                yield name
        for name, eviction in store.evictions.items():
            if not _final(eviction):
                yield name

    # --- invariants -----------------------------------------------------------------------------

    def _see(self, resource: str, before: Document | None, after: Document | None) -> None:
        if resource == EVICTION_REQUESTS:
            self._see_request(before, after)
        if resource in (EVICTIONS, EVICTION_REQUESTS) and after is not None:
            for reason in sorted(_final(after) - (_final(before) if before else set())):
                self._note(f"{after['metadata']['name']}: {reason}")
                self._see_end(after, reason)
        if resource == EVICTIONS and after is not None:
            self._see_turns(before, after)

    def _see_request(self, before: Document | None, after: Document | None) -> None:
        name = (after or before or {})["metadata"]["name"]
        if before and after and _wants(before) and after["spec"]["intent"] == "Withdrawn":
            silent = self._world.seconds - self._calls.get(name, float("-inf"))
            if silent < (IDLE_TIMEOUT - CLOCK_SKEW).total_seconds():
                self._complain(f"{name} was withdrawn {silent:.0f} s after a call")
        if after is None or not _wants(after):
            self._asked.pop(name, None)
        else:
            self._asked.setdefault(name, self._world.seconds)

    def _see_end(self, document: Document, end: tuple[str, str]) -> None:
        """Check the final condition of an Eviction or a request."""
        type_, reason = end
        store, uid = self._world.store, _target_uid(document)
        pod = next((p for p in store.pods.values() if p["metadata"]["uid"] == uid), None)
        name = document["metadata"]["name"]
        says_gone = type_ == "TargetEvicted" or reason == "EvictionInvalid"
        if says_gone and pod and not _has_ended(pod):
            self._complain(f"{name}: {type_} ({reason}), but the pod lives")
        if document["kind"] != "Eviction":
            return  # a request mirrors the previous Eviction until there is a new one
        if reason == "DeadlineExceeded":
            self._see_deadline(name, uid)
        if reason == "CanceledDueToNoRequesters":
            for asking, since in self._asked.items():
                is_fresh = self._world.seconds - since < _FRESH_SECONDS
                if _target_uid(store.requests[asking]) == uid and not is_fresh:
                    self._complain(f"{name} is canceled, but {asking} asks")

    def _see_deadline(self, name: str, uid: str) -> None:
        deadline, now = self._deadlines.get(uid), self._world.store.now
        has_jumped = self._world.seconds - self._last_jump < _FRESH_SECONDS
        if (deadline is None or now < deadline) and not has_jumped:
            self._complain(f"{name} has ended at {now}, its deadline is {deadline}")

    def _see_turns(self, before: Document | None, after: Document) -> None:
        uid = after["metadata"]["uid"]
        was = _states(before) if before else {}
        for responder, state in _states(after).items():
            if state == was.get(responder):
                continue
            self._note(f"{after['metadata']['name']}: {responder} {state}")
            if state == ResponderState.ACTIVE:
                self._life[uid, responder] = self._world.seconds
            elif state == ResponderState.INTERRUPTED:
                self._see_interruption(after, responder)

    def _see_interruption(self, eviction: Document, responder: str) -> None:
        if ("Failed", "DeadlineExceeded") in _final(eviction):
            return
        uid = _target_uid(eviction)
        pods = self._world.store.pods.values()
        is_there = any(p["metadata"]["uid"] == uid and not _has_ended(p) for p in pods)
        silent = self._world.seconds - self._life[eviction["metadata"]["uid"], responder]
        if is_there and silent < (HEARTBEAT_DEADLINE - CLOCK_SKEW).total_seconds():
            self._complain(f"{responder} was interrupted, silent for {silent:.0f} s only")

    def _see_call(self) -> None:
        if self._world.seconds - self._paused > _PAUSING_SECONDS:
            self._complain("something was written in a pause")

    def _see_refusal(self, write: Write, why: list[str]) -> None:
        if self._may_be_refused(write, why):
            self._note(f"admission refused a write of {write.key.name}: {why}")
            return
        self._complain(f"admission refused a write of {write.key.name}: {why}")

    def _may_be_refused(self, write: Write, why: list[str]) -> bool:
        """Whether the clock has just jumped, or the name has just been taken.

        A write that is in flight during a jump carries old timestamps, and is planned again.
        """
        has_jumped = self._world.seconds - self._last_jump < _FRESH_SECONDS
        if has_jumped and all(each.partition(":")[0] in _CLOCK_RULES for each in why):
            return True
        is_taken = write.key.name in self._world.store.stored[write.resource]
        is_creation = not write.subresource and "uid" not in write.apply["metadata"]
        return is_taken and is_creation and "spec.target" in why[0]

    def _complain(self, text: str) -> None:
        self._note(text)
        self.found.append(text)


def _wants(request: Document) -> bool:
    is_going = "deletionTimestamp" in request["metadata"]
    return request["spec"]["intent"] == "Eviction" and not is_going


def _target_uid(document: Document) -> str:
    return str(document["spec"]["target"]["pod"]["uid"])


def _has_ended(pod: Document) -> bool:
    return pod["status"]["phase"] in ("Succeeded", "Failed")


def _final(document: Document) -> set[tuple[str, str]]:
    conditions = document.get("status", {}).get("conditions", [])
    return {(each["type"], each["reason"]) for each in conditions if each["status"] == "True"}


def _states(eviction: Document) -> dict[str, str]:
    listed = eviction.get("status", {}).get("targetResponders", [])
    return {each["name"]: each["state"] for each in listed}


_WEIGHTS: Final[dict[Callable[[Schedule], Awaitable[None]], int]] = {
    Schedule._create_pod: 6,
    Schedule._create_request: 6,
    Schedule._call_for_eviction: 3,
    Schedule._withdraw: 1,
    Schedule._want_again: 1,
    Schedule._set_deadline: 2,
    Schedule._delete_request: 1,
    Schedule._delete_pod: 1,
    Schedule._replace_pod: 1,
    Schedule._finish_pod: 1,
    Schedule._close_budget: 1,
    Schedule._open_budget: 2,
    Schedule._jump: 3,
    Schedule._crash: 2,
    Schedule._start: 4,
    Schedule._pause: 1,
    Schedule._resume: 2,
    Schedule._deafen: 2,
    Schedule._act_unheard: 5,
    Schedule._take_over: 3,
    Schedule._cut: 2,
}
_UNWATCHED_STEPS: Final = (
    Schedule._create_pod,
    Schedule._create_pod,
    Schedule._create_request,
    Schedule._create_request,
    Schedule._create_request,
    Schedule._replace_pod,
    Schedule._delete_pod,
    Schedule._call_for_eviction,
    Schedule._withdraw,
    Schedule._want_again,
    Schedule._delete_request,
    Schedule._take_over,
)


def _retry_after(failure: ClusterFailure) -> float:
    """Ask rarely for resources that the world never serves. That saves a third of the run time."""
    return 600.0 if isinstance(failure, NotFound) else backoff.retry_after(failure)


def run_schedule(seed: int) -> Schedule:
    """Run the schedule of this ``seed``, which is deterministic."""

    async def live() -> Schedule:
        schedule = Schedule(seed)
        with pytest.MonkeyPatch.context() as patch, capture_logs():
            patch.setattr(policies, "COUNT_SECONDS", 86_400.0)  # there are none
            patch.setattr(informer, "retry_after", _retry_after)
            patch.setattr(backoff, "uniform", random.Random(seed).uniform)
            await schedule.run()
        return schedule

    return virtual_time.run(live(), "controller", "cluster")
