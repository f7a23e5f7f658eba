"""The smallest scenes of the faults that the availability model has found."""

from dataclasses import replace
from itertools import pairwise

import pytest
from structlog.testing import capture_logs

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model import availability_model, usher
from tests.gate.model.availability_api import ClusterApi
from tests.gate.model.availability_scenes import JOB, NODE, drain
from tests.gate.model.availability_schedules import (
    SPARE,
    BalancerSpec,
    Ban,
    DrainSpec,
    Fault,
    Scene,
    WorkloadSpec,
)
from tests.gate.model.pod_judge import limit_in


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


@pytest.mark.slow
def test_single_replica_in_a_stuck_rollout_is_held_until_its_time_limit():
    spec = WorkloadSpec("web", "Deployment", (NODE,), at_most=60, stuck_nodes=(NODE,))
    pod = drain(spec, has_surge=False)["web"].pods[0]
    assert pod.deleted - pod.calls[0].began == pytest.approx(60, abs=10)


SLOW = WorkloadSpec("web", "Deployment", (NODE,), at_most=240, startup=60)


def database(*nodes, **options):
    return WorkloadSpec("db", "StatefulSet", nodes, **{"at_most": 240, "is_tied": True} | options)


@pytest.mark.parametrize("budget", [0, 1], ids=["no PDB", "PDB"])
def test_standby_on_a_local_volume_stays_until_its_neighbor_has_been_replaced(budget):
    after = drain(database(NODE, SPARE, budget=budget), SLOW)
    standby, neighbor = after["db"].pods[0], after["web"].pods[0]
    assert standby.deleted == pytest.approx(neighbor.deleted, abs=10)
    assert "because it can return only to this node" in standby.calls[-2].denial


@pytest.mark.slow
@pytest.mark.parametrize("budget", [0, 1], ids=["no PDB", "PDB"])
@pytest.mark.parametrize("busy_seconds", [0, 20], ids=["alone", "after another policy"])
def test_tied_pod_that_becomes_unready_during_its_wait_still_goes_last(budget, busy_seconds):
    faults = (Fault(0, 12, is_lasting=False),)
    spec = database(NODE, SPARE, budget=budget, busy_seconds=busy_seconds, faults=faults)
    after = drain(spec, SLOW)
    assert after["db"].pods[0].deleted == pytest.approx(after["web"].pods[0].deleted, abs=10)


@pytest.mark.parametrize("budget", [1, 2], ids=["PDB refuses", "PDB allows"])
def test_tied_pod_still_goes_last_while_its_only_other_replica_is_being_recreated(budget):
    spec = database(NODE, "node-1", budget=budget, untied_places=(1,), recreation=20)
    after = drain(spec, SLOW, drains=(DrainSpec(NODE), DrainSpec("node-1")), is_parallel=True)
    assert after["db"].pods[0].deleted == pytest.approx(after["web"].pods[0].deleted, abs=10)


def test_standby_stays_until_its_limit_if_usher_may_not_read_its_volume():
    scene = Scene((database(NODE, SPARE, at_most=60),), (DrainSpec(NODE),), may_read_volumes=False)
    with capture_logs() as logs:
        play = usher.play(0, availability_model.UsherPlay(scene, 0))
    pod = play.cluster.workloads["db"].pods[0]
    assert pod.deleted - BEGIN == pytest.approx(60, abs=6)
    assert any("the permission to get persistentvolumes" in each["event"] for each in logs)


def test_two_standbys_do_not_wait_for_each_other():
    after = drain(database(NODE, SPARE), replace(database(NODE, SPARE), name="cache"))
    assert all(len(each.pods[0].calls) <= 2 for each in after.values())


def test_standby_that_goes_last_leaves_the_turn_to_a_replica_that_can_move():
    after = drain(database(NODE, NODE, SPARE, untied_places=(1,)), JOB)
    tied, movable, *_ = after["db"].pods
    assert len(movable.calls) <= 2
    assert tied.deleted >= after["job"].pods[0].deleted


