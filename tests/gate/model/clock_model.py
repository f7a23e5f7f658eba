"""The clock model: each pod has a node and a tool of its own, and is judged by the clock's rule.

A schedule is one pod with up to three policies, its conditions over time, and one tool that may
give up and return after seconds or days. Several schedules share a cluster, with its pause, its
restarts, its lost writes and its wrong dates.
"""

import asyncio
import math
import random
from datetime import timedelta
from functools import partial

from cluster.failures import TooManyRequests, TooManyRequestsCause
from rules.text.times import format_time
from tests.builders import served_objects
from tests.fakes.hold_cluster import BEGIN, DISABLED, HoldWorld, instant, seconds_of
from tests.fakes.stateful_set_cluster import BUDGETS, HOLDS, LEASE
from tests.fakes.wrong_clock import WrongDate
from tests.gate.model.clock_judge import REQUEST_RETRY, ScheduleJudge
from tests.gate.model.clock_rule import CAP, DAY
from tests.gate.model.clock_schedules import (
    ATTEMPT,
    LONG_GAPS,
    PATIENCE,
    PER_CLUSTER,
    PERIODS,
    UNNEEDED,
    Schedule,
)
from tests.gate.model.pod_judge import EARLY, PROBE_SLACK, RESTART, limit_in
from tests.gate.model.usher import Usher, play, run_until

_NEVER_LEFT = "it never left"


