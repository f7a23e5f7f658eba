"""The node model: several pods share a node and its caller, and must all leave in time.

The autoscaler's nodes are played a second time with the pause off, to compare their removal.
"""

import asyncio
import math
import random
from dataclasses import replace

from cluster.resources import NODES
from tests.fakes.hold_cluster import BEGIN, PAUSE_TAINT, TO_BE_DELETED, HoldWorld
from tests.fakes.stateful_set_cluster import GATE_TIMEOUT, HOLDS
from tests.gate.model.node_autoscaler import SCAN, Autoscaler
from tests.gate.model.node_judges import ROUNDS_FOR_A_TURN, TURN, NodeJudge, PodJudge
from tests.gate.model.node_schedules import CAP, NO_LIMIT, PATIENCE, draw_cluster
from tests.gate.model.node_workloads import JOB_PODS, SPARE, RunningWorkload
from tests.gate.model.pod_judge import RESTART, SLACK, limit_in
from tests.gate.model.usher import Usher, play, run_until, wait_in_status

MAX_VIOLATIONS = 2
"""After that many, the caller leaves a pod alone."""
MAX_TIMELINE = 200
SILENCE = 30
"""The status is read before each call that follows so many seconds without one."""
READS_IN_A_ROW = 10
"""How many reads a slow API server may add to Usher's reaction."""


class Drain:
    """Plays one node, and reports to its judges."""

    def __init__(self, world, usher, node, delay):
        self.world, self.usher, self.node = world, usher, node
        self.judge = NodeJudge(delay)
        self.judges = {}
        self.timeline = []
        self.workloads = [RunningWorkload(world, node.name, each, self) for each in node.workloads]
        self._is_autoscaled = isinstance(node.caller, Autoscaler)

    def start(self):
        self.world.add_node(self.node.name)
        for workload in self.workloads:
            workload.start()

    async def run(self):
        world, judge = self.world, self.judge
        async with asyncio.TaskGroup() as group:
            watcher = group.create_task(self._watch_pause())
            await run_until(self._deadline(), self._drain())
            watcher.cancel()
        judge.check(judge.drained < math.inf, world.seconds, "the drain never ended")

    async def _drain(self):
        await self.node.caller.drain(self.world, self.node.name, self._evict)
        self.judge.drained = self.world.seconds
        self.note("drained")

    def _deadline(self):
        """Return a time by which every pod has had all its waits, one pod after another."""
        caller, seconds = self.node.caller, 0
        turns = 2 * ROUNDS_FOR_A_TURN * (caller.period + TURN)
        for workload in self.node.workloads:
            limits = sum(each.at_most for each in workload.policies if each.at_most != NO_LIMIT)
            # A clock may be reset once, and a Job may run all its pods here.
            seconds += len(workload.pods) * (JOB_PODS * limits + (workload.responder or 0) + turns)
        return caller.last_start + seconds

    async def _watch_pause(self):
        while self._is_autoscaled and self.world.has_node(self.node.name):
            is_tainted = PAUSE_TAINT in self.world.taints(self.node.name)
            self.judge.scan(self.world.seconds, has_pause_taint=is_tainted)
            await asyncio.sleep(SCAN)

    def note(self, what):
        if not self.timeline or self.timeline[-1][1] != what:
            self.timeline.append((self.world.seconds, what))

    async def _evict(self, name):
        """Call ``pods/eviction``, and return whether the pod is gone."""
        world, judge = self.world, self.judges[name]
        if judge.member.left or len(judge.violations) >= MAX_VIOLATIONS:
            return True
        began, status = world.seconds, None
        if judge.pod.policies and judge.is_called and began - judge.last_answer > SILENCE:
            status = wait_in_status(world, name)
            self.judge.status(began, status)
        denial = await self.usher.answer("autoscaler" if self._is_autoscaled else "jane", name)
        if judge.member.left:
            return True
        self.note(f"{name}: {denial or 'admitted'}")
        judge.status_before(world.seconds, status, denial)
        if (limit := limit_in(denial)) and limit != judge.shown:
            judge.status_after(world.seconds, wait_in_status(world, name), limit)
        judge.answered(began, world.seconds, denial)
        return not denial and judge.workload.evict(name)

    def node_changed(self, before, after):
        world, judge = self.world, self.judge
        taints = after["spec"].get("taints", [])
        is_paused = world.is_disabled(self.node.name)
        self.note(f"node: {'paused, ' * is_paused}taints {[each['key'] for each in taints]}")
        if not self._is_autoscaled:
            judge.check(not (is_paused or taints), world.seconds, "marked without an autoscaler")
        judge.set_paused(world.seconds, is_paused=is_paused)
        was_marked = TO_BE_DELETED in before["spec"].get("taints", [])
        if self.usher.pauses and TO_BE_DELETED in taints and not was_marked:
            judge.attempt_begins(world.seconds)

    def arrived(self, member):
        self.judges[member.name] = PodJudge(member, self.node.caller.period, self.judge.delay)
        self.judge.pods.append(self.judges[member.name])
        self.judge.pod_arrives(self.world.seconds, member.name)

    def responder_started(self, member):
        self.note(f"{member.name}: its responder starts")
        self.judges[member.name].responder_started(self.world.seconds)

    def responder_finished(self, member):
        self.note(f"{member.name}: its responder finishes")
        now = self.world.seconds
        due = now + self.node.caller.period + 2 * (GATE_TIMEOUT + SLACK + self.judge.delay)
        asyncio.get_running_loop().call_at(due, self.judges[member.name].next_call_is_due, due, now)

    def violations(self):
        """Return the first few of each judge."""
        judges = {self.node.name: self.judge} | self.judges
        return [
            f"{name} at {violation}"
            for name, judge in judges.items()
            for violation in judge.violations[:MAX_VIOLATIONS]
        ]

    def report(self):
        timeline = (f"{time:.1f} {what}" for time, what in self.timeline[:MAX_TIMELINE])
        setting = f"pausing is {'on' if self.usher.pauses else 'off'}"
        return "\n".join([*self.violations(), setting, repr(self.node), *timeline])


