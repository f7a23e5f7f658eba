"""Random callers, PDBs, successors and leader changes: the gate only ever delays an eviction.

Set USHER_TEST_GATE_SEEDS to run more seeds.
"""

import asyncio
import itertools
import math
import os
import random
from datetime import timedelta
from functools import partial

import pytest

from cluster.event import EventLevel
from cluster.work_queue import WorkQueue
from controller import app
from controller.metrics import Metrics
from rules.request_metadata import QUEUED_ANNOTATION
from rules.times import format_time
from tests.controller import virtual_time
from tests.controller.program import states
from tests.gate.simulation import LEASE, GateLink, Replica, StatefulWorld, is_healthy
from tests.webhook.gate.world import FAILOVER

SEEDS = int(os.environ.get("USHER_TEST_GATE_SEEDS", "9"))
DRAIN_SECONDS = 2400


class Model:
    def __init__(self, seed, *, patience=timedelta()):
        self.chance = chance = random.Random(seed)
        self.world = StatefulWorld(chance, chance.randint(3, 5), chance.choice([None, 1, 1, 2]))
        self.world.changed = self._changed
        self.patience = patience
        self.deletes = chance.choice([0, 0.5, 1])
        """The chance that a responder deletes its pod."""
        self.replicas = [Replica(self.world) for _ in range(3)]
        self.finished, self.meant, self.lost = set(), set(), set()
        """UIDs of pods whose responder completed, that a caller chose, and that are gone."""
        self.has_drained = False
        self.violations = []

    async def play(self, scenario):
        for number in range(self.world.replicas):
            self.world.create_pod(f"db-{number}", self.chance.choice("ab"))
        async with asyncio.TaskGroup() as group:
            background = [self._lead(), *(each.gate.run() for each in self.replicas)]
            tasks = [group.create_task(each) for each in background]
            await asyncio.sleep(30)
            await scenario(self)
            for task in tasks:
                task.cancel()
        assert self.violations == []
        assert self.world.evictor_calls == 0
        assert self.lost <= self.meant

    async def _lead(self):
        """Run one controller after another. Each crashes or shuts down at a random time."""
        for number in itertools.count():
            link = GateLink(self.world, self.chance.choice([0, 0.05]))
            settings = app.Settings(
                None,
                f"c{number}",
                LEASE,
                workers=2,
                events=EventLevel.NONE,
                stand_down=False,
                gate_patience=self.patience,
            )
            async with asyncio.TaskGroup() as group:
                task = group.create_task(
                    app.Controller(link, settings, Metrics()).watch_and_reconcile()
                )
                await asyncio.sleep(self.chance.uniform(30, 200))
                link.cut_until = self.chance.choice([0, math.inf])
                task.cancel()

    def _check(self, holds, what):
        if not holds:
            self.violations.append(f"{self.world.seconds:.1f}: {what}")

    def _changed(self, resource, before, after):
        world = self.world
        if resource == "pods":
            world.later([0.01, 2], world.count_budget)
            if after is None:
                self.lost.add(before["metadata"]["uid"])
                world.later([0.5, 3], world.create_pod, before["metadata"]["name"], "spare")
        elif resource == "evictions" and after and _is_active(after) and not _is_active(before):
            world.later([0, 4, 40, 130], self._respond, after["metadata"]["name"])
        elif resource == "evictionrequests" and _is_granted(after) and not _is_granted(before):
            self._check_grant(after["spec"]["target"]["pod"])

    def _check_grant(self, target):
        world = self.world
        self._check(target["uid"] in self.meant, f"no caller chose {target}")
        started = self.started()
        if target["uid"] not in started:
            return
        if world.max_unavailable is not None:
            disrupted = len(started) + world.unavailable
            self._check(disrupted <= world.max_unavailable, f"{disrupted} pods are disrupted")
        elif not self.has_drained:
            self._check(len(started) == 1, "several pods of the workload have started")

    def started(self):
        store = self.world.store
        granted = {
            r["spec"]["target"]["pod"]["uid"] for r in store.requests.values() if _is_granted(r)
        }
        return granted & {pod["metadata"]["uid"] for pod in store.pods.values() if is_healthy(pod)}

    def _respond(self, name):
        eviction = self.world.store.evictions[name]
        target = eviction["spec"]["target"]["pod"]
        if not _is_active(eviction) or target["uid"] not in self.started():
            return
        self.finished.add(target["uid"])
        if self.chance.random() < self.deletes:
            self.world.delete_pod(target["name"])
        with self.world.change() as store:
            store.report(name, FAILOVER, {"completionTime": format_time(store.now)})

    async def evict(self, user, name, uid, *, by_uid=False) -> int:
        """Call ``pods/eviction`` for the pod that had ``uid``; return the status code."""
        self.meant.add(uid)
        world = self.world
        code = await self.chance.choice(self.replicas).admit(user, name, uid if by_uid else "")
        pod = world.store.pods.get(name)
        is_same = pod is not None and pod["metadata"]["uid"] == uid
        if code != 200:
            self._check(code == 429 or not is_same, f"{code} for {name}, which still exists")
            return code
        if pod is None or (by_uid and not is_same):
            return 404
        self._check(is_same, f"{user} hit the successor of {name}")
        if is_healthy(pod):
            self._check(uid in self.finished, f"{name} skipped its responder")
            if world.unavailable >= (world.max_unavailable or math.inf):
                return 429
        world.delete_pod(name)
        return 201

    def pods(self, *nodes):
        found = sorted(self.world.store.pods.items())
        return {
            n: p["metadata"]["uid"]
            for n, p in found
            if p["spec"]["nodeName"] in nodes and is_healthy(p)
        }

    async def drain(self, node, seconds) -> bool:
        """Retry as a random drain tool would, for at most ``seconds``. Return whether it ended."""
        user, period, by_uid = self.chance.choice(
            [("jane", 5, False), ("jane", 5, False), ("capi", 20, False), ("karpenter", 10, True)]
        )

        async def retry(name, uid):
            while await self.evict(user, name, uid, by_uid=by_uid) == 429:  # noqa: ASYNC110
                await asyncio.sleep(period)

        await asyncio.sleep(self.chance.uniform(0, 30))
        self.has_drained = True
        self.world.cordoned.add(node)
        try:
            async with asyncio.timeout(seconds):
                await asyncio.gather(*(retry(*each) for each in self.pods(node).items()))
        except TimeoutError:
            return False
        return True

    async def deschedule(self, cycles, period):
        """Run descheduler cycles with a limit of one eviction."""
        for _ in range(cycles):
            for name, uid in self.pods("a", "b").items():
                if (
                    name in self.pods("a", "b")
                    and await self.evict("descheduler", name, uid) == 201
                ):
                    break
            await asyncio.sleep(period)


