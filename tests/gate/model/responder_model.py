"""The responder model: a StatefulSet with responders, under random callers, PDBs and leaders."""

import asyncio
import itertools
import math
import random
from datetime import timedelta

from cluster.event import EventLevel
from controller import app
from controller.metrics import Metrics
from rules.model.api import EVICTOR
from rules.text.times import format_time
from tests.controller.program import reasons, states
from tests.fakes import virtual_time
from tests.fakes.gate_cluster import FAILOVER
from tests.fakes.stateful_set_cluster import (
    LEASE,
    GateLink,
    Replica,
    StatefulWorld,
    has_responder,
    is_healthy,
    is_running,
)

DRAIN_SECONDS = 2400
AT_MOST = 300
WATCH_DELAY = 3
"""Seconds within which the gate and the leader may each let a pod go, unaware of the other."""


class Model:
    def __init__(self, seed, *, patience=timedelta(), plain=0.0):
        self.chance = chance = random.Random(seed)
        self.world = StatefulWorld(chance, chance.randint(3, 5), chance.choice([None, 1, 1, 2]))
        self.world.changed = self._changed
        self.patience = patience
        """Each controller loses one of these shares of its API requests."""
        self.deletes = chance.choice([0, 0.5, 1])
        """The chance that a responder deletes its pod."""
        self.replicas = [Replica(self.world) for _ in range(3)]
        self.finished, self.meant, self.lost = set(), set(), set()
        """UIDs of pods whose responder completed, that a caller chose, and that are gone."""
        self.plain = plain
        """The chance that one of the first pods has no responder."""
        self.failures = 0.0
        """The chance that a retry for a held pod does not reach the webhook."""
        self.held, self.released = set(), set()
        """UIDs of pods whose last answer was 429, and that a call has found free to go."""
        self.first_call, self.last_idle = {}, {}
        self.last_grant = self.last_plain_eviction = -math.inf
        self.has_drained = False
        self.violations = []

    async def play(self, scenario):
        for number in range(self.world.replicas):
            is_plain = self.chance.random() < self.plain
            self.world.create_pod(f"db-{number}", self.chance.choice("ab"), is_plain=is_plain)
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
            world.later([0, 0, 3], self._set_ready, after["metadata"]["name"])
        elif resource == "evictions" and after and reasons(after):
            world.later([0.1, 3], self._set_ready, after["metadata"]["name"])
        elif resource == "evictions" and after and _has_nothing_to_wait_for(after):
            self.finished.add(after["spec"]["target"]["pod"]["uid"])
        elif resource == "evictionrequests" and _is_granted(after) and not _is_granted(before):
            self._check_grant(after["spec"]["target"]["pod"])

    def _check_grant(self, target):
        world = self.world
        self._check(target["uid"] in self.meant, f"no caller chose {target}")
        self._check(target["uid"] in self.released, f"{target} started while it had to wait")
        started = self.started()
        if target["uid"] not in started:
            return
        self.last_grant = world.seconds
        if world.max_unavailable is not None:
            self._check_budget(unless_after=self.last_plain_eviction)
        elif not self.has_drained:
            self._check(len(started) == 1, "several pods of the workload have started")

    def _check_budget(self, unless_after):
        world = self.world
        serving = {pod["metadata"]["uid"] for pod in world.store.pods.values() if is_healthy(pod)}
        disrupted = world.replicas - len(serving - self.started())
        is_race = world.seconds - unless_after < WATCH_DELAY
        self._check(disrupted <= world.max_unavailable or is_race, f"{disrupted} are disrupted")

    def started(self):
        """Return the UIDs of the running pods with a responder and an active request."""
        store = self.world.store
        granted = {
            r["spec"]["target"]["pod"]["uid"] for r in store.requests.values() if _is_granted(r)
        }
        pods = (pod for pod in store.pods.values() if is_running(pod) and has_responder(pod))
        return granted & {pod["metadata"]["uid"] for pod in pods}

    def _set_ready(self, name):
        """Take the pod out of service during its Eviction, and undo that if the pod stays."""
        eviction = self.world.store.evictions[name]
        target = eviction["spec"]["target"]["pod"]
        pod = self.world.store.pods.get(target["name"])
        if pod is not None and pod["metadata"]["uid"] == target["uid"] and is_running(pod):
            self.world.set_ready(pod, str(bool(reasons(eviction))))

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

    async def keep_pods_busy(self):
        """Set and remove the label that the wait policy selects. Some pods stay busy."""
        world = self.world
        world.add_wait_policy({"atMost": f"{AT_MOST}s", "while": {"matchLabels": {"busy": "1"}}})
        pods = [(pod, self.chance.choice([0.5, 0.8, 1])) for pod in world.store.pods.values()]
        while any(is_running(pod) for pod, _ in pods):
            with world.change():
                for pod, chance in pods:
                    labels = pod["metadata"]["labels"]
                    if labels.get("busy") != "1":
                        self.last_idle[pod["metadata"]["uid"]] = world.seconds
                    labels["busy"] = str(int(self.chance.random() < chance))
            await asyncio.sleep(self.chance.choice([3, 8, 30]))

    def _may_go(self, pod, began) -> bool:
        """Whether the pod was idle at some time since ``began``, or has waited long enough."""
        uid = pod["metadata"]["uid"]
        is_idle = pod["metadata"]["labels"].get("busy") != "1"
        has_expired = self.world.seconds - self.first_call[uid] >= AT_MOST - WATCH_DELAY
        return is_idle or self.last_idle.get(uid, -math.inf) >= began or has_expired

    async def evict(self, user, name, uid, *, by_uid=False) -> int:
        """Call ``pods/eviction`` for the pod that had ``uid``; return the status code."""
        self.meant.add(uid)
        world, began = self.world, self.world.seconds
        self.first_call.setdefault(uid, began)
        chosen = world.store.pods.get(name)
        if chosen is not None and chosen["metadata"]["uid"] != uid:
            chosen = None
        if chosen and uid in self.held and self.chance.random() < self.failures:
            return self._evict_without_webhook(chosen)
        if chosen and self._may_go(chosen, began):
            self.released.add(uid)
        code = await self.chance.choice(self.replicas).admit(user, name, uid if by_uid else "")
        may_go = chosen is not None and self._may_go(chosen, began)
        self.released.update([uid] * may_go)
        (self.held.add if code == 429 else self.held.discard)(uid)
        pod = world.store.pods.get(name)
        is_same = pod is not None and pod["metadata"]["uid"] == uid
        if code != 200:
            self._check(code == 429 or not is_same, f"{code} for {name}, which still exists")
            return code
        if pod is None or (by_uid and not is_same):
            return 404
        self._check(is_same, f"{user} hit the successor of {name}")
        if is_running(pod) and has_responder(pod):
            self._check(uid in self.finished, f"{name} skipped its responder")
        elif is_running(pod):
            self._check(may_go, f"{name} was admitted while busy")
        return self._evict_admitted(pod)

    def _evict_without_webhook(self, pod) -> int:
        """The webhook fails open, and the chart's admission policy reads the holds."""
        uid = pod["metadata"]["uid"]
        if self.world.is_backstopped(uid):
            return 403
        self._check(uid in self.finished or not is_running(pod), f"a failed call evicted {uid}")
        return self._evict_admitted(pod)

    def _evict_admitted(self, pod) -> int:
        world, is_plain = self.world, is_running(pod) and not has_responder(pod)
        if is_running(pod) and not world.budget_permits(pod):
            return 429
        world.delete_pod(pod["metadata"]["name"])
        if is_plain and world.max_unavailable is not None:
            self.last_plain_eviction = world.seconds
            self._check_budget(unless_after=self.last_grant)
        return 201

    def pods(self, *nodes):
        found = sorted(self.world.store.pods.items())
        return {
            n: p["metadata"]["uid"]
            for n, p in found
            if p["spec"]["nodeName"] in nodes and is_running(p)
        }

    async def drain(self, node, seconds) -> bool:
        """Retry as a random drain tool would, for at most ``seconds``. Return whether it ended."""
        user, period, by_uid = self.chance.choice(
            [("jane", 5, False), ("jane", 5, False), ("capi", 20, False), ("karpenter", 10, True)]
        )

        async def retry(name, uid):
            # After a 403, the user runs the drain again.
            while await self.evict(user, name, uid, by_uid=by_uid) in (403, 429):  # noqa: ASYNC110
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


def _has_nothing_to_wait_for(eviction):
    return states(eviction).get(EVICTOR) == "Active" and FAILOVER not in states(eviction)


def _is_granted(request):
    return request is not None and request["spec"]["intent"] == "Eviction"


def play(seed, scenario, **options):
    async def main():
        await Model(seed, **options).play(scenario)

    random.seed(seed)  # the product's jitter
    virtual_time.run(main(), "controller", "cluster", "webhook")
