"""Checks that no workload goes down that waiting would have saved, without Usher's code."""

from tests.gate.model.availability_history import INSTANT, UNANSWERED
from tests.gate.model.availability_schedules import NEVER
from tests.gate.model.availability_unready import is_protected
from tests.gate.model.pod_judge import SLACK, Judge, delay_of

GAVE_UP = "went down although a new node would have taken its replacement"
NOT_RETRIED = "still waits for its controller's backoff, although the quota has ended"
LEFT_IN_BACKOFF = "waits for a backoff that Usher's prompts have lengthened"
HANDED_OVER = "was evicted before its limit, although its replacement was starting"
_RETRY_SECONDS = 60
"""Usher prompts a controller twice a minute, and first has to notice that a pod is missing."""


class PatienceJudge(Judge):
    """All checks need surge, or its permission."""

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
            if stall := next(self._stalls_after_prompts(workload), None):
                self.fail(stall, f"{spec.name} {LEFT_IN_BACKOFF}")
            for pod in filter(_is_handed_over_early, workload.pods):
                self.fail(pod.deleted, f"{pod.name} {HANDED_OVER}")

    def _stalls_after_prompts(self, workload):
        """Once it has prompted, a leader goes on while the pod is missing, even without a drain."""
        if self._scene.restarts or self._scene.leaderless_seconds:
            return
        for span in workload.promptable:
            limit = span.start + _RETRY_SECONDS + delay_of(self._scene)
            denial = workload.denials.at(span.start)
            is_prompted = denial and any(denial.start <= t <= span.start for t in workload.prompts)
            if is_prompted and limit < min(span.end, self._cluster.usher_stopped):
                yield limit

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


def _is_handed_over_early(pod):
    """Only ``atMost`` ends a surge that a policy has asked for, even if the pod turns unready."""
    spec, time = pod.spec, pod.deleted - INSTANT
    is_plain = not (spec.changes or spec.lists_surge or spec.has_responder or spec.stuck_nodes)
    if not (is_plain and spec.size == 1 and spec.rollout_after == NEVER and pod.is_evicted):
        return False
    if time >= pod.calls[0].began + spec.at_most - SLACK or not is_protected(pod, time):
        return False
    attempt = pod.node.attempts.at(time)
    since = attempt.start if attempt else pod.calls[0].began
    replacements = [each for each in pod.workload.pods if since < each.created < time]
    is_replaced = any(span.start <= time for each in replacements for span in each.ready)
    return pod.created < since and bool(replacements) and not is_replaced