def _is_active(eviction):
    return states(eviction or {}).get(FAILOVER) == "Active"


def _is_granted(request):
    return request is not None and request["spec"]["intent"] == "Eviction"


def play(seed, scenario, **options):
    async def main():
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(app, "WorkQueue", partial(WorkQueue, asyncio.get_running_loop().time))
            await Model(seed, **options).play(scenario)

    random.seed(seed)  # the product's jitter
    virtual_time.run(main(), "controller", "cluster", "webhook")


@pytest.mark.parametrize("seed", range(SEEDS))
def test_every_drain_that_keeps_retrying_finishes(seed):
    async def scenario(model):
        chance = model.chance
        nodes = chance.choice(["a", "aa", "ab", "aab"])
        others = [
            model.drain("b", chance.uniform(1, 30)),
            model.deschedule(chance.randint(0, 3), 60),
        ]
        results = await asyncio.gather(*others, *(model.drain(n, DRAIN_SECONDS) for n in nodes))
        assert all(results[len(others) :])
        assert model.pods(*nodes) == {}

    play(seed, scenario)


@pytest.mark.parametrize("seed", range(SEEDS // 3))
def test_descheduler_makes_progress_within_its_limit(seed):
    async def scenario(model):
        period = model.chance.choice([60, 200])
        for cycle in range(1, 6):
            await model.deschedule(1, period)
            # A responder that deletes its pod is limited by the slots, not by the caller.
            limit = (model.world.max_unavailable or 1) if model.deletes else 1
            assert len(model.lost) <= cycle * limit
        assert model.lost

    play(seed, scenario)


@pytest.mark.parametrize("seed", range(SEEDS // 3))
def test_abandoned_drain_leaves_nothing_behind(seed):
    async def scenario(model):
        model.deletes = 0
        await model.drain("a", model.chance.uniform(1, 20))
        left = model.pods("a")
        if is_uncordoned := model.chance.random() < 0.5:
            model.world.cordoned.clear()
        await asyncio.sleep(120 if is_uncordoned else 420)
        assert (model.pods("a"), model.started()) == (left, set())
        assert QUEUED_ANNOTATION not in str(model.world.store.requests)

    play(seed, scenario, patience=timedelta(minutes=5))


@pytest.mark.parametrize("seed", range(SEEDS // 3))
def test_abandoned_slot_does_not_starve_a_drain(seed):
    """Requests never expire here, so the slot must be taken away."""

    async def scenario(model):
        model.deletes, model.world.max_unavailable = 0, 1
        model.world.count_budget()
        with model.world.change() as store:
            for name, pod in store.pods.items():
                pod["spec"]["nodeName"] = "b" if name == "db-0" else "a"
        assert not await model.drain("b", 3)
        await asyncio.sleep(60)
        assert len(model.started()) == 1
        assert await model.drain("a", DRAIN_SECONDS)
        assert list(model.pods("a", "b")) == ["db-0"]

    play(seed, scenario)
