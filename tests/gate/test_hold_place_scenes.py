"""The smallest scenes in which a replacement is denied or late under ``keepAvailable``.

The model's judges check that no pod goes without a free place, and that the last ready pod stays.
"""

import asyncio
from dataclasses import replace
from unittest.mock import Mock

import pytest
from structlog.testing import capture_logs

from cluster.failures import NotFound, ServerFailure
from tests.fakes.hold_cluster import BEGIN
from tests.gate.model import availability_model, usher
from tests.gate.model.availability_api import ClusterApi
from tests.gate.model.availability_scenes import JOB, NODE, drain
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    SPARE,
    Action,
    Change,
    DrainSpec,
    Moment,
    Scene,
    WorkloadSpec,
)

DENIED_SECONDS = 200
CANARY = (
    Change(Moment.ANY_TIME, -40, Action.RESTART),
    Change(Moment.ANY_TIME, -39.975, Action.PAUSE, seconds=1000),
)
"""A rollout that is paused after it has created its first pods."""


def web(kind, replicas, *changes, **options):
    options = {"at_most": LONG_LIMIT, "startup": 8} | options
    return WorkloadSpec("web", kind, (NODE,) * replicas, changes=changes, **options)


def quota(pods, moment=Moment.ANY_TIME, after=-10):
    return Change(moment, after, Action.QUOTA, pods, DENIED_SECONDS - min(after, 0))


def scale(moment, replicas, after=1):
    return Change(moment, after, Action.SCALE, replicas)


def fewest_ready_pods(workload):
    ends = (span.end for pod in workload.pods for span in pod.ready if pod.is_evicted)
    return min(len(workload.ready_pods(time)) for time in ends)


def evictions(workload):
    return sorted(pod.deleted - BEGIN for pod in workload.pods if pod.is_evicted)


@pytest.mark.slow
@pytest.mark.parametrize("may_read_scale", [True, False])
@pytest.mark.parametrize(("kind", "fewest"), [("Deployment", 6), ("Rollout", 7)])
def test_denied_replacement_keeps_its_place_in_a_paused_rollout(kind, fewest, may_read_scale):
    after = drain(web(kind, 8, *CANARY, quota(0)), may_read_scale=may_read_scale)["web"]
    assert fewest_ready_pods(after) >= fewest


@pytest.mark.slow
@pytest.mark.parametrize("may_read_scale", [True, False])
def test_pod_that_lists_surge_keeps_its_place_after_a_handover(may_read_scale):
    spec = web("Deployment", 2, quota(2), grace=25, lists_surge=True)
    assert fewest_ready_pods(drain(spec, may_read_scale=may_read_scale)["web"]) == 1


@pytest.mark.parametrize("may_read_scale", [True, False])
def test_pod_that_surge_has_replaced_keeps_no_place(may_read_scale):
    spec = web("Deployment", 3, scale(Moment.BETWEEN_DRAINS, 3), lists_surge=True)
    after = drain(spec, may_read_scale=may_read_scale)["web"]
    assert not evictions(after)
    assert max(pod.deleted for pod in after.pods[:3]) - BEGIN < 90


@pytest.mark.slow
@pytest.mark.parametrize("replicas", [2, 3, 5])
@pytest.mark.parametrize("kind", ["Deployment", "Rollout"])
def test_end_of_a_rollout_frees_its_places_if_the_owner_cannot_be_asked(
    monkeypatch, kind, replicas
):
    """The rollout deletes the pods that have a turn. The second drain must not wait for them."""
    monkeypatch.setattr(ClusterApi, "read_scale", Mock(side_effect=NotFound("no such owner")))
    spec = web(kind, replicas, Change(Moment.ANY_TIME, 0, Action.RESTART), recreation=0.5)
    drains = DrainSpec(NODE, boot_seconds=60), DrainSpec(SPARE)
    after = drain(spec, drains=drains, period=65, may_read_scale=False)["web"]
    assert not after.outages
    assert len(evictions(after)) >= replicas


@pytest.mark.slow
def test_extra_pods_of_a_rollout_take_no_place_while_surge_keeps_a_replica():
    restart = Change(Moment.SURGE, 10, Action.RESTART, seconds=DENIED_SECONDS)
    spec = web("Deployment", 3, restart, startup=40, lists_surge=True)
    assert drain(spec)["web"].turns[-1] > BEGIN + 30


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["Deployment", "Rollout", "StatefulSet"])
def test_place_stays_taken_if_the_replacement_is_deleted_and_the_next_is_denied(kind):
    changes = quota(0, Moment.GRACE, after=2), Change(Moment.GRACE, 3, Action.DELETE_POD)
    spec = web(kind, 4, *changes, is_ordered=False)
    assert evictions(drain(spec)["web"])[1] > DENIED_SECONDS


@pytest.mark.parametrize("rollout", [(), CANARY], ids=["one ReplicaSet", "two ReplicaSets"])
def test_scale_down_of_an_argo_rollout_frees_the_place_of_the_pod_that_it_deletes(rollout):
    after = drain(web("Rollout", 3, *rollout, scale(Moment.TURN, 2, after=0)))["web"]
    assert evictions(after)[-1] < 60


