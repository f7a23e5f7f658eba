"""Checks that a workload spares pods by the size that its owner wants, without Usher's code."""

import math

from tests.gate.model.availability_history import INSTANT, UNANSWERED
from tests.gate.model.availability_judges import EARLY, TURN
from tests.gate.model.availability_schedules import NEVER, Action
from tests.gate.model.pod_judge import SLACK, Judge, delay_of

STALLED = "has all of its pods, but gave no turn within a minute"
_TURN_LIFETIME = 10
"""A turn that no leader withdraws is valid for so long."""
_SURGE_PATIENCE = 60
"""For how long surge waits for a replacement that is denied."""


class SizeJudge(Judge):
    def __init__(self, cluster):
        super().__init__()
        self._cluster, self._scene = cluster, cluster.scene

    def check_workloads(self):
        for workload in self._cluster.workloads.values():
            if stall := next(self._stalls(workload), None):
                self.fail(stall, f"{workload.spec.name} {STALLED}")
            if workload.spec.changes:
                self._check_evictions(workload)

    def _stalls(self, workload):
        """Yield each time at which a whole workload has kept a called pod waiting for a minute."""
        for pod in workload.pods:
            for call in pod.calls:
                end = call.began
                start = end - TURN - delay_of(self._scene)
                if call.denial in ("", UNANSWERED) or not pod.calls_in_attempt(start):
                    continue
                is_called = pod.node.attempts.at(start) is pod.node.attempts.at(end)
                if not (is_called and workload.whole.covers(start, end)):
                    continue
                has_given_turn = any(start <= time <= end for time in workload.turns)
                is_ready = pod.ready.covers(start, end)
                if is_ready and not (has_given_turn or self._may_be_delayed(pod, start, end)):
                    yield end

    def _may_be_delayed(self, pod, start, end):
        """Another policy, a PDB or going last may delay a turn, and a controller must give it."""
        spec, scene = pod.spec, self._scene
        if start < pod.busy_until or spec.has_responder or spec.is_tied:
            return True
        if spec.is_left_to_pdb(start) or spec.is_left_to_pdb(end):
            return True
        absences = [*self._cluster.leaderless, *filter(None, [scene.lag])]
        return any(each.start <= end and start < each.end for each in absences)

    def _check_evictions(self, workload):
        """Like a PDB of 25%, keep three quarters of the pods, or with surge an only pod."""
        for pod in workload.pods:
            if not (pod.is_evicted and pod.ready.at(pod.deleted - INSTANT)):
                continue
            time = pod.deleted
            is_at_limit = time >= pod.calls[0].began + pod.spec.at_most - SLACK
            if is_at_limit and _is_broken_for_good(pod.spec):
                continue
            since = time - SLACK - (_TURN_LIFETIME if self._scene.leaderless_seconds else 0)
            size = workload.smallest_size(_start_of_size(workload, since, time), time)
            needed = size - math.ceil(size / 4)
            if size == 1 and self._scene.has_surge and _can_surge(workload.spec):
                needed = 1
            ready = len(workload.ready_pods(time))
            unseen = sum(_may_be_unseen(each, since, time) for each in workload.pods)
            message = f"{pod.name} {EARLY}: {ready} of {size} are ready"
            self.check(ready + unseen >= needed, time, message)


def _is_broken_for_good(spec):
    """Whether a rollout's pods never become ready, so that only ``atMost`` can end a wait."""
    return any(each.action is Action.RESTART and each.seconds == NEVER for each in spec.changes)


def _start_of_size(workload, since, time):
    """Return since when a smaller size may count.

    A quota can hide a scale-up from a turn, and from the place that the last evicted pod keeps.
    """
    if not any(each.action is Action.QUOTA for each in workload.spec.changes):
        return since
    earlier = (pod.deleted for pod in workload.pods if pod.is_evicted and pod.deleted < time)
    return min(since, max(earlier, default=time) - _TURN_LIFETIME)


def _can_surge(spec):
    """Surge hands an only pod over if a quota or a pause outlasts its wait for a replacement."""
    may_fail = any(change.seconds >= _SURGE_PATIENCE for change in spec.changes)
    return spec.kind == "Deployment" and not may_fail


def _may_be_unseen(pod, since, time):
    """Whether its owner has deleted the pod, and Usher does not count it as unavailable.

    A leader needs a moment to withdraw a turn. And it keeps no place for a pod that a rollout or a
    user has deleted, until the replacement exists. A pod that was scaled away has lowered the size
    instead.
    """
    if pod.is_evicted or pod.deleted > time:
        return False
    candidates = pod.workload.pods
    is_denied = pod.workload.backoffs.at(time) or pod.workload.denials.at(time)
    if pod.spec.kind == "StatefulSet":
        candidates = [each for each in candidates if each.name == pod.name]
    elif pod.revision < pod.workload.revision and is_denied:
        # While the new ReplicaSet is denied, the old one can still replace its own evicted pods.
        candidates = [each for each in candidates if each.revision > pod.revision]
    is_replaced = any(pod.deleted < each.created <= time for each in candidates)
    needs_replacement = pod.revision < pod.workload.revision or pod.is_deleted_by_user
    return pod.deleted >= since or (needs_replacement and not is_replaced)
