"""Checks that Usher removes only the pods that the caller could and would have evicted."""

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.availability_schedules import NEVER, Ban
from tests.gate.model.pod_judge import Judge

BANNED = "was removed although its eviction is banned"
UNWANTED = "more pods were moved than the caller wanted"
NEEDLESS_OUTAGE = "went down although a replacement could have come first"
STUCK = "stayed until its limit although its replacement was ready"


class ConsentJudge(Judge):
    def __init__(self, cluster, plain):
        super().__init__()
        self._cluster, self._plain, self._end = cluster, plain, cluster.seconds

    def compare(self):
        cluster, scene = self._cluster, self._cluster.scene
        for pod in _moved_pods(cluster):
            self.check(pod.spec.ban is not Ban.EVICTION, pod.deleted, f"{pod.name} {BANNED}")
            if scene.clocks or pod.spec.ban not in (None, Ban.SCALING):
                limit = pod.calls[0].began + pod.spec.at_most
                self.check(pod.deleted < limit, limit, f"{pod.name} {STUCK}")
        if scene.balancer:
            # The caller cannot count the one pod that surge is replacing during its last cycle.
            moved, wanted = len(_moved_pods(cluster)), len(_moved_pods(self._plain))
            self.check(moved <= wanted + 1, self._end, f"{UNWANTED}: {moved} against {wanted}")
        for workload in cluster.workloads.values():
            spec = workload.spec
            if scene.balancer or scene.clocks or spec.ban not in (None, Ban.SCALING):
                self.check(not workload.outages, self._end, f"{spec.name} {NEEDLESS_OUTAGE}")


def _moved_pods(cluster):
    return [pod for pod in cluster.pods if pod.created < BEGIN and pod.deleted < NEVER]