@pytest.mark.parametrize("length", [3, 55, 57], ids=["whole hash", "cut hash", "no hash"])
def test_argo_rollout_still_wants_the_pod_of_a_replica_set_that_has_none_left(length):
    """Both of its ReplicaSets have one pod, and each is on a node that is drained.

    The length of its name decides how much of the hash is in the names of its pods.
    """
    drains = DrainSpec(NODE, boot_seconds=20), DrainSpec(SPARE)
    spec = replace(web("Rollout", 1, *CANARY, quota(0)), name="w" * length)
    after = drain(spec, drains=drains)[spec.name]
    assert not after.outages
    assert len(evictions(after)) > 1


@pytest.mark.slow
@pytest.mark.parametrize("lists_surge", [False, True])
@pytest.mark.parametrize("limit", [0, 1], ids=["no pod", "full quota"])
def test_last_ready_pod_stays_if_its_deployment_is_scaled_up_during_its_surge(limit, lists_surge):
    spec = web("Deployment", 1, quota(limit), scale(Moment.SURGE, 3), lists_surge=lists_surge)
    assert not drain(spec)["web"].outages


def test_pod_still_gets_its_surge_if_the_scale_up_is_taken_back():
    changes = scale(Moment.SURGE, 3), scale(Moment.SURGE, 1, after=20)
    assert not drain(web("Deployment", 1, *changes, startup=40))["web"].outages


@pytest.mark.slow
@pytest.mark.parametrize("has_surge", [False, True])
@pytest.mark.parametrize("kind", ["Deployment", "Rollout", "StatefulSet"])
def test_only_pod_stays_while_the_pods_of_a_scale_up_are_denied(kind, has_surge):
    spec = web(kind, 1, quota(0), scale(Moment.ANY_TIME, 3, after=-5))
    assert not drain(spec, has_surge=has_surge)["web"].outages


def test_only_pod_stays_while_its_owner_cannot_be_read_for_a_time(monkeypatch):
    read = ClusterApi.read_scale

    def read_or_fail(api, *arguments):
        if api.seconds < BEGIN + 50:
            raise ServerFailure("etcd is unavailable")
        return read(api, *arguments)

    monkeypatch.setattr(ClusterApi, "read_scale", read_or_fail)
    spec = web("StatefulSet", 1, scale(Moment.BETWEEN_DRAINS, 1))
    (evicted,) = evictions(drain(spec)["web"])
    assert 50 < evicted < 130


def test_place_stays_taken_while_an_admitted_eviction_is_slow(monkeypatch):
    """Another webhook takes the longest timeout, which is three times the lifetime of a turn."""
    answer = usher.Usher.answer

    async def answer_and_wait(*arguments):
        denial = await answer(*arguments)
        await asyncio.sleep(0 if denial else 30)
        return denial

    monkeypatch.setattr(usher.Usher, "answer", answer_and_wait)
    after = drain(web("Deployment", 2, scale(Moment.BETWEEN_DRAINS, 2), startup=60))["web"]
    assert (len(evictions(after)), fewest_ready_pods(after)) == (2, 1)


@pytest.mark.slow
def test_missing_permission_is_named_in_one_warning():
    scene = Scene((web("Deployment", 4, recreation=8),), (DrainSpec(NODE),), may_read_scale=False)
    with capture_logs() as logs:
        usher.play(0, availability_model.UsherPlay(scene, 0))
    warnings = [each for each in logs if each["log_level"] == "warning"]
    (warning,) = (each["event"] for each in warnings if "permission" in each["event"])
    assert "the permission to get deployments/scale is missing" in warning


def test_only_pod_stays_until_its_limit_without_the_permission_to_ask_its_owner():
    scene = Scene((web("StatefulSet", 1, at_most=60),), (DrainSpec(NODE),), may_read_scale=False)
    play = usher.play(0, availability_model.UsherPlay(scene, 0))
    assert evictions(play.cluster.workloads["web"]) == [pytest.approx(60, abs=6)]


@pytest.mark.parametrize("strategy", ["RollingUpdate", "Recreate"])
@pytest.mark.parametrize("limit", [0, 3], ids=["denied", "starting"])
def test_pod_that_goes_last_stays_if_its_owner_wants_several_by_then(limit, strategy):
    """Surge hands over at once for ``Recreate``, and after a minute for a quota."""
    changes = quota(limit), scale(Moment.ANY_TIME, 3, after=140)
    spec = web("Deployment", 1, *changes, strategy=strategy, startup=40)
    assert not drain(spec, JOB)["web"].outages


@pytest.mark.parametrize("replicas", [2, 3])
def test_surge_that_a_quota_denies_leaves_the_pdb_open(replicas):
    spec = web("Deployment", replicas, quota(replicas), grace=2, budget=1, lists_surge=True)
    after = drain(spec)["web"]
    assert evictions(after)[0] < 90
    assert all(pod.refused - BEGIN > 60 for pod in after.pods)
