"""The smallest scenes in which pods are unready during a drain under ``keepAvailable``.

The model's judges check that a pod which the drain may have made unready needs a place, and that
any other unready pod goes at once.
"""

import pytest

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model import availability_model
from tests.gate.model.availability_exceptions import peer_is_away
from tests.gate.model.availability_scenes import NODE, drain
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    NEVER,
    SPARE,
    DrainSpec,
    Fault,
    Scene,
    WorkloadSpec,
)

NODES = (NODE, "node-1", "node-2")


def store(nodes, **options):
    options = {"at_most": LONG_LIMIT, "startup": 30, "quorum": len(nodes)} | options
    return WorkloadSpec("store", "StatefulSet", nodes, **options)


def drain_store(spec, drains, **options):
    result = availability_model.run(0, Scene((spec,), tuple(drains), **options))
    assert not result.violations, result.report()
    assert set(result.exceptions) <= {peer_is_away.__name__}
    return result.cluster.workloads["store"]


def fewest_running_pods(workload):
    times = (pod.deleted for pod in workload.pods if pod.is_evicted)
    return min(sum(pod.started <= time < pod.deleted for pod in workload.pods) for time in times)


def failing_probes(count, after, seconds=8):
    return tuple(Fault(place, after, is_lasting=False, seconds=seconds) for place in range(count))


@pytest.mark.parametrize("probe_seconds", [0, 2])
@pytest.mark.parametrize("is_parallel", [True, False], ids=["held", "not yet called"])
def test_members_that_are_ready_only_together_go_one_at_a_time(is_parallel, probe_seconds):
    spec = store(NODES, probe_seconds=probe_seconds)
    after = drain_store(spec, map(DrainSpec, NODES), is_parallel=is_parallel)
    assert fewest_running_pods(after) == 2


def test_unready_members_go_at_the_limit_if_the_replacement_never_starts():
    after = drain_store(store((NODE,) * 3, at_most=60, startup=NEVER), [DrainSpec(NODE)])
    _, *others = sorted(pod.deleted - BEGIN for pod in after.pods[:3])
    assert others == [pytest.approx(60, abs=12)] * 2


def test_replicas_stay_while_their_probes_fail_briefly():
    faults = failing_probes(3, after=12)
    spec = WorkloadSpec("web", "Deployment", (NODE,) * 3, LONG_LIMIT, startup=30, faults=faults)
    (outage,) = drain(spec)["web"].outages
    assert outage.end - outage.start == pytest.approx(8, abs=0.1)


def test_surge_goes_on_while_the_only_pods_probe_fails_briefly():
    faults = failing_probes(1, after=15)
    spec = WorkloadSpec("web", "Deployment", (NODE,), LONG_LIMIT, startup=40, faults=faults)
    (outage,) = drain(spec)["web"].outages
    assert outage.end - outage.start == pytest.approx(8, abs=0.1)


def test_last_ready_pod_stays_beside_one_that_broke_while_it_was_held():
    """The first replacement never starts."""
    faults = (Fault(2, 12, is_lasting=False),)
    nodes = (NODE, "node-1", "node-1")
    spec = WorkloadSpec("web", "Deployment", nodes, 90, startup=NEVER, faults=faults)
    after = drain(spec, drains=(DrainSpec(NODE), DrainSpec("node-1")))["web"]
    assert all(pod.deleted > BEGIN + 90 for pod in after.pods[1:3])


@pytest.mark.parametrize(
    "trouble",
    [{"faults": (Fault(0, -10, is_lasting=False),)}, {"stuck_nodes": (NODE,)}],
    ids=["broke before", "never ready"],
)
def test_pod_that_the_drain_cannot_have_made_unready_goes_at_its_first_call(trouble):
    spec = WorkloadSpec("web", "Deployment", (NODE, NODE, SPARE), 240, **trouble)
    pods = drain(spec)["web"].pods
    (unready,) = (pod for pod in pods if pod.created < BEGIN and not pod.ready.at(BEGIN))
    assert [call.denial for call in unready.calls] == [""]
