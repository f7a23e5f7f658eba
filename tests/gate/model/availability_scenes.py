"""Plays a scene of the availability model that a test describes."""

from tests.gate.model import availability_model
from tests.gate.model.availability_schedules import DrainSpec, OnTimeout, Scene, WorkloadSpec

NODE = "node-0"
JOB = WorkloadSpec("job", "Job", (NODE,), at_most=60, busy_seconds=150)


def stopped_after(seconds):
    return (DrainSpec(NODE, timeout=seconds, on_timeout=OnTimeout.GIVE_UP),)


def drain(*workloads, drains=None, **options):
    """Play a scene that must need no exception, and return its workloads by name."""
    scene = Scene(workloads, drains or (DrainSpec(NODE),), **options)
    result = availability_model.run(0, scene)
    assert not result.violations, result.report()
    assert not result.exceptions, result.report()
    return result.cluster.workloads
