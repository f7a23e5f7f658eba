"""Checks that a workload's places stay taken until their pods are replaced, without Usher's code.

Pods are interchangeable here: any pod that becomes ready replaces one that the drain has evicted,
and so does a ready extra pod of a rollout. A pod that the drain may have made unready needs a
place like a ready one.
"""

import math

from tests.gate.model.availability_history import INSTANT
from tests.gate.model.availability_unready import is_protected
from tests.gate.model.pod_judge import SLACK, Judge, delay_of

TOO_MANY = "was evicted although no place was free"
LAST_READY = "was the last ready pod of a workload that wants several"
_TURN_LIFETIME = 10
_READABLE_KINDS = ("Deployment", "ReplicaSet", "StatefulSet", "Rollout")


class PlaceJudge(Judge):
    def __init__(self, cluster):
        super().__init__()
        self._cluster, self._scene = cluster, cluster.scene

    def check_workloads(self):
        for workload in self._cluster.workloads.values():
            if workload.spec.is_service:
                self._check_workload(workload)

    def _check_workload(self, workload):
        evicted = {pod.deleted: [] for pod in workload.pods}
        for pod in filter(_takes_a_place, workload.pods):
            evicted[pod.deleted].append(pod)
        arrivals = [span.start for pod in workload.pods for span in pod.ready]
        resizes = [since for since, _ in workload.wanted_sizes]
        lacking = 0
        for time in sorted(each for each in {*evicted, *arrivals, *resizes} if 0 < each < math.inf):
            lacking = max(lacking - arrivals.count(time), 0) + len(evicted.get(time, ()))
            (wanted,) = workload.wanted_between(time, time)
            lacking = min(lacking, max(wanted - len(workload.ready_pods(time)), 0))
            for pod in filter(self._is_protected, evicted.get(time, ())):
                self._check_places(pod, lacking)
                if pod.ready.at(time - INSTANT):
                    self._check_last_ready_pod(pod, lacking)

    def _is_protected(self, pod):
        """Whether the policy had to keep the pod, and no pod of its workload was at its limit."""
        time, spec = pod.deleted, pod.spec
        first_call = min(each.calls[0].began for each in pod.workload.pods if each.calls)
        was_protected = time - pod.ready[-1].start >= SLACK
        return was_protected and time < first_call + spec.at_most - SLACK

    def _check_places(self, pod, lacking):
        time = pod.deleted
        wanted = max(pod.workload.wanted_between(time - _TURN_LIFETIME, time))
        message = f"{pod.name} {TOO_MANY}: {lacking} of {wanted} lack a ready replacement"
        self.check(lacking <= math.ceil(wanted / 4), time, message)

    def _check_last_ready_pod(self, pod, lacking):
        """Usher asks the owner when it releases an only pod, which is after the last denial."""
        time, workload = pod.deleted, pod.workload
        if workload.ready_pods(time) or self._has_just_lost_a_pod(workload, time):
            return
        denials = (call.began for call in pod.calls if call.denial)
        wanted = min(workload.wanted_between(max(denials, default=time) - SLACK, time))
        if pod.spec.kind not in _READABLE_KINDS:
            existing = sum(each.created <= time < each.deleted for each in workload.pods)
            wanted = min(wanted, existing + lacking)
        self.check(wanted <= 1, time, f"{pod.name} {LAST_READY}")

    def _has_just_lost_a_pod(self, workload, time):
        """Whether another pod has broken or was deleted, too late to withdraw a turn."""
        is_late = self._scene.lag or self._scene.leaderless_seconds
        since = time - delay_of(self._scene) - (_TURN_LIFETIME if is_late else 0)
        return any(
            since < span.end <= time and not (pod.is_evicted and span.end == pod.deleted)
            for pod in workload.pods
            for span in pod.ready
        )


def _takes_a_place(pod):
    """Whether the drain has evicted the pod while it was protected, and no PDB decided that."""
    times = pod.deleted, pod.deleted - SLACK
    has_pdb = any(pod.spec.max_unavailable(time) is not None for time in times)
    return pod.is_evicted and is_protected(pod, pod.deleted - INSTANT) and not has_pdb
