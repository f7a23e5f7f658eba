"""Checks that surge's scale-downs cost a Deployment no working pod, without Usher's code.

A pod works if it is ready. So do all that the ReplicaSet from before the rollout is to have.
"""

from tests.gate.model.availability_history import INSTANT
from tests.gate.model.pod_judge import Judge

BELOW_MINIMUM = "has fewer working pods than its minimum after surge's scale-down"
_SYNC_SECONDS = 0.1
"""By then, the Deployment controller has done all that follows from a scale-down."""


class ScaleDownJudge(Judge):
    def __init__(self, cluster):
        super().__init__()
        self._cluster = cluster

    def check_workloads(self):
        for workload in self._cluster.workloads.values():
            for scale_down in workload.scale_downs if workload.spec.changes else ():
                self._check(workload, scale_down)

    def _check(self, workload, scale_down):
        """Without Usher, a rollout would keep the minimum for the replicas that the owner wants."""
        start, end = scale_down.time - INSTANT, scale_down.time + _SYNC_SECONDS
        wanted = min(scale_down.replicas, *workload.wanted_between(start, end))
        minimum = workload.spec.rolling_update.fewest_pods(wanted)
        before, after = workload.split_at(start), workload.split_at(end)
        if any(
            _loses(each, before, after, minimum) for each in _working_pods(workload, before, start)
        ):
            change = f"its ReplicaSets went from {dict(before)} to {dict(after)}"
            self.fail(scale_down.time, f"{workload.spec.name} {BELOW_MINIMUM}: {change}")


def needs_extra_replica(workload, time):
    """Whether the removal of a replica that surge has added could cost a rollout a working pod."""
    before, after = workload.replica_sets, workload.replica_sets.copy()
    if workload.replicas <= workload.wanted or len(before.active) < 2:
        return False
    ready, replicas = workload.ready_by_revision(time), workload.replicas - 1
    after.scale(replicas, workload.revision, ready)
    minimum = workload.spec.rolling_update.fewest_pods(replicas)
    # If the newest deletes a pod that has just become ready, the rollout still counts that pod.
    newest = before.active[-1]
    running = sum(pod.revision == newest and bool(pod.node) for pod in workload.active_pods)
    return after.sizes[newest] < min(minimum, running) or any(
        _loses(working, before.sizes, after.sizes, minimum)
        for working in _working_pods(workload, before.sizes, time)
    )


def _working_pods(workload, sizes, time):
    """Yield by revision the ready pods, and then also those that the first ReplicaSet lacks."""
    ready = workload.ready_by_revision(time)
    yield ready
    if active := [revision for revision, size in sizes.items() if size]:
        yield {**ready, min(active): sizes[min(active)]}


def _loses(working, before, after, minimum):
    return _kept(working, after) < min(minimum, _kept(working, before))


def _kept(working, sizes):
    return sum(min(count, sizes[revision]) for revision, count in working.items())
