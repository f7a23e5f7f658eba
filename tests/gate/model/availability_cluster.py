"""The availability model's Kubernetes: workload controllers, PDBs, a scheduler and kubelets.

It knows nothing of Usher, so the plays with and without Usher run the same code.
"""

import asyncio
import math

from tests.fakes.hold_cluster import BEGIN
from tests.fakes.pdb_arithmetic import budget_status, permits_eviction
from tests.gate.model.availability_history import (
    LONG_AGO,
    Node,
    Pod,
    Span,
    Spans,
    Workload,
    deletion_rank,
    template_hash,
)
from tests.gate.model.availability_owners import owner_of
from tests.gate.model.availability_schedules import NEVER, NEW_NODE, SPARE, Ban, Moment

_TIMER_MARGIN = 1e-6
"""The event loop may run a timer a rounding error early."""


class Cluster:
    def __init__(self, scene):
        self.scene = scene
        self.nodes = {each.node: Node(each.node, 0, awaits_drain=True) for each in scene.drains}
        self.nodes[SPARE] = Node(SPARE, scene.spare_room)
        self.workloads, self.pods, self.timeline = {}, [], []
        self.nodes_launched = 0
        self.on_change = lambda: None
        self.has_evicted = asyncio.Event()
        self.leaderless = Spans()
        self.usher_stopped = NEVER
        self._loop = asyncio.get_running_loop()
        self._owners, self._counted_states = {}, {}
        for spec in scene.workloads:
            self._deploy(spec)
        self.at(BEGIN, self.announce, Moment.ANY_TIME)
        self.at(BEGIN + scene.new_node_after, self.add_node, NEW_NODE, math.inf)
        self.reconcile()

    @property
    def seconds(self):
        return self._loop.time()

    def log(self, subject, what):
        self.timeline.append(f"{self.seconds:.1f} {subject.name}: {what}")

    def announce(self, moment, workload=None, pod=None):
        """Tell the owner of ``workload`` that its moment has come, or else every owner."""
        for each, owner in self._owners.items():
            if workload in (None, each):
                owner.notice(moment, pod)

    def cordon(self, node, *, is_cordoned):
        if node.cordons.record(self.seconds, is_true=is_cordoned):
            self.log(node, "cordoned" if is_cordoned else "uncordoned")
            node.awaits_drain = False
            self.reconcile()

    def add_node(self, name, room):
        self.nodes[name] = Node(name, room)
        self.reconcile()

    def remove_node(self, node):
        node.is_removed = True
        self.log(node, "removed")
        self.reconcile()

    def budget(self, workload):
        """Return the spec and the status of the workload's PDB, or None if it has none now."""
        if workload.spec.shares_pdb:
            return self._shared_budget()
        if (most := workload.spec.max_unavailable(self.seconds)) is None:
            return None
        spec = {"maxUnavailable": most, "unhealthyPodEvictionPolicy": "AlwaysAllow"}
        healthy, selected = len(workload.ready_pods(self.seconds)), len(workload.active_pods)
        replicas = workload.counted_replicas
        return spec, budget_status(spec, replicas=replicas, selected=selected, healthy=healthy)

    def _count_for_pdb(self, workload):
        """Kubernetes counts again when a pod or the PDB changes, but not when only replicas do."""
        now = self.seconds
        state = workload.spec.max_unavailable(now), [pod.state(now) for pod in workload.pods]
        if self._counted_states.get(workload) != state:
            self._counted_states[workload], workload.counted_replicas = state, workload.replicas
        if workload.counted_replicas <= workload.replicas:
            workload.miscounts.record(now, is_true=False)

    def _shared_budget(self):
        pods = [pod for pod in self.pods if pod.spec.shares_pdb and pod.deleted == NEVER]
        spec, healthy = {"minAvailable": 1}, sum(pod.ready.is_open for pod in pods)
        return spec, budget_status(spec, replicas=len(pods), selected=len(pods), healthy=healthy)

    def evict(self, pod):
        """Do the API server's part of an admitted call. Return False if the PDB refuses it."""
        budget = self.budget(pod.workload)
        if budget and not permits_eviction(*budget, is_ready=pod.ready.is_open):
            return False
        pod.is_evicted = True
        self.delete(pod, "evicted")
        self.has_evicted.set()
        self.announce(Moment.GRACE, pod.workload)
        return True

    def delete(self, pod, why):
        if pod.deleted < NEVER:
            return
        spec = pod.spec
        pod.deleted = self.seconds
        uses_grace = pod.node and pod.place >= spec.quick_pods
        pod.gone = pod.deleted + (spec.grace if uses_grace else 0) + 0.01
        self.log(pod, why)
        self.at(pod.gone, self.reconcile)
        if spec.is_service and not spec.changes:
            noticed = pod.gone if spec.kind == "StatefulSet" else pod.deleted
            self.at(noticed + spec.recreation, self._replace, pod.workload, pod.place)
        self.reconcile()

    def scale(self, workload, replicas):
        self.log(workload.spec, f"scaled to {replicas}")
        if workload in self._owners:
            workload.replicas = replicas
            self.reconcile()
            return
        # Such a workload's rollout has one extra pod, which Kubernetes' split leaves alone.
        for _ in range(workload.replicas, replicas):
            self.at(self.seconds + workload.spec.recreation, self._replace, workload, 0)
        workload.replicas = replicas
        pods = [pod for pod in workload.active_pods if not pod.is_extra]
        for pod in sorted(pods, key=deletion_rank, reverse=True)[replicas:]:
            if workload.spec.ban is not Ban.DELETION:
                self.delete(pod, "deleted by the scale-down")
        self.reconcile()

    def reconcile(self):
        """A workload needs only an earlier one, so one pass is enough."""
        for pod in self.pods:
            if pod.is_pending(self.seconds):
                self._schedule(pod)
        for workload in self.workloads.values():
            for pod in workload.pods:
                self._start(pod)
            self._count_members(workload)
            for pod in workload.pods:
                self._probe(pod)
            is_down = workload.spec.is_service and not workload.ready_pods(self.seconds)
            if workload.outages.record(self.seconds, is_true=is_down):
                self.log(workload.spec, "DOWN" if is_down else "UP")
            workload.record_size(self.seconds)
            self._count_for_pdb(workload)
        for owner in self._owners.values():
            owner.wake()
        self.on_change()

    def at(self, time, action, *arguments):
        if time < NEVER:
            self._loop.call_at(time + _TIMER_MARGIN, action, *arguments)

    def _deploy(self, spec):
        workload = Workload(spec, spec.size, self.workloads.get(spec.needs), wanted=spec.size)
        self.workloads[spec.name] = workload
        if spec.changes:
            self._owners[workload] = owner_of(self, workload)
        self.at(BEGIN + spec.rollout_after, self._replace, workload, spec.size)
        if pdb := spec.passing_pdb:
            self.at(BEGIN + pdb.created, self._note_pdb, spec, "PDB created")
            self.at(BEGIN + pdb.deleted, self._note_pdb, spec, "PDB deleted")
        for place, node in enumerate((*spec.nodes, *spec.stuck_nodes)):
            pod = self.create(workload, place, LONG_AGO if place < spec.size else 0)
            pod.node, pod.scheduled, pod.started = self.nodes[node], pod.created, pod.created
            pod.node.pods.append(pod)
            if not pod.is_tied:
                pod.node.room += 1
            if not pod.is_extra:
                pod.ready.append(Span(LONG_AGO, pod.broke if pod.broke < self.seconds else NEVER))
            if spec.busy_seconds and spec.is_service:
                self.at(pod.busy_until, self.reconcile)
            elif spec.busy_seconds:
                self.at(pod.busy_until, self.delete, pod, "finished")

    def _note_pdb(self, spec, what):
        self.log(spec, what)
        self.reconcile()

    def create(self, workload, place, time, revision=0):
        spec = workload.spec
        suffix = place if spec.kind == "StatefulSet" else len(workload.pods)
        name = f"{spec.name}-{suffix}"
        if spec.kind == "Rollout":  # the API server cuts a generateName to 58 characters
            name = f"{spec.name}-{template_hash(revision)}-"[:58] + f"{suffix:05}"
        pod = Pod(name, workload, place, time)
        pod.revision, pod.incarnation = revision, workload.incarnation
        for fault in spec.faults:
            if fault.place == place and (fault.is_lasting or time < BEGIN):
                pod.broke = BEGIN + fault.after
                pod.recovers = pod.broke + fault.seconds
                self.at(pod.broke, self.reconcile)
                self.at(pod.recovers, self.reconcile)
        workload.pods.append(pod)
        self.pods.append(pod)
        return pod

    def _replace(self, workload, place):
        replicas = sum(not pod.is_extra for pod in workload.active_pods)
        if place >= workload.spec.size or replicas < workload.replicas:
            self.log(self.create(workload, place, self.seconds), "created")
            self.reconcile()

    def _schedule(self, pod):
        """Prefer the spare node, and then one whose drain is over."""
        if nodes := [node for node in self.nodes.values() if self._fits(pod, node)]:
            pod.node = min(nodes, key=lambda node: (node.name != SPARE, node.awaits_drain))
            pod.node.pods.append(pod)
            pod.scheduled = self.seconds
            self.log(pod, f"scheduled on {pod.node.name}")

    def _fits(self, pod, node):
        if node.cordons.is_open or (pod.spec.conflict and node.name != NEW_NODE):
            return False
        if pod.is_tied:
            return node.name == pod.home
        return node.free_room(self.seconds) > 0

    def _start(self, pod):
        now, spec = self.seconds, pod.spec
        if pod.node and pod.started == NEVER and _is_supplied(pod.workload):
            pod.started = now
            self.at(now + spec.startup, self.reconcile)
            if spec.reports_steps:
                self.at(now + spec.startup / 2, self.reconcile)

    def _is_up(self, pod):
        now = self.seconds
        return (
            (pod.created < BEGIN or now >= pod.started + pod.spec.startup)
            and pod.workload.unready_until.get(pod.revision, -NEVER) <= now < pod.deleted
            and not pod.broke <= now < pod.recovers
            and (_is_supplied(pod.workload) or not pod.spec.follows)
            and not (pod.is_extra or pod.prepared.is_open)
        )

    def _count_members(self, workload):
        spec = workload.spec
        has_quorum = not spec.quorum or sum(map(self._is_up, workload.pods)) >= spec.quorum
        if workload.quorums.record(self.seconds, is_true=has_quorum) and not has_quorum:
            self.at(self.seconds + spec.probe_seconds, self.reconcile)

    def _probe(self, pod):
        now, quorums = self.seconds, pod.workload.quorums
        is_noticed = not quorums or now >= quorums[-1].end + pod.spec.probe_seconds
        has_peers = quorums.is_open or (pod.ready.is_open and not is_noticed)
        is_ready = self._is_up(pod) and has_peers
        if pod.ready.record(now, is_true=is_ready) and pod.deleted == NEVER:
            self.log(pod, "ready" if is_ready else "unready")


def _is_supplied(workload):
    return not (workload.needs and workload.needs.outages.is_open)
