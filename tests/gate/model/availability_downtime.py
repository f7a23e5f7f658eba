"""Checks that no workload is down for longer with Usher than without, give or take two retries.

Nor may a pod that can return only to its own node be away for longer.
"""

from tests.gate.model.availability_exceptions import (
    AWAY_EXCEPTIONS,
    EXCEPTIONS,
    AwaySecond,
    DownSecond,
)
from tests.gate.model.availability_history import INSTANT, moments
from tests.gate.model.pod_judge import SLACK, Judge

WORSE = "was down for longer than without Usher"
AWAY = "was away for longer than without Usher"


class DowntimeJudge(Judge):
    """Compares two plays of one scene until ``end``, by when both clusters are at rest."""

    def __init__(self, cluster, plain, end):
        super().__init__()
        self.exceptions = []
        """The name of an exception, once for each workload or pod that has needed it."""
        self._cluster, self._plain, self._end = cluster, plain, end

    def compare(self, name):
        workload, plain = self._cluster.workloads[name], self._plain.workloads[name]
        down = [DownSecond(workload, time) for time in workload.seconds_down(self._end)]
        self._compare(f"{name} {WORSE}", down, len(plain.seconds_down(self._end)), EXCEPTIONS)
        if not workload.spec.is_service:
            return
        for pod in workload.pods:
            absences = [self._absence(each) for each in plain.pods if each.place == pod.place]
            if any(absences):
                away = _seconds_away(pod)
                self._compare(f"{pod.name} {AWAY}", away, max(absences), AWAY_EXCEPTIONS)

    def _absence(self, pod):
        """Count the seconds away in a plain drain, whose tool may pause and keep the cordon."""
        away, cordon = _seconds_away(pod), pod.node and pod.node.cordons.at(pod.deleted)
        if not (away and cordon):
            return len(away)
        end = max(each.end for each in pod.node.attempts if each.start < cordon.end)
        return len(list(moments(pod.deleted, min(end, self._end))))

    def _compare(self, what, seconds, plain, exceptions):
        allowed = plain + 2 * self._cluster.scene.period + SLACK
        unexcused = seconds
        for applies in exceptions:
            if len(unexcused) <= allowed:
                return
            before = len(unexcused)
            unexcused = [second for second in unexcused if not applies(second)]
            if len(unexcused) < before:
                self.exceptions.append(applies.__name__)
        if len(unexcused) > allowed:
            excused = len(seconds) - len(unexcused)
            figures = f"{len(seconds)} s against {plain} s, with {excused} s excused"
            self.fail(unexcused[0].time, f"{what}: {figures}")


def _seconds_away(pod):
    """Return each second from the eviction of a ready, tied pod until the tool leaves its node."""
    if not (pod.is_tied and pod.is_evicted and pod.ready.at(pod.deleted - INSTANT)):
        return []
    end = pod.node.attempts.at(pod.deleted).end
    return [AwaySecond(pod, time) for time in moments(pod.deleted, end)]
