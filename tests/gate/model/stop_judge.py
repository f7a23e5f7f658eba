"""Checks that a stop costs no more availability than running on. It uses none of Usher's code."""

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.availability_costs import TRACE
from tests.gate.model.availability_schedules import NEVER
from tests.gate.model.pod_judge import SLACK, Judge, delay_of

LONGER_OUTAGE = "was down for longer than if the command had run on"
FEWER_READY = "had fewer ready pods than if the command had run on"
REMOVED = "was removed while the command was stopped"
NOT_QUIET = "had its hold written while nothing changed"
_SETTLING_SECONDS = 70
"""How long after a change a hold may still be written. Met conditions take a minute."""


class StopJudge(Judge):
    """Compares a ``stopped`` play with one in which the command has run on."""

    def __init__(self, stopped, running):
        super().__init__()
        self._play, self._cluster, self._running = stopped, stopped.cluster, running.cluster
        self._delay = delay_of(self._cluster.scene)

    def compare(self):
        for name, workload in self._cluster.workloads.items():
            self._check_availability(workload, self._running.workloads[name])
            self._check_traces(workload)
        for pod in self._play.pods:
            self._check_pauses(pod)

    def _check_availability(self, workload, running):
        """A user's responder takes its pod out of service in each run."""
        name, end = workload.spec.name, self._cluster.seconds
        if workload.spec.has_responder:
            if workload.spec.startup < NEVER and _is_replaced_first(running):
                self.check(_is_replaced_first(workload), end, f"{name} {LONGER_OUTAGE}")
            return
        self.check(_fewest_ready(workload) >= _fewest_ready(running), end, f"{name} {FEWER_READY}")
        if not running.outages.is_open:
            down, allowed = len(workload.seconds_down(end)), len(running.seconds_down(NEVER))
            allowed += self._delay if allowed else 0
            self.check(down <= allowed, end, f"{name} {LONGER_OUTAGE}: {down} against {allowed} s")

    def _check_pauses(self, pod):
        """An eviction or a scale-down may be on its way when the command stops."""
        pause = self._play.pauses.at(pod.deleted)
        if pause and pod.deleted > pause.start + SLACK:
            self.fail(pod.deleted, f"{pod.name} {REMOVED}")
        for time in self._play.hold_writes[pod]:
            if (pause := self._play.pauses.at(time)) and not self._cluster.scene.restarts:
                changes = [pause.start, *self._play.undo_times, *self._changes_before(time)]
                is_due = any(0 <= time - each <= _SETTLING_SECONDS for each in changes)
                self.check(is_due, time, f"{pod.name} {NOT_QUIET}")

    def _changes_before(self, time):
        """Yield when a pod has changed, or a limit may have passed."""
        for pod in self._cluster.pods:
            yield from (pod.scheduled, pod.deleted, pod.busy_until)
            yield from (each for span in pod.ready for each in (span.start, span.end))
        yield from (each for each in self._play.limits if each <= time)

    def _check_traces(self, workload):
        name, end = workload.spec.name, self._cluster.seconds
        is_restored = workload.replicas == len(workload.active_pods) == workload.wanted
        self.check(is_restored, end, f"another number of replicas of {name} {TRACE}")
        for pod in workload.active_pods:
            self.check(not pod.annotations, end, f"an annotation of {pod.name} {TRACE}")


def _fewest_ready(workload):
    ends = [span.end for pod in workload.pods for span in pod.ready if span.end < NEVER]
    return min(len(workload.ready_pods(time)) for time in (BEGIN, *ends))


def _is_replaced_first(workload):
    """Whether an only pod has stayed until another one was ready."""
    first = workload.pods[0]
    return first.deleted == NEVER or bool(workload.ready_pods(first.deleted))
