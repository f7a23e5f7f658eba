"""The real gate and controller in virtual time: the limit that is shown is the limit that applies.

A schedule is one pod with up to three policies, its conditions over time, and one tool that may
give up and return. Several schedules share a cluster, with its restarts and lost writes. The
conditions are judged here, without Usher's planner. Set USHER_HOLD_SCHEDULES to run more.
"""

import asyncio
import math
import os
import random
import re
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial

import pytest

from cluster.failures import TooManyRequests, TooManyRequestsCause
from cluster.work_queue import WorkQueue
from controller import app
from controller.metrics import Metrics
from controller.wait import _http_probe
from controller.wait.add_on import WaitSettings
from rules.times import format_time, parse_time
from tests.controller import objects, virtual_time
from tests.controller.objects import NAMESPACE
from tests.controller.store import START
from tests.gate.simulation import BUDGETS, HOLDS, POLICIES, GateLink, Replica, StatefulWorld

SCHEDULES = int(os.environ.get("USHER_HOLD_SCHEDULES", "100"))
PER_CLUSTER = 5
BEGIN = 1080
"""Virtual seconds. It is a full minute, as windows need."""
CAP = 600
SLACK = 4
"""Seconds of clock error and latency."""
PROBE_SLACK = 14
REQUEST_RETRY = 50
"""The controller's longest retry interval, with the wait responder's recheck before it."""
RESTART = 40
"""How long a restart and its lost writes may delay a request."""
PERIODS = {"kubectl": 5, "cluster-api": 20, "usher drain": None, "request": None}
KINDS = ("job", "label", "annotation", "age", "window", "probe")


def instant(seconds):
    return START + timedelta(seconds=seconds)


def seconds_of(text):
    return (parse_time(text) - START).total_seconds()


@dataclass(frozen=True)
class Policy:
    kinds: tuple[str, ...]
    at_most: int
    opens: int
    """When the pod is old enough, or the window opens."""
    length: int

    def wait(self):
        window = {"from": f"{instant(self.opens):%H:%M}", "for": f"{self.length}s"}
        fields = {
            "label": {"while": {"matchLabels": {"busy": "true"}}},
            "annotation": {"whileAnnotated": True},
            "age": {"minAge": f"{self.opens}s"},
            "window": {"windows": [window]},
            "probe": {"until": {"httpGet": {"port": 80}}},
        }
        found = {name: value for k in self.kinds for name, value in fields.get(k, {}).items()}
        return found | {"atMost": f"{self.at_most}s"}


