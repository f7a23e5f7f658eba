"""Checks that a protected drain wastes no node and no replacement, and leaves no trace."""

from tests.gate.model.availability_history import INSTANT
from tests.gate.model.availability_judges import SURGE_HANDOVER
from tests.gate.model.availability_schedules import NEVER, Ban
from tests.gate.model.pod_judge import Judge, delay_of

MORE_NODES = "more nodes were launched than without Usher"
MORE_PODS = "more pods were created than without Usher"
LOST_REPLACEMENT = "lost a ready replacement that it needed"
TRACE = "is left behind"
MISCOUNTED = "still counts a replica that surge has removed"


class CostJudge(Judge):
    def __init__(self, cluster, plain):
        super().__init__()
        self._cluster, self._plain, self._end = cluster, plain, cluster.seconds

    def compare(self):
        cluster, plain = self._cluster, self._plain
        if cluster.scene.autoscaler:  # in other scenes, a surge may fail or be withdrawn
            self._check_count(MORE_NODES, cluster.nodes_launched, plain.nodes_launched)
            self._check_count(MORE_PODS, len(cluster.pods), len(plain.pods))
        for workload in cluster.workloads.values():
            if workload.spec.rollout_after < NEVER:
                self._check_replacements(workload)
            for span in workload.miscounts:
                is_brief = min(span.end, self._end) - span.start <= delay_of(cluster.scene)
                self.check(is_brief, span.start, f"the PDB of {workload.spec.name} {MISCOUNTED}")
            can_undo = workload.spec.ban not in (None, Ban.SCALE_DOWN)
            is_changed = workload.spec.rollout_after < NEVER or workload.spec.changes
            if is_changed or cluster.scene.autoscaler or can_undo:
                self._check_traces(workload)

    def _check_count(self, message, count, plain):
        self.check(count <= plain, self._end, f"{message}: {count} against {plain}")

    def _check_replacements(self, workload):
        """No scale-down may delete a ready pod, and leave only pods that the drain then evicts."""
        for pod in workload.pods:
            if pod.is_evicted or pod.deleted == NEVER or pod.node.cordons.at(pod.deleted):
                continue
            if pod.ready.at(pod.deleted - INSTANT):
                others = workload.ready_pods(pod.deleted)
                is_spare = not all(each.node.attempts.at(pod.deleted) for each in others)
                self.check(is_spare, pod.deleted, f"{workload.spec.name} {LOST_REPLACEMENT}")

    def _check_traces(self, workload):
        spec, end = workload.spec, self._end
        recently = self._cluster.usher_stopped - SURGE_HANDOVER - delay_of(self._cluster.scene)
        if workload.needs_extra_replica.overlaps(recently, self._cluster.usher_stopped):
            return
        # Surge cannot tell its own number of replicas from the same one that the owner sets.
        may_be_undone = workload.wanted in workload.surged_to
        is_restored = workload.wanted - may_be_undone <= workload.replicas <= workload.wanted
        self.check(is_restored, end, f"another number of replicas of {spec.name} {TRACE}")
        for pod in workload.active_pods:
            self.check(not pod.annotations, end, f"an annotation of {pod.name} {TRACE}")
