"""Checks that no workload goes down that waiting would have saved, without Usher's code."""

from tests.gate.model.availability_history import UNANSWERED
from tests.gate.model.availability_judges import delay_of
from tests.gate.model.availability_schedules import NEVER
from tests.gate.model.pod_judge import Judge

GAVE_UP = "went down although a new node would have taken its replacement"
NOT_RETRIED = "still waits for its controller's backoff, although the quota has ended"
_RETRY_SECONDS = 60
"""Usher prompts a controller twice a minute, and first has to notice that a pod is missing."""


class PatienceJudge(Judge):
    """Both checks need surge, or its permission."""

    def __init__(self, cluster):
        super().__init__()
        self._cluster, self._scene = cluster, cluster.scene

    def check_workloads(self):
        for workload in self._cluster.workloads.values() if self._scene.has_surge else ():
            spec = workload.spec
            if self._scene.new_node_after < NEVER and spec.conflict and workload.outages:
                self.fail(workload.outages[0].start, f"{spec.name} {GAVE_UP}")
            if stall := next(self._stalls(workload), None):
                self.fail(stall, f"{spec.name} {NOT_RETRIED}")

    def _stalls(self, workload):
        """Yield each time at which only a backoff has kept a called pod waiting for too long."""
        changes = [t for pod in workload.pods for span in pod.ready for t in (span.start, span.end)]
        for pod in workload.pods:
            for call in pod.calls:
                end = call.began
                start = end - _RETRY_SECONDS - delay_of(self._scene)
                is_held = call.denial not in ("", UNANSWERED) and pod.calls_in_attempt(start)
                is_stalled = not any(start <= each <= end for each in changes)
                has_leader = not any(each.end > start for each in self._cluster.leaderless)
                if is_held and is_stalled and has_leader and workload.promptable.covers(start, end):
                    yield end
