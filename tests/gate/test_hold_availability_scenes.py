"""The smallest scenes of the faults that the availability model has found."""

import pytest

from tests.gate import hold_availability_model
from tests.gate.hold_availability_schedules import DrainSpec, Fault, Scene, WorkloadSpec

NODE = "node-0"
JOB = WorkloadSpec("job", "Job", (NODE,), at_most=60, busy_seconds=150)


def drain(*workloads, drains=None, **options):
    """Play a scene that must need no exception, and return its workloads by name."""
    scene = Scene(workloads, drains or (DrainSpec(NODE),), **options)
    result = hold_availability_model.run(0, scene)
    assert not result.violations, result.report()
    assert not result.exceptions, result.report()
    return result.cluster.workloads


def test_last_ready_of_two_replicas_is_evicted_after_a_held_job_despite_its_own_time_limit():
    after = drain(WorkloadSpec("db", "StatefulSet", (NODE,) * 2, at_most=40, is_tied=True), JOB)
    assert after["db"].outages[0].start >= after["job"].pods[0].deleted


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_evicted_broken_replica_blocks_the_others_only_briefly_so_there_is_no_outage(kind):
    faults = (Fault(0, -600, is_lasting=True),)
    after = drain(WorkloadSpec("web", kind, (NODE,) * 4, at_most=180, faults=faults))
    assert not after["web"].outages


def test_recovery_of_a_broken_pod_does_not_allow_an_extra_eviction():
    faults = (Fault(0, -600, is_lasting=False),)
    spec = WorkloadSpec("web", "StatefulSet", (NODE,) * 4, at_most=100, startup=70, faults=faults)
    _, first, second, _ = sorted(pod.deleted for pod in drain(spec)["web"].pods[:4])
    assert second - first > 35


def test_single_replica_in_a_stuck_rollout_is_held_until_its_time_limit():
    spec = WorkloadSpec("web", "Deployment", (NODE,), at_most=60, stuck_nodes=(NODE,))
    pod = drain(spec, has_surge=False)["web"].pods[0]
    assert pod.deleted - pod.calls[0].began == pytest.approx(60, abs=10)