@dataclass
class Schedule:
    name: str
    policies: list[Policy]
    tool: str
    flips: list[float]
    """When the pod turns idle, busy, idle and so on."""
    yes_from: float
    gap: tuple[float, float, bool]
    """When the tool gives up, when it returns, and whether it uncordons in between."""
    refused_until: float
    """A PDB refuses the eviction until then."""
    first_denial: float = math.inf
    shown: tuple[float, float] | None = None
    """When a limit was last shown, and that limit."""
    left: float | None = None
    uid: str = ""
    violations: list[str] = field(default_factory=list)

    @classmethod
    def draw(cls, name, chance):
        def policy():
            kinds = tuple(chance.sample(KINDS, chance.choice([1, 1, 1, 2])))
            times = chance.choice([30, 70, 150]), BEGIN + chance.choice([60, 120, 180])
            return Policy(("job",) if "job" in kinds else kinds, *times, chance.choice([45, 9000]))

        gives_up = BEGIN + chance.choice([10, 45, 100, math.inf, math.inf])
        return cls(
            name,
            [policy() for _ in range(chance.randint(1, 3))],
            chance.choice(list(PERIODS)),
            sorted(BEGIN + chance.uniform(0, 300) for _ in range(chance.choice([0, 0, 1, 2, 4]))),
            BEGIN + chance.choice([0, 50, 200, math.inf, math.inf]),
            (gives_up, gives_up + chance.choice([20, 100, 450]), chance.random() < 0.5),
            BEGIN + chance.choice([0, 0, 0, 90]),
        )

    def is_busy(self, time):
        return sum(flip <= time for flip in self.flips) % 2 == 0

    def is_unmet(self, policy, kind, time):
        return {
            "job": True,
            "label": self.is_busy(time),
            "annotation": self.is_busy(time),
            "age": time < policy.opens,
            "window": not policy.opens <= time < policy.opens + policy.length,
            "probe": time < self.yes_from,
        }[kind]

    def unmet_policies(self, time):
        """The policies with a condition that was unmet all through the last moments."""
        moments = [time - SLACK * step / 40 for step in range(41)]
        return [
            policy
            for policy in self.policies
            if any(all(self.is_unmet(policy, k, each) for each in moments) for k in policy.kinds)
        ]

    def has(self, *kinds):
        return any(kind in kinds for policy in self.policies for kind in policy.kinds)

    def may_have_moved(self, since, time):
        """Whether rule changes between two times let the limit move: a condition, or a pause."""
        changes = self.flips if self.has("label", "annotation") else []
        if any(since - SLACK <= each <= time for each in changes):
            return True
        if self.has("probe") and self.yes_from <= time:  # a yes comes, and lapses
            return True
        has_paused = since <= self.gap[1] + SLACK and time >= self.gap[0]
        return has_paused and self.has(
            "probe", "window", "age", *("label", "annotation") * bool(changes)
        )

    def check(self, holds, time, what):
        if not holds:
            self.violations.append(f"{time:.0f}: {what}")

    def show(self, time, limit):
        self.first_denial = min(self.first_denial, time)
        if limit is None:
            return
        if self.shown and not self.may_have_moved(self.shown[0], time):
            self.check(limit == self.shown[1], time, f"the limit {self.shown} moved to {limit}")
        self.shown = time, limit

    def leave(self, time, retry):
        self.left, unmet = time, self.unmet_policies(time)
        for policy in unmet:
            self.check(time >= BEGIN + policy.at_most - SLACK, time, f"{policy} had no time")
        if self.shown is None or self.may_have_moved(self.shown[0], time):
            return
        limit = self.shown[1]
        self.check(not unmet or time >= limit - SLACK, time, f"it left before {limit}")
        due = max(limit, self.refused_until) + retry + SLACK
        if self.gap[0] < due:
            due = max(due, self.gap[1] + retry + SLACK)
        self.check(time <= due, time, f"it was due at {due}")


class HoldWorld(StatefulWorld):
    def __init__(self, chance):
        super().__init__(chance, 0, None)
        self.schedules = {}
        self.changed = self._changed

    def add(self, schedule):
        name, labels = schedule.name, {"app": schedule.name}
        self.schedules[name] = schedule
        with self.change() as store:
            ports = [{"name": "c", "ports": [{"containerPort": 80}]}]
            store.create_pod(name, nodeName=name, containers=ports)
            pod = store.pods[name]
            pod["metadata"] |= {"labels": dict(labels), "creationTimestamp": format_time(START)}
            ready = [{"type": "Ready", "status": "True"}]
            pod["status"] = {"phase": "Running", "conditions": ready, "podIP": name}
            schedule.uid, selector = pod["metadata"]["uid"], {"matchLabels": labels}
            for number, policy in enumerate(schedule.policies):
                spec = {"podSelector": selector, "wait": policy.wait()}
                self._put(POLICIES, f"{name}-{number}", spec=spec)
            if schedule.tool == "usher drain":  # only under a PDB does it use the queue
                status = {"disruptionsAllowed": 1, "currentHealthy": 1, "expectedPods": 1}
                self._put(BUDGETS, name, spec={"selector": selector}, status=status)
        self.set_busy(schedule, is_busy=True)
        for number, flip in enumerate(schedule.flips):
            change = partial(self.set_busy, schedule, is_busy=number % 2 == 1)
            asyncio.get_running_loop().call_at(flip, change)

    def _put(self, resource, name, **parts):
        metadata = {"name": name, "namespace": NAMESPACE, "uid": f"{resource}-{name}"}
        self.store.stored[resource][name] = {"metadata": metadata, **parts}

    def set_busy(self, schedule, *, is_busy):
        with self.change() as store:
            if pod := store.pods.get(schedule.name):
                pod["metadata"]["labels"]["busy"] = str(is_busy).lower()
                pod["metadata"]["annotations"] = {
                    "karpenter.sh/do-not-disrupt": str(is_busy).lower()
                }

    def _changed(self, resource, _before, after):
        """The users of requests see the limit in the record."""
        if resource == HOLDS and after and after["status"]["phase"] == "Waiting":
            schedule, status = self.schedules[after["spec"]["pod"]["name"]], after["status"]
            if not PERIODS[schedule.tool] and "at most" in status["reason"]:
                schedule.show(self.seconds, seconds_of(status["limitTime"]))


