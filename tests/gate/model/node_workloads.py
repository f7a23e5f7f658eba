"""The node model's workload controllers, scheduler and responder."""

import asyncio
import itertools
import math
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial

from rules.text.times import format_time
from tests.controller.program import reasons, states
from tests.fakes.gate_cluster import FAILOVER
from tests.fakes.hold_cluster import BEGIN
from tests.fakes.pdb_arithmetic import budget_status, permits_eviction
from tests.fakes.stateful_set_cluster import BUDGETS, is_healthy, is_running
from tests.gate.model.clock_rule import Pod

SPARE = "spare"
"""The node that nothing drains."""
JOB_PODS = 3


@dataclass
class Member:
    """What has happened to one pod of a drained node."""

    name: str
    pod: Pod
    workload: RunningWorkload = field(repr=False)
    responder_started: float | None = None
    responder_finished: float | None = None
    left: float | None = None


class RunningWorkload:
    """Keeps a workload's pods running, and tells ``observer`` of those on the drained node."""

    def __init__(self, world, node, spec, observer):
        self.world, self.node, self.spec, self._observer = world, node, spec, observer
        self.members = {}
        self.last_change = -math.inf
        """When a pod last left or became ready, or its responder finished."""
        self._names = (f"{spec.name}-{number}" for number in itertools.count())
        self._started = []
        self._replicas = len(spec.pods) + spec.has_budget

    def start(self):
        self.world.add_policies(self.spec.name, [policy.wait() for policy in self.spec.policies])
        for pod in self.spec.pods:
            self._run(pod, self.node, is_ready=True)
        if self.spec.has_budget:  # a PDB that needs no healthy pod refuses to evict unready ones
            self._run(self.spec.pods[0], SPARE, is_ready=True)
            self._update_budget()

    @property
    def unavailable(self):
        return self._replicas - sum(map(is_healthy, self._pods()))

    def evict(self, name):
        """Do the API server's part of an admitted call. Return False if the PDB refuses it."""
        is_ready = is_healthy(self.world.store.pods[name])
        if self.spec.has_budget and not permits_eviction(*self._budget(), is_ready=is_ready):
            return False
        self._end(name)
        return True

    def _pods(self):
        return filter(None, map(self.world.store.pods.get, self._started))

    def _later(self, seconds, action, *arguments):
        asyncio.get_running_loop().call_later(seconds, action, *arguments)

    def _run(self, pod, node, *, is_ready):
        world, spec, name = self.world, self.spec, next(self._names)
        self._started.append(name)
        kind = "Job" if spec.runs < math.inf else "ReplicaSet"
        owner = {"kind": kind, "name": spec.name, "controller": True}
        responders = [(FAILOVER, 9000)] if spec.responder is not None else []
        world.run_pod(name, node, spec.name, responders, is_ready=is_ready, ownerReferences=[owner])
        if not is_ready:
            self._later(spec.startup, self._set_ready, name, "True")
        if node == SPARE:
            return
        self.members[name] = Member(name, pod, self)
        self._observer.arrived(self.members[name])
        for number, flip in enumerate(pod.flips):
            set_busy = partial(world.set_busy, name, is_busy=number % 2 == 1)
            self._later(flip - world.seconds, set_busy)
        if spec.runs < math.inf:
            self._later(max(BEGIN - world.seconds, 0) + spec.runs, self._end, name)

    def _end(self, name):
        member, world = self.members[name], self.world
        if member.left:
            return
        member.left = world.seconds
        world.end_pod(name, timedelta(seconds=world.chance.choice([0, 2])))
        self._changed()
        if self.spec.runs == math.inf or len(self._started) < JOB_PODS:
            self._later(1, self._schedule, member.pod)

    def _schedule(self, pod):
        """The scheduler prefers the node that has just got room, unless it has any taint."""
        is_attractive = self.world.has_node(self.node) and self.world.is_schedulable(self.node)
        self._run(pod, self.node if is_attractive else SPARE, is_ready=False)

    def _set_ready(self, name, status):
        if (pod := self.world.store.pods.get(name)) and is_running(pod):
            self.world.set_ready(pod, status)
            self._changed()

    def _changed(self):
        self.last_change = self.world.seconds
        if self.spec.has_budget:
            self._later(self.world.chance.choice([0.01, 2]), self._update_budget)

    def _budget(self):
        spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": self.spec.name}}}
        counts = {"selected": len([*self._pods()]), "healthy": self._replicas - self.unavailable}
        return spec, budget_status(spec, replicas=self._replicas, **counts)

    def _update_budget(self):
        spec, status = self._budget()
        self.world.put(BUDGETS, self.spec.name, spec=spec, status=status)

    def eviction_changed(self, before, after):
        """The responder takes the pod out of service, and puts it back if the Eviction ends."""
        member = self.members[after["spec"]["target"]["pod"]["name"]]
        if member.left:
            return
        if _is_active(after) and not _is_active(before):
            member.responder_started, member.responder_finished = self.world.seconds, None
            self._set_ready(member.name, "False")
            self._observer.responder_started(member)
            self._later(self.spec.responder, self._finish, member, after, self.world.seconds)
        elif reasons(after) and not reasons(before or {}):
            member.responder_started = member.responder_finished = None
            self._set_ready(member.name, "True")

    def _finish(self, member, eviction, started):
        name = eviction["metadata"]["name"]
        is_active = _is_active(self.world.store.evictions.get(name))
        if is_active and member.responder_started == started:
            with self.world.change("evictions", name) as store:
                store.report(name, FAILOVER, {"completionTime": format_time(store.now)})
            member.responder_finished = self.last_change = self.world.seconds
            self._observer.responder_finished(member)


def _is_active(eviction):
    return states(eviction or {}).get(FAILOVER) == "Active"
