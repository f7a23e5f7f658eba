"""Checks that no workload is down for longer with Usher than without, give or take two retries."""

from tests.gate.hold_availability_exceptions import EXCEPTIONS, DownSecond
from tests.gate.hold_judge import SLACK, Judge

WORSE = "was down for longer than without Usher"


class DowntimeJudge(Judge):
    """Compares two plays of one scene until ``end``, by when both clusters are at rest."""

    def __init__(self, cluster, plain, end):
        super().__init__()
        self.exceptions = []
        """The name of an exception, once for each workload that has needed it."""
        self._cluster, self._plain, self._end = cluster, plain, end

    def compare(self, name):
        scene, workload = self._cluster.scene, self._cluster.workloads[name]
        down = workload.seconds_down(self._end)
        plain = len(self._plain.workloads[name].seconds_down(self._end))
        allowed = plain + 2 * scene.period + SLACK
        unexcused = down
        for applies in EXCEPTIONS:
            if len(unexcused) <= allowed:
                return
            before = len(unexcused)
            unexcused = [time for time in unexcused if not applies(DownSecond(workload, time))]
            if len(unexcused) < before:
                self.exceptions.append(applies.__name__)
        if len(unexcused) > allowed:
            figures = (
                f"{len(down)} s against {plain} s, with {len(down) - len(unexcused)} s excused"
            )
            self.fail(unexcused[0], f"{name} {WORSE}: {figures}")