class Model:
    def __init__(self, seed):
        self.chance = chance = random.Random(seed)
        self.world = HoldWorld(chance)
        self.has_faults = chance.random() < 0.5
        self.loss = 0.05 * self.has_faults
        self.replicas = [self._new_replica() for _ in range(2)]
        self.schedules = [Schedule.draw(f"pod-{n}", chance) for n in range(PER_CLUSTER)]
        self.twins = [
            (
                each,
                replace(each, name=f"{each.name}-twin", policies=each.policies[:-1], violations=[]),
            )
            for each in self.schedules
            if not self.has_faults and len(each.policies) > 1
        ]
        """Each schedule beside the same one with a policy less."""

    def _new_replica(self):
        options = {"wait_probes": True, "wait_limit": timedelta(seconds=CAP)}
        return Replica(self.world, self.loss, controller="usher", **options)

    async def play(self):
        everyone = [*self.schedules, *(twin for _, twin in self.twins)]
        for schedule in everyone:
            self.world.add(schedule)
        async with asyncio.TaskGroup() as group:
            background = [self._run_controllers(), self._run_gate(0), self._run_gate(1)]
            tasks = [group.create_task(each) for each in background]
            await asyncio.sleep(BEGIN - self.world.seconds)
            with suppress(TimeoutError):
                async with asyncio.timeout(4 * CAP):
                    await asyncio.gather(*map(self._use_tool, everyone))
            for task in tasks:
                task.cancel()
        for schedule in everyone:
            assert schedule.left, schedule
            assert schedule.violations == [], schedule
        for more, fewer in self.twins:
            self._check_twins(more, fewer)

    def _check_twins(self, more, fewer):
        # A clock starts at the first denial, which a PDB's refusal is not. While another policy
        # holds the pod, calls are recorded too rarely to see a pause of a few minutes.
        if more.refused_until > BEGIN or (more.flips and more.gap[0] < fewer.left):
            return
        retry = PERIODS[more.tool] or REQUEST_RETRY
        assert more.left >= fewer.left - retry - PROBE_SLACK, (more, fewer)

    async def _until_restart(self, work):
        with suppress(TimeoutError):
            async with asyncio.timeout(self.chance.uniform(60, 400) if self.has_faults else None):
                await work

    async def _run_gate(self, number):
        while True:
            await self._until_restart(self.replicas[number].gate.run())
            self.replicas[number] = self._new_replica()

    async def _run_controllers(self):
        wait = WaitSettings(timedelta(seconds=CAP), probes=True)
        patience = timedelta(minutes=7)
        settings = app.Settings(
            None, "c", None, workers=2, stand_down=False, wait=wait, gate_patience=patience
        )
        while True:
            link = GateLink(self.world, self.loss)
            link.evict = self._evict_as_controller
            await self._until_restart(
                app.Controller(link, settings, Metrics()).watch_and_reconcile()
            )

    async def _evict_as_controller(self, key, _uid, _options=None):
        if source := await self._evict(self.world.schedules[key.name], "usher"):
            raise TooManyRequests("denied", retry_after=None, source=source)

    async def _evict(self, schedule, user):
        """Call ``pods/eviction``. Return who denied the call, or None."""
        world, period = self.world, PERIODS[schedule.tool]
        if schedule.left:
            return None
        replica = self.chance.choice(
            [r for r in self.replicas if not r.gate.not_ready_reason()] or self.replicas
        )
        status = await replica.answer(user, schedule.name, "")
        if status:
            limit = re.search(r"waiting until (\S+) at most", status["message"])
            schedule.show(world.seconds, limit and seconds_of(limit[1]))
            if "holds the pod" not in status["message"]:  # a lost call costs a retry
                schedule.refused_until = max(schedule.refused_until, world.seconds)
            return TooManyRequestsCause.ADMISSION
        if world.seconds < schedule.refused_until:
            # Unlike a real PDB's, this refusal ends without an event that would end the backoff.
            return TooManyRequestsCause.ADMISSION
        retry = period + SLACK if period else REQUEST_RETRY + RESTART * self.has_faults
        schedule.leave(world.seconds, retry)
        world.end_pod(schedule.name, timedelta())
        return None

    async def _use_tool(self, schedule):
        world, (gives_up, returns, uncordons) = self.world, schedule.gap
        for number, end in enumerate((gives_up, math.inf)):
            world.cordoned.add(schedule.name)
            attempt = self._retry if PERIODS[schedule.tool] else self._request
            await attempt(schedule, end, f"{schedule.name}-{number}")
            if schedule.left:
                return
            world.cordoned -= {schedule.name} if uncordons else set()
            await asyncio.sleep(returns - world.seconds)

    async def _retry(self, schedule, end, _name):
        while self.world.seconds < end and await self._evict(schedule, "jane"):  # noqa: ASYNC110
            await asyncio.sleep(PERIODS[schedule.tool])

    async def _request(self, schedule, end, name):
        """Write a request. ``usher drain`` queues it, renews it, and claims an offered slot."""
        world, is_queued = self.world, schedule.tool == "usher drain"
        now = format_time(instant(world.seconds))
        target = {"pod": {"name": schedule.name, "uid": schedule.uid}}
        intent = "Withdrawn" if is_queued else "Eviction"
        document = objects.request(name, target, 0, now, "drain.usher.dev/node", intent)
        times = {"usher.dev/queued-time": now, "usher.dev/last-call-time": now}
        document["metadata"]["annotations"] = (
            {"usher.dev/slots": "true", **times} if is_queued else {}
        )
        world.create_request(document)
        while world.seconds < end and not schedule.left:
            await asyncio.sleep(2)
            annotations = world.store.requests[name]["metadata"]["annotations"]
            if "usher.dev/queued-time" in annotations:
                called = {"usher.dev/last-call-time": format_time(instant(world.seconds))}
                age = world.seconds - seconds_of(annotations["usher.dev/last-call-time"])
                if "usher.dev/slot-offer-time" in annotations:
                    called |= {"usher.dev/slot-offer-time": None, "usher.dev/blocked-by": None}
                if age >= 45 or len(called) > 1:
                    world.merge_request(name, {"metadata": {"annotations": called}})
        dequeued = {"annotations": {"usher.dev/queued-time": None}}
        world.merge_request(name, {"metadata": dequeued, "spec": {"intent": "Withdrawn"}})

    async def ask(self, _session, name):
        await asyncio.sleep(0.01)
        return (
            "" if self.world.seconds >= self.world.schedules[name].yes_from else "it answered 503"
        )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SCHEDULES // PER_CLUSTER))
def test_limit_that_is_shown_applies(seed):
    async def main():
        model = Model(seed)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(app, "WorkQueue", partial(WorkQueue, asyncio.get_running_loop().time))
            patch.setattr(_http_probe, "probe_session", nullcontext)
            patch.setattr(_http_probe, "probe_url", lambda pod, _: pod["metadata"]["name"])
            patch.setattr(_http_probe, "ask", model.ask)
            await model.play()

    random.seed(seed)  # the product's jitter
    virtual_time.run(main(), "controller", "cluster", "webhook")