class Model:
    def __init__(self, seed, *, has_wrong_date=False):
        self.chance = chance = random.Random(seed)
        self.world = HoldWorld(chance)
        self.world.changed = self._changed
        self.has_faults = chance.random() < 0.4
        self.long_gap = chance.choice([*LONG_GAPS, 0, 0, 0, 0])
        if has_wrong_date:  # a process that starts after a jump cannot know of it
            self.has_faults, self.long_gap = False, 0
            self.world.wrong_date = WrongDate.draw(random.Random(f"date {seed}"), BEGIN)
        pause = BEGIN + chance.choice([8, 55, math.inf, math.inf, math.inf])
        self.pause = pause, pause + 170
        self.usher = Usher(
            self.world,
            cap=CAP,
            patience=PATIENCE,
            lease=LEASE if pause < math.inf else None,
            restarts=self.has_faults,
            loss=0.05 * self.has_faults,
        )
        schedules = [Schedule.draw(f"pod-{n}", chance, self.long_gap) for n in range(PER_CLUSTER)]
        self.twins = [(each, each.twin()) for each in schedules if self._has_twin(each)]
        """Each schedule beside the same one with a policy less."""
        self.judges = {
            each.name: ScheduleJudge(each, RESTART * self.has_faults, self.pause)
            for each in (*schedules, *(twin for _, twin in self.twins))
        }

    def _has_twin(self, schedule):
        # A clock starts at the first denial, which a PDB's refusal is not. An override needs a
        # record, and a paused scale-down moves the autoscaler's attempts.
        is_comparable = schedule.refused_until == BEGIN and schedule.override == math.inf
        is_undisturbed = not self.has_faults and self.pause[0] == math.inf
        has_several = len(schedule.pod.policies) > 1
        return is_comparable and is_undisturbed and has_several and schedule.tool != "autoscaler"

    def _add(self, judge):
        world, schedule, loop = self.world, judge.schedule, asyncio.get_running_loop()
        name = schedule.name
        schedule.uid = world.add_pod(name, [policy.wait() for policy in schedule.pod.policies])
        if schedule.tool == "usher drain":  # only under a PDB does it use the queue
            status = {"disruptionsAllowed": 1, "currentHealthy": 1, "expectedPods": 1}
            world.put(
                BUDGETS, name, spec={"selector": {"matchLabels": {"app": name}}}, status=status
            )
        for number, flip in enumerate(schedule.pod.flips):
            loop.call_at(flip, partial(world.set_busy, name, is_busy=number % 2 == 1))
        if schedule.override < math.inf:
            loop.call_at(
                schedule.override, lambda: world.override(schedule.uid) and judge.override()
            )

    def _changed(self, resource, before, after):
        """The users of requests see the limit in the record."""
        if resource == HOLDS and after and after["status"]["phase"] == "Waiting":
            judge, status = self.judges[after["spec"]["pod"]["name"]], after["status"]
            is_new = not before or before["status"].get("limitTime") != status.get("limitTime")
            if is_new and not PERIODS[judge.schedule.tool] and "at most" in status["reason"]:
                judge.show(self.world.seconds, seconds_of(status["limitTime"]))

    async def play(self):
        """Return the violations of the rule."""
        for judge in self.judges.values():
            self._add(judge)
        loop = asyncio.get_running_loop()
        if self.pause[0] < math.inf:
            loop.call_at(self.pause[0], self.world.pause, "incident")
            loop.call_at(self.pause[1], self.world.pause, None)
        async with asyncio.TaskGroup() as group:
            usher = group.create_task(self._run_usher())
            await asyncio.sleep(BEGIN - self.world.seconds)
            tools = asyncio.gather(*map(self._use_tool, self.judges.values()))
            await run_until(BEGIN + self.long_gap + 4 * CAP, tools)
            usher.cancel()
        for more, fewer in self.twins:
            self._check_twins(more, fewer)
        for judge in self.judges.values():
            judge.check(judge.schedule.left, self.world.seconds, _NEVER_LEFT)
        return [(j.violations[:3], j.schedule) for j in self.judges.values() if j.violations]

    def _check_twins(self, more, fewer):
        retry = PERIODS[more.tool] or REQUEST_RETRY
        if more.left and fewer.left and not (more.pod.flips and more.gap[0] < fewer.left):
            is_later = more.left >= fewer.left - retry - PROBE_SLACK
            self.judges[more.name].check(is_later, more.left, "another policy shortened its hold")

    async def _run_usher(self):
        """Usher is down for most of a gap of days, which it must notice from the record alone."""
        if self.long_gap > DAY:
            await run_until(BEGIN + 3 * CAP, self._run_servers())
            await asyncio.sleep(BEGIN + self.long_gap - 80 - self.world.seconds)
        await self._run_servers()

    async def _run_servers(self):
        controller = self.usher.run_controller(self._evict_as_controller)
        await asyncio.gather(controller, self.usher.run_gates())

    async def _evict_as_controller(self, key, _uid, _options=None, **_):
        if await self._is_denied(self.judges[key.name], "usher"):
            # Unlike a real PDB's, a refusal here ends without an event that would end the backoff.
            raise TooManyRequests("denied", retry_after=None, source=TooManyRequestsCause.ADMISSION)

    async def _is_denied(self, judge, user):
        """Call ``pods/eviction``."""
        world, schedule = self.world, judge.schedule
        if schedule.left:
            return False
        sent = world.seconds
        message = await self.usher.answer(user, schedule.name)
        time, is_held = world.seconds, "holds the pod" in message
        if message and not is_held:  # a lost call costs a retry
            schedule.refused_until = max(schedule.refused_until, time + 1)
        if not message and time >= schedule.refused_until:
            judge.release(time)
            schedule.left = time
            world.end_pod(schedule.name, timedelta())
            return False
        judge.call(time, is_held=is_held, sent=sent)
        if limit := limit_in(message):
            judge.show(time, limit)
        return True

    async def _use_tool(self, judge):
        world, schedule = self.world, judge.schedule
        gives_up, returns, uncordons = schedule.gap
        if schedule.tool == "autoscaler":
            await self._scale_down(judge)
            return
        attempt = self._retry if PERIODS[schedule.tool] else self._request
        world.cordon(schedule.name)
        await attempt(judge, gives_up)
        if schedule.left:
            return
        world.cordon(schedule.name, is_cordoned=not uncordons)
        if uncordons or not PERIODS[schedule.tool]:
            judge.give_up(world.seconds, is_certain=not judge.is_paused(world.seconds))
        await asyncio.sleep(returns - world.seconds)
        world.cordon(schedule.name)
        await attempt(judge, math.inf)

    async def _retry(self, judge, end):
        while self.world.seconds < end and await self._is_denied(judge, "jane"):  # noqa: ASYNC110
            await asyncio.sleep(PERIODS[judge.schedule.tool])

    async def _scale_down(self, judge):
        """The node is needed during the gap. An annotation restarts the unneeded time."""
        world, name = self.world, judge.schedule.name
        gives_up, returns, _ = judge.schedule.gap
        unneeded_since, last_denial = BEGIN - UNNEEDED, -math.inf
        while not judge.schedule.left:
            time = world.seconds
            if DISABLED in world.annotations(name):
                judge.scale_down_is_paused(time)
                unneeded_since = time
            elif gives_up <= time < returns:
                await asyncio.sleep(returns - time)
            elif time - unneeded_since >= UNNEEDED:
                judge.start_attempt(time, last_denial)
                world.mark_for_deletion(name)
                await asyncio.sleep(5)
                await self._retry(judge, world.seconds + ATTEMPT)
                world.mark_for_deletion(name, is_marked=False)
                last_denial = judge.lasting_since = unneeded_since = world.seconds
                continue
            await asyncio.sleep(2)

    async def _request(self, judge, end):
        """Write a request. ``usher drain`` queues it, renews it, and claims an offered slot."""
        world, schedule = self.world, judge.schedule
        name, is_queued = f"{schedule.name}-{world.seconds:.0f}", schedule.tool == "usher drain"
        now = format_time(instant(world.seconds))
        target = {"pod": {"name": schedule.name, "uid": schedule.uid}}
        intent = "Withdrawn" if is_queued else "Eviction"
        document = served_objects.request(name, target, 0, now, "drain.usher.dev/node", intent)
        times = {"usher.dev/queued-time": now, "usher.dev/last-call-time": now}
        document["metadata"]["annotations"] = (
            {"usher.dev/slots": "true", **times} if is_queued else {}
        )
        world.create_request(document)
        while world.seconds < end and not schedule.left:
            judge.call(world.seconds, is_held=True, is_certain=False)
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

    def is_busy(self, name):
        return self.judges[name].pod.is_busy(self.world.seconds)


def violations(seed):
    return play(seed, Model(seed))


def violations_under_wrong_date(seed):
    """A jump may prolong a hold, which must end once the API servers agree again.

    ``minAge`` and windows name a time of day, so they follow the jump, and the next policy's clock
    may start with it.
    """
    model = Model(seed, has_wrong_date=True)
    if model.world.wrong_date.ahead > 0:
        for judge in model.judges.values():
            judge.earliest.jump = model.world.wrong_date.start
            judge.earliest.ahead = model.world.wrong_date.ahead
    play(seed, model)
    faults = [f"{EARLY}: {kind}" for kind in ("job", "label", "annotation", "probe")]
    if model.world.wrong_date.end < math.inf:
        faults.append(_NEVER_LEFT)
    return [
        (violation, judge.schedule)
        for judge in model.judges.values()
        for violation in judge.violations
        if any(fault in violation for fault in faults)
    ]