class Model:
    def __init__(self, seed, cluster, *, pauses):
        self.cluster = cluster
        self.world = world = HoldWorld(random.Random(seed))
        world.read_seconds, world.changed = cluster.read_seconds, self._changed
        self.usher = Usher(
            world,
            cap=CAP,
            patience=PATIENCE,
            pauses=pauses,
            probes=cluster.has_probes,
            restarts=cluster.restarts,
        )
        delay = RESTART * cluster.restarts + READS_IN_A_ROW * (cluster.read_seconds or 0)
        self.drains = {node.name: Drain(world, self.usher, node, delay) for node in cluster.nodes}

    async def play(self):
        """Return the drains, by node."""
        self.world.add_node(SPARE)
        for drain in self.drains.values():
            drain.start()
        controller = run_until(self.cluster.controller_stops, self.usher.run_controller())
        async with asyncio.TaskGroup() as group:
            servers = [group.create_task(each) for each in (controller, self.usher.run_gates())]
            await asyncio.sleep(BEGIN - self.world.seconds)
            await asyncio.gather(*(drain.run() for drain in self.drains.values()))
            for server in servers:
                server.cancel()
        assert self.world.evictor_calls == 0, "only the callers may evict"
        return self.drains

    def _judge_of(self, pod):
        return next(drain.judges[pod] for drain in self.drains.values() if pod in drain.judges)

    def is_busy(self, pod):
        return self._judge_of(pod).pod.is_busy(self.world.seconds)

    def _changed(self, resource, before, after):
        if resource == NODES.name and before and after:
            self.drains[after["metadata"]["name"]].node_changed(before, after)
        elif resource == HOLDS and not before:
            self._judge_of(after["spec"]["pod"]["name"]).recorded(self.world.seconds)
        elif resource == "evictions" and after:
            workload = self._judge_of(after["spec"]["target"]["pod"]["name"]).workload
            workload.eviction_changed(before, after)


def drains(seed):
    """Return the seed's drains, and those that were played again with the pause off."""
    cluster = draw_cluster(seed)
    played = play(seed, Model(seed, cluster, pauses=True))
    paused = tuple(drain.node for drain in played.values() if drain.judge.pauses)
    if not paused:
        return [*played.values()]
    unpaused = play(seed, Model(seed, replace(cluster, nodes=paused), pauses=False))
    for name, drain in unpaused.items():
        played[name].judge.compare(drain.judge, drain.node.caller)
    return [*played.values(), *unpaused.values()]


def violations(seed):
    return [(found, drain.node) for drain in drains(seed) if (found := drain.violations())]
