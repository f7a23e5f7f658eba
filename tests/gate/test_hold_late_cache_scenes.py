"""Scenes of the availability model in which one cache is late, or cannot be confirmed."""

import pytest

from cluster.failures import ServerFailure
from controller.add_ons.keep_available import add_on as availability_add_on
from tests.fakes.hold_cluster import BEGIN
from tests.fakes.lagging_watch import CONTROLLER, GATE, Lag
from tests.fakes.stateful_set_cluster import BUDGETS, HOLDS, GateLink
from tests.gate.model import availability_model
from tests.gate.model.availability_scenes import JOB, NODE, drain
from tests.gate.model.availability_schedules import (
    NEVER,
    SPARE,
    DrainSpec,
    Fault,
    PassingPdb,
    Scene,
    WorkloadSpec,
)


def stall(resource, process=CONTROLLER, start=-5):
    return Lag(process, resource, BEGIN + start, BEGIN + 140)


def pair(kind="Deployment", nodes=(NODE, NODE), **options):
    return WorkloadSpec("web", kind, nodes, **{"at_most": 240, "startup": 100} | options)


def departures(workload):
    return sorted(pod.deleted - BEGIN for pod in workload.pods[:2])


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_used_turn_does_not_pass_to_the_last_replica_while_the_pod_watch_stalls(kind):
    assert not drain(pair(kind), lag=stall("pods"))["web"].outages


def test_last_replica_gets_no_turn_if_the_pod_watch_has_missed_that_the_other_broke():
    spec = pair(nodes=(SPARE, NODE), at_most=100, faults=(Fault(0, -3, is_lasting=False),))
    after = availability_model.run(0, Scene((spec,), (DrainSpec(NODE),), lag=stall("pods")))
    assert departures(after.cluster.workloads["web"])[0] >= 100 - 2


def test_turn_is_not_renewed_if_the_pod_watch_has_missed_that_the_other_replica_broke():
    spec = pair(nodes=(SPARE, NODE), faults=(Fault(0, 25, is_lasting=False),), busy_seconds=10)
    scene = Scene((spec,), (DrainSpec(NODE),), period=45, lag=stall("pods", start=20))
    after = availability_model.run(0, scene).cluster.workloads["web"]
    assert departures(after)[0] >= 240


@pytest.mark.parametrize("lag", [None, stall(BUDGETS), stall(BUDGETS, GATE), stall(HOLDS, GATE)])
def test_replicas_take_turns_when_the_pdb_that_blocked_them_is_deleted(lag):
    web = drain(pair(startup=20, passing_pdb=PassingPdb(-600, 19.9, 0)), lag=lag)["web"]
    assert not web.outages


def test_pod_goes_last_although_the_watch_has_missed_the_hold_of_its_neighbor():
    single = WorkloadSpec("db", "StatefulSet", (NODE,), at_most=40)
    ordered = [DrainSpec(NODE, style="round robin")]
    after = drain(single, JOB, drains=ordered, period=3, order=1, lag=stall(HOLDS, start=2))
    assert after["db"].pods[0].calls[0].began < BEGIN + 2 < after["job"].pods[0].calls[0].began
    assert after["db"].pods[0].deleted >= after["job"].pods[0].deleted


def play_without_judges(spec):
    return availability_model.run(0, Scene((spec,), (DrainSpec(NODE),))).cluster.workloads


def test_no_pod_gets_a_turn_while_its_workload_cannot_be_read_and_the_limit_ends_the_wait(
    monkeypatch,
):
    async def fail(*_):
        raise ServerFailure("etcd is slow")

    monkeypatch.setattr(availability_add_on, "read_workload_pods", fail)
    web = play_without_judges(pair(at_most=60))["web"]
    assert departures(web) == pytest.approx([60, 60], abs=8)
    assert any("cannot read its state: etcd is slow" in call.denial for call in web.pods[0].calls)


@pytest.mark.slow
def test_limit_ends_the_wait_of_a_pod_whose_pdb_the_gate_cannot_read(monkeypatch):
    list_all = GateLink.answer_list

    async def list_all_but_pdbs(link, query):
        if (link.process, query.resource.name) == (GATE, BUDGETS) and query.namespace:
            raise ServerFailure("etcd is slow")
        return await list_all(link, query)

    monkeypatch.setattr(GateLink, "answer_list", list_all_but_pdbs)
    web = play_without_judges(pair(at_most=60, startup=3, budget=1))["web"]
    first, second = departures(web)
    assert 60 - 2 <= first <= 60 + 10
    assert second < NEVER
    assert any("cannot read its PodDisruptionBudget" in call.denial for call in web.pods[0].calls)