def test_replicas_that_are_tied_to_one_node_go_together():
    first, second, *_ = drain(database(NODE, NODE, SPARE, at_most=60))["db"].pods
    assert first.deleted == pytest.approx(second.deleted, abs=6)


@pytest.mark.slow
@pytest.mark.parametrize(("on_other_node", "period"), [(1, 5), (2, 5), (1, 600)])
def test_tied_replicas_of_one_node_do_not_share_the_places_with_another_node(on_other_node, period):
    nodes = (NODE, *("node-1",) * on_other_node, NODE)
    spec = database(*nodes, *(SPARE,) * (8 - len(nodes)), startup=40, at_most=48 * period)
    drains = (DrainSpec(NODE), DrainSpec("node-1"))
    pods = drain(spec, drains=drains, is_parallel=True, period=period)["db"].pods[: len(nodes)]
    assert pods[0].deleted == pytest.approx(pods[-1].deleted, abs=6)
    assert max(pod.deleted for pod in pods) < pods[0].calls[0].began + spec.at_most / 2


def test_pod_that_has_its_turn_is_not_shown_as_held_by_no_policy(monkeypatch):
    written, write = [], ClusterApi.write_hold

    def note(api, document):
        written.append((document["status"]["phase"], document["status"]["reason"]))
        return write(api, document)

    monkeypatch.setattr(ClusterApi, "write_hold", note)
    drain(WorkloadSpec("web", "Deployment", (NODE,) * 2, at_most=60))
    assert ("Waiting", "keepAvailable lets the pod go at the next attempt") in written
    assert ("Waiting", "no policy holds the pod") not in written


def single(name, **options):
    return WorkloadSpec(name, "Deployment", (NODE,), at_most=60, **options)


def test_pod_that_surge_leaves_to_its_eviction_does_not_go_last():
    after = drain(single("web", ban=Ban.USHERS_EVICTION), JOB)
    assert after["web"].pods[0].is_evicted
    assert after["web"].pods[0].deleted < after["job"].pods[0].deleted - 100


@pytest.mark.slow
def test_replacement_is_removed_at_the_timeout_if_the_eviction_never_comes():
    after = drain(single("web", ban=Ban.EVICTION), replace(JOB, busy_seconds=700), period=20)
    old, replacement = after["web"].pods
    assert old.ready.is_open
    assert replacement.deleted - replacement.ready[0].start == pytest.approx(600, abs=20)


@pytest.mark.slow
@pytest.mark.parametrize("period", [5, 300])
def test_every_pod_of_an_uncordoned_node_gets_its_replacement_one_at_a_time(period):
    singles = [single(f"web{number}", startup=40) for number in range(3)]
    after = drain(*singles, balancer=BalancerSpec(excess=3), period=period)
    surges = sorted((each.pods[1].created, each.pods[0].deleted) for each in after.values())
    assert all(end < start for (_, end), (start, _) in pairwise(surges))


@pytest.mark.slow
def test_pods_of_a_tainted_node_are_replaced_together():
    after = drain(single("web", startup=40), single("api", startup=40), taints=True)
    assert after["web"].pods[0].deleted == pytest.approx(after["api"].pods[0].deleted, abs=10)


@pytest.mark.slow
@pytest.mark.parametrize("at_most", [240, 900], ids=["before its timeout", "after its timeout"])
def test_surge_that_a_policy_has_asked_for_shows_and_keeps_the_policys_limit(at_most):
    pod = drain(replace(SLOW, at_most=at_most, startup=7200))["web"].pods[0]
    assert pod.deleted - pod.calls[0].began == pytest.approx(at_most, abs=20)
    shown = {limit_in(call.denial) for call in pod.calls if "to become ready" in call.denial}
    assert list(shown) == [pytest.approx(pod.deleted, abs=20)]
