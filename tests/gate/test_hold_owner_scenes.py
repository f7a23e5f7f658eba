"""The smallest scenes in which an owner changes its workload under ``keepAvailable``.

The model's judges check that no pod goes early, and that a whole workload gives a turn.
"""

import re
from itertools import pairwise
from unittest.mock import AsyncMock, Mock

import pytest

from cluster.failures import Forbidden, NotFound, ServerFailure
from controller.workloads.causes import ReplacementCauses
from tests.fakes.hold_cluster import BEGIN
from tests.fakes.lagging_watch import CONTROLLER, Lag
from tests.fakes.stateful_set_cluster import HOLDS
from tests.gate.model import availability_model, usher
from tests.gate.model.availability_api import ClusterApi
from tests.gate.model.availability_scenes import NODE, drain
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    NEVER,
    SPARE,
    Action,
    Change,
    DrainSpec,
    Fault,
    Moment,
    Scene,
    WorkloadSpec,
)

ADVICE = "a scale-down may be the cause"
LAST_POD_FIRST = {"drains": (DrainSpec(NODE, "one pod at a time"),), "order": 0}
"""The first pod to go is the one that a StatefulSet's scale-down removes."""
TWO_DRAINS = (DrainSpec(NODE, boot_seconds=60), DrainSpec("node-1"))
FAILURES = [
    ServerFailure("etcd is unavailable"),
    Forbidden("forbidden", permission="get scale"),
    NotFound("there is no such owner"),
]


def web(kind, *changes, nodes=(NODE,) * 4, **options):
    options = {"at_most": LONG_LIMIT, "startup": 8} | options
    return WorkloadSpec("web", kind, nodes, changes=changes, **options)


def scale(moment, replicas, after=1):
    return Change(moment, after, Action.SCALE, replicas)


def evictions(workload):
    """Return when each pod was evicted, in seconds after the first drain began."""
    return sorted(pod.deleted - BEGIN for pod in workload.pods if pod.is_evicted)


def denials(workload):
    return [call.denial for pod in workload.pods for call in pod.calls if call.denial]


def fail_reads_of_the_size(monkeypatch, failure, until=float("inf")):
    read = ClusterApi.read_scale

    def read_or_fail(api, *arguments):
        if api.seconds < BEGIN + until:
            raise failure
        return read(api, *arguments)

    monkeypatch.setattr(ClusterApi, "read_scale", read_or_fail)


@pytest.mark.slow
@pytest.mark.parametrize("has_surge", [False, True])
@pytest.mark.parametrize("kind", ["Deployment", "ReplicaSet"])
def test_scale_down_that_deletes_the_pod_with_a_turn_frees_its_place(kind, has_surge):
    after = drain(web(kind, scale(Moment.TURN, 3, after=0)), has_surge=has_surge)["web"]
    assert len(evictions(after)) == 3
    assert evictions(after)[-1] < 60
    assert not any(ADVICE in each for each in denials(after))


def test_deployment_that_is_scaled_to_one_replica_gets_a_surge():
    nodes = (NODE,) * 2
    spec = web("Deployment", scale(Moment.GRACE, 1, after=0), nodes=nodes, recreation=1)
    after = drain(spec)["web"]
    assert after.surged_to == {2}
    assert not after.outages


@pytest.mark.slow
@pytest.mark.parametrize(("grace", "longest_wait"), [(15, 30), (600, 60)])
def test_stateful_set_that_is_scaled_down_in_a_grace_period_spares_the_next_pod(
    grace, longest_wait
):
    after = drain(web("StatefulSet", scale(Moment.GRACE, 3), grace=grace), **LAST_POD_FIRST)["web"]
    first, second, *_ = evictions(after)
    assert after.pods[3].deleted - BEGIN == first
    assert second - first < longest_wait


def test_scale_down_between_two_drains_does_not_stall_the_second():
    nodes = ("node-1", "node-1", "node-1", NODE)
    spec = web("StatefulSet", scale(Moment.BETWEEN_DRAINS, 3, after=0), nodes=nodes, recreation=1)
    after = drain(spec, drains=(DrainSpec(NODE), DrainSpec("node-1")))["web"]
    assert evictions(after)[1] < 15


