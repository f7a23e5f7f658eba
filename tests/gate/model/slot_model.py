"""A fast model of one workload under a PDB, drained with and without the real slot planner.

It has no I/O and no caches, which the responder model adds at a thousand times the cost.
"""

import itertools
import random
from dataclasses import dataclass, field
from datetime import timedelta

from controller.add_ons.gate_requests.planning import IDLE_TIMEOUT
from controller.add_ons.gate_requests.queue_planning import (
    GatedPod,
    QueueAction,
    QueueSnapshot,
    plan_queue_updates,
)
from controller.add_ons.gate_requests.surge_line import NO_LINE
from drain.disruption.pdb_outlook import recount
from drain.disruption.slots import EvictionCandidate
from drain.objects.node import NodeDrainState
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck
from rules.model.api import EvictionRequest, EvictionRequestSpec, ObjectMeta
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import (
    BLOCKER_ANNOTATION,
    CALL_TIME_ANNOTATION,
    DRAIN_REQUESTER,
    GATE_REQUESTER,
    OFFER_ANNOTATION,
    QUEUED_ANNOTATION,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION, refusal_count
from rules.text.times import format_time
from tests.fakes.api_store import START
from tests.fakes.pdb_arithmetic import budget_status, permits_eviction

STEP = 5
"""Seconds. Every actor acts once per step, in random order."""
LONGEST = 3600
QUIET = 150
"""A schedule ends when nothing has happened for this long, and no backoff is running."""
LABELS = {"app": "db"}
NEVER = 10**9


@dataclass
class Pod:
    name: str
    node: str
    has_responder: bool
    phase: str = "Running"
    is_ready: bool = True
    is_outdated: bool = True
    starts: int = 0
    disappears: int | None = None
    """When the deleted pod is gone."""
    turn_began: int | None = None
    finished: int | None = None
    requests: dict[str, dict[str, str]] = field(default_factory=dict)
    """The annotations of each requester's request, which is active unless it is queued."""

    @property
    def is_healthy(self):
        return self.is_ready and self.disappears is None

    @property
    def is_started(self):
        return any(QUEUED_ANNOTATION not in each for each in self.requests.values())

    @property
    def for_pdb(self):
        is_deleted = self.disappears is not None
        return PodForPdbCheck("db", LABELS, self.phase, self.is_ready, is_deleted)


class Schedule:
    """The same seed gives the same workload, drains and incident, with or without Usher."""

    def __init__(self, seed: int, *, has_usher: bool):
        self.chance = chance = random.Random(seed)
        self.has_usher = has_usher
        self.now = self.changed = 0
        self.replicas = chance.randint(1, 5)
        self.spec = self._random_budget()
        self.is_ordered = chance.random() < 0.5
        self.start_seconds = chance.choice([0, 10, 40, 100])
        self.no_creation_until = chance.choice([0, 0, 0, 100, NEVER])
        self.unready_after = chance.choice([0, 0, 10, 20, NEVER])
        """How far into its turn a responder makes its pod unready."""
        self.turn_seconds = chance.choice([20, 40])
        share = chance.choice([1, 1, 0.5])
        self._names = (f"db-{number}" for number in itertools.count())
        self.pods = [
            Pod(next(self._names), chance.choice("abc"), chance.random() < share)
            for _ in range(self.replicas - (self.no_creation_until > 0 and chance.random() < 0.5))
        ]
        if chance.random() < 0.3:
            self.pods.append(Pod("old", "", has_responder=False, phase="Failed", is_ready=False))
        self.drains = [
            (node, chance.choice([GATE_REQUESTER, DRAIN_REQUESTER]), chance.choice([0, 0, 5, 30]))
            for node in chance.choice(["a", "ab", "ab", "aab", "abc"])
        ]
        self.incident = chance.choice(["", "", "", "rollout", "deletion", "stricter PDB"])
        self.incident_time = chance.choice([5, 10, 20, 40])
        self.status = self.count()
        self.fewest_ready = self.status["currentHealthy"]
        self.violations = []

    def _random_budget(self):
        chance = self.chance
        spec = chance.choice(
            [
                {"maxUnavailable": chance.choice([0, 1, 1, 1, 2])},
                {"maxUnavailable": chance.choice(["25%", "50%", "100%"])},
                {"minAvailable": max(self.replicas - chance.choice([0, 1, 1, 1, 2]), 0)},
                {"minAvailable": chance.choice(["34%", "50%", "100%"])},
            ]
        )
        policy = chance.choice(["", "", "", "AlwaysAllow"])
        return spec | {"unhealthyPodEvictionPolicy": policy, "selector": {"matchLabels": LABELS}}

    def play(self):
        actors = [self._manage_workload, self._update_status, self._run_pods]
        actors += [lambda drain=drain: self._drain(*drain) for drain in self.drains]
        actors += [self._lead] * self.has_usher
        while self.remaining and self.now < min(self.changed + QUIET, LONGEST):
            self.chance.shuffle(actors)
            for act in actors:
                act()
            self.fewest_ready = min(self.fewest_ready, sum(pod.is_healthy for pod in self.pods))
            self.now += STEP
        return self

    @property
    def remaining(self):
        nodes = {node for node, _, _ in self.drains}
        return [pod for pod in self.pods if pod.node in nodes and pod.disappears is None]

    # --- Kubernetes -----------------------------------------------------------------------------

    def count(self):
        healthy = sum(pod.is_healthy for pod in self.pods)
        return budget_status(
            self.spec, replicas=self.replicas, selected=len(self.pods), healthy=healthy
        )

    def _update_status(self):
        if self.chance.random() < 0.7:
            self.status = self.count()

    def _evict(self, pod):
        if self.has_usher and pod.has_responder and pod.finished is None:
            self.violations.append(f"{self.now}: {pod.name} skipped its responder")
        if permits_eviction(self.spec, self.status, is_ready=pod.is_ready):
            self._delete(pod)

    def _delete(self, pod):
        pod.disappears = self.now + self.chance.choice([0, 10])
        self.changed, self.status = self.now, self.count()

    def _manage_workload(self):
        self.pods = [
            pod for pod in self.pods if pod.disappears is None or self.now < pod.disappears
        ]
        members = [pod for pod in self.pods if pod.phase != "Failed"]
        is_settled = all(pod.is_healthy for pod in members)
        may_create = self.now >= self.no_creation_until and (is_settled or not self.is_ordered)
        if len(members) < self.replicas and may_create:
            starts, self.changed = self.now + self.start_seconds, self.now
            state = {"is_ready": False, "is_outdated": False, "starts": starts}
            self.pods.append(Pod(next(self._names), "spare", True, "Pending", **state))  # noqa: FBT003
        elif self.incident and self.now >= self.incident_time and members:
            self._cause_incident(members, is_complete=is_settled and len(members) == self.replicas)

    def _cause_incident(self, members, *, is_complete):
        if self.incident == "rollout":
            outdated = [pod for pod in members if pod.is_outdated]
            if outdated and is_complete:
                self._delete(outdated[-1])
        elif self.now == self.incident_time and self.incident == "deletion":
            self._delete(members[-1])
        elif self.now == self.incident_time:
            self.spec.pop("maxUnavailable", None)
            self.spec["minAvailable"] = min(self.status["desiredHealthy"] + 1, self.replicas)
            self.status = self.count()

    def _run_pods(self):
        for pod in self.pods:
            if pod.phase == "Pending" and self.now >= pod.starts:
                pod.phase, pod.is_ready, self.changed = "Running", True, self.now
            elif pod.is_started and pod.disappears is None:
                self._respond(pod)
            elif pod.turn_began is not None and pod.disappears is None:
                pod.turn_began, pod.finished, pod.is_ready = None, None, True  # the undo hook

    def _respond(self, pod):
        if pod.turn_began is None:
            pod.turn_began = self.changed = self.now
        elapsed = self.now - pod.turn_began
        if pod.has_responder and elapsed >= self.unready_after:
            pod.is_ready = False
        if pod.finished is None and elapsed >= self.turn_seconds * pod.has_responder:
            pod.finished = self.changed = self.now
        if pod.finished is not None and not pod.is_ready and self.now - pod.finished > 120:
            self.violations.append(f"{self.now}: {pod.name} stays out of service")

    # --- drain tools and Usher ------------------------------------------------------------------

    def _drain(self, node, requester, begins):
        for pod in self.remaining if self.now >= begins else ():
            if pod.node != node:
                continue
            if not self.has_usher or (pod.is_started and pod.finished is not None):
                self._evict(pod)
            elif requester == GATE_REQUESTER and not self._is_gated(pod):
                self._check_room(pod, "admitted", is_refusable=True)
                self._evict(pod)
            else:
                self._call(pod, requester)

    def _is_gated(self, pod):
        others = any(each.is_started and each.has_responder for each in self.pods)
        return pod.has_responder or others or GATE_REQUESTER in pod.requests

    def _call(self, pod, requester):
        time = format_time(START + timedelta(seconds=self.now))
        request = pod.requests.setdefault(
            requester, {QUEUED_ANNOTATION: time, SLOTS_ANNOTATION: ""}
        )
        request[CALL_TIME_ANNOTATION] = time
        if request.pop(OFFER_ANNOTATION, None):
            del request[BLOCKER_ANNOTATION]

    def _lead(self):
        pods = {pod.name: pod for pod in self.pods}
        held = [self._gated_pod(pod, requester) for pod in self.pods for requester in pod.requests]
        document = {"metadata": {"name": "db", "namespace": "db"}, "spec": self.spec}
        budget = decode_model(Pdb, document | {"status": self.status})
        budget = recount(budget, [pod.for_pdb for pod in self.pods])
        now = START + timedelta(seconds=self.now)
        for update in plan_queue_updates(
            QueueSnapshot(held, {}, [budget]), now, IDLE_TIMEOUT, line=NO_LINE, surge_obstacles={}
        ):
            pod = pods[update.request.metadata.name.split("/")[0]]
            request = pod.requests[update.request.spec.requester]
            if update.action is QueueAction.GRANT and not pod.is_started:
                self._check_room(pod, "started", is_refusable=not pod.has_responder)
            request |= update.annotations
            for name in [name for name, value in request.items() if value is None]:
                del request[name]
            if update.action in (QueueAction.DEQUEUE, QueueAction.PREEMPT):
                del pod.requests[update.request.spec.requester]
        if any("backing off" in str(pod.requests) for pod in self.remaining):
            self.changed = self.now

    def _gated_pod(self, pod, requester):
        annotations = dict(pod.requests[requester])
        intent = "Withdrawn" if QUEUED_ANNOTATION in annotations else "Eviction"
        request = EvictionRequest(
            metadata=ObjectMeta(name=f"{pod.name}/{requester}", annotations=annotations),
            spec=EvictionRequestSpec(requester=requester, intent=intent),
        )
        responders = ("db.acme.io/failover",) * pod.has_responder
        candidate = EvictionCandidate(
            pod.name, pod.for_pdb, responders, was_refused=refusal_count(request) > 0
        )
        finished = None if pod.finished is None else START + timedelta(seconds=pod.finished)
        return GatedPod(request, candidate, pod.node, NodeDrainState.NONE, finished)

    def _check_room(self, pod, verb, *, is_refusable):
        """Let a pod go only if the PDB would, had the started pods been evicted already."""
        others = [each for each in self.pods if each.is_healthy and each is not pod]
        if not pod.is_ready or (is_refusable and not any(map(_may_turn_unready, others))):
            return
        staying = sum(not each.is_started for each in others)
        if staying < self.count()["desiredHealthy"]:
            self.violations.append(f"{self.now}: {pod.name} was {verb} without room in the PDB")


def _may_turn_unready(pod):
    return pod.is_started and pod.has_responder