def test_new_leader_learns_of_a_scale_down_that_no_leader_saw():
    spec = web("StatefulSet", scale(Moment.NEW_LEADER, 3), grace=5)
    after = drain(spec, leaderless_seconds=20, **LAST_POD_FIRST)["web"]
    assert evictions(after)[1] < 40


@pytest.mark.slow
def test_stateful_set_that_is_scaled_to_zero_and_back_loses_no_further_pod_meanwhile():
    changes = scale(Moment.GRACE, 0), scale(Moment.GRACE, 4, after=52)
    after = drain(web("StatefulSet", *changes, grace=55), **LAST_POD_FIRST)["web"]
    assert evictions(after)[1] > 55


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["Deployment", "ReplicaSet", "StatefulSet"])
def test_replacement_that_a_quota_denies_keeps_its_place_after_a_scale_down(kind):
    """Both pods that have had a turn are missing, and the owner still wants one of them."""
    change = scale(Moment.GRACE, 4, after=10)
    spec = web(kind, change, nodes=(NODE,) * 4 + (SPARE,), quota_seconds=200, is_ordered=False)
    after = drain(spec)["web"]
    assert evictions(after)[1] < 10
    assert evictions(after)[2] > 200
    assert not any(ADVICE in each for each in denials(after))


@pytest.mark.slow
@pytest.mark.parametrize("leaderless_seconds", [0, 1])
@pytest.mark.parametrize(
    ("change", "options"),
    [
        (scale(Moment.GRACE, 2, after=10), {"grace": 30, "is_ordered": False}),
        (scale(Moment.ANY_TIME, 2, after=0), {"grace": 90, "quick_pods": 2}),
    ],
    ids=["after the eviction", "before the turn"],
)
def test_terminating_pod_of_a_scale_down_does_not_count_as_a_replacement(
    change, options, leaderless_seconds
):
    """It outlasts the evicted pod, whose replacement a quota denies."""
    spec = web("StatefulSet", change, nodes=(NODE, NODE, SPARE), quota_seconds=200, **options)
    after = drain(spec, order=1, leaderless_seconds=leaderless_seconds)["web"]
    assert not after.outages
    assert 200 < evictions(after)[1] < 260


def test_ready_surplus_pod_does_not_count_as_a_replacement():
    """An ordered StatefulSet keeps that pod while a lower ordinal is missing."""
    changes = scale(Moment.GRACE, 2), scale(Moment.GRACE, 3, after=30)
    nodes = (NODE, "node-1", "node-1")
    spec = web("StatefulSet", *changes, nodes=nodes, grace=5, quota_seconds=200)
    after = drain(spec, drains=TWO_DRAINS)["web"]
    assert 200 < evictions(after)[1] < 260


def test_broken_pod_does_not_keep_the_record_of_a_pod_that_was_scaled_away(monkeypatch):
    """So one answer is enough for the next drain too."""
    answer = {"spec": {"replicas": 7}, "status": {"replicas": 7}}
    read = Mock(return_value=answer)
    monkeypatch.setattr(ClusterApi, "read_scale", read)
    nodes, faults = (SPARE, *("node-1",) * 6, NODE), (Fault(0, -5, is_lasting=True),)
    change = scale(Moment.GRACE, 7)
    spec = web("StatefulSet", change, nodes=nodes, grace=5, faults=faults, is_ordered=False)
    after = drain(spec, drains=TWO_DRAINS)["web"]
    assert (len(evictions(after)), read.call_count) == (7, 1)


def test_pod_that_a_rollout_deletes_does_not_stall_the_drain_while_a_quota_denies_the_new_one():
    """At ``atMost``, all pods would go together."""
    restart = Change(Moment.ANY_TIME, 1, Action.RESTART)
    spec = web("Deployment", restart, quota_seconds=200)
    after = drain(spec, lag=Lag(CONTROLLER, HOLDS, BEGIN - 5, BEGIN + 2))["web"]
    assert evictions(after)[0] < 30


@pytest.mark.slow
def test_scale_up_that_a_quota_denies_does_not_stall_the_drain(monkeypatch):
    answer = {"spec": {"replicas": 20}, "status": {"replicas": 3}}
    monkeypatch.setattr(ClusterApi, "read_scale", lambda *_: answer)
    after = drain(web("Deployment", recreation=8))["web"]
    assert max(later - earlier for earlier, later in pairwise(evictions(after))) < 30


@pytest.mark.slow
def test_owner_of_the_same_name_that_has_no_pods_frees_no_place(monkeypatch):
    """An operator's own kind of StatefulSet has taken over, and the old one stays at zero."""
    monkeypatch.setattr(ClusterApi, "read_scale", lambda *_: {"spec": {}, "status": {}})
    after = drain(web("StatefulSet", recreation=8, grace=50))["web"]
    assert min(later - earlier for earlier, later in pairwise(evictions(after))) > 66


@pytest.mark.slow
@pytest.mark.parametrize("failure", FAILURES, ids=lambda each: type(each).__name__)
def test_failed_read_frees_no_place(monkeypatch, failure):
    fail_reads_of_the_size(monkeypatch, failure, until=55)
    spec = web("StatefulSet", scale(Moment.GRACE, 3), grace=10)
    scene = Scene((spec,), **LAST_POD_FIRST)
    after = availability_model.run(0, scene).cluster.workloads["web"]
    assert 55 < evictions(after)[1] < 110
    assert any(ADVICE in each for each in denials(after))


@pytest.mark.slow
def test_scale_down_that_needs_no_answer_is_no_slower_if_the_owner_is_not_found(monkeypatch):
    """The next turn comes after the five seconds for which the deleted pod still counts."""
    spec = web("Deployment", scale(Moment.GRACE, 7, after=4), nodes=(NODE,) * 8, startup=13)
    end_with_answers = evictions(drain(spec)["web"])[-1]
    monkeypatch.setattr(ClusterApi, "read_scale", Mock(side_effect=NotFound("no such owner")))
    assert evictions(drain(spec, may_read_scale=False)["web"])[-1] <= end_with_answers + 5


@pytest.mark.slow
def test_advice_does_not_displace_the_cause_of_an_unready_pod(monkeypatch):
    monkeypatch.setattr(ReplacementCauses, "of_unready_pod", AsyncMock(return_value="no node"))
    nodes, faults = (NODE,) * 7 + (SPARE,), (Fault(7, 12, is_lasting=True),)
    spec = web("Database", nodes=nodes, at_most=100, recreation=NEVER, faults=faults)
    after = availability_model.run(0, Scene((spec,), (DrainSpec(NODE),))).cluster.workloads["web"]
    advised = [each for each in denials(after) if ADVICE in each]
    assert advised
    assert all("no node" in each for each in advised)


class AdvisedPlay(availability_model.UsherPlay):
    """Its user deletes the EvictionHolds that a denial names."""

    def __init__(self, scene):
        super().__init__(scene, 0)
        self.deleted = []

    async def _ask_gate(self, pod):
        denial = await super()._ask_gate(pod)
        if command := re.search(r"kubectl delete evictionhold -n \S+ ([-\w ]+)", denial):
            for name in self._api.store.stored[HOLDS].keys() & command[1].split():
                self.deleted.append(self._api.find(HOLDS, name)["spec"]["pod"]["name"])
                with self._api.change(HOLDS, name) as store:
                    del store.stored[HOLDS][name]
        return denial


@pytest.mark.parametrize(("kind", "may_read"), [("StatefulSet", False), ("Database", True)])
def test_where_usher_cannot_ask_the_named_command_frees_one_place(kind, may_read):
    spec = web(kind, scale(Moment.GRACE, 3, after=0), recreation=1, grace=2)
    scene = Scene((spec,), may_read_scale=may_read, **LAST_POD_FIRST)
    play = usher.play(0, AdvisedPlay(scene))
    after = play.cluster.workloads["web"]
    assert (play.violations, play.deleted) == ([], ["web-3"])
    assert 30 < evictions(after)[1] < 55
    assert min(len(after.ready_pods(BEGIN + time)) for time in evictions(after)) == 2
