"""The smallest scenes in which surge is undone during a rollout.

The model's judges check that no scale-down costs a working pod, and that no other replica is kept.
"""

from collections import Counter

import pytest

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.availability_rollouts import ReplicaSets, Strategy
from tests.gate.model.availability_scenes import NODE, drain, stopped_after
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    NEVER,
    SPARE,
    Action,
    Change,
    Moment,
    WorkloadSpec,
)
from tests.gate.model.availability_undo_schedules import CLOSED_PDB


def web(replicas, *changes, **options):
    """One of its pods is drained, and the replacement takes longer than the drain."""
    options = {"at_most": LONG_LIMIT, "startup": 100, "lists_surge": replicas > 1} | options
    nodes = (NODE, *(SPARE,) * (replicas - 1))
    return WorkloadSpec("web", "Deployment", nodes, changes=changes, **options)


def broken_rollouts(count):
    return [Change(Moment.SURGE, 5 + 5 * n, Action.RESTART, seconds=NEVER) for n in range(count)]


def fewest_ready_pods(workload):
    ends = (span.end for pod in workload.pods for span in pod.ready if span.end < NEVER)
    return min(len(workload.ready_pods(time)) for time in (BEGIN, *ends))


@pytest.mark.parametrize(
    ("replicas", "strategy", "scaled_to", "sizes"),
    [
        (10, Strategy(3, 2), 10, [8, 5]),
        (10, Strategy(3, 2), 15, [11, 7]),
        (4, Strategy(), 3, [2, 2]),
        (4, Strategy(), 0, [0, 0]),
    ],
    ids=["stuck", "example of Kubernetes' manual", "ready pod is deleted", "to zero"],
)
def test_model_splits_a_change_of_replicas_in_proportion(replicas, strategy, scaled_to, sizes):
    sets, available = ReplicaSets(strategy, replicas), Counter({0: replicas})
    sets.resize(0, replicas)
    sets.sync(replicas, 1, available)
    sets.sync(scaled_to, 1, available & sets.sizes)
    assert [sets.sizes[0], sets.sizes[1]] == sizes


@pytest.mark.parametrize("pdb", [None, CLOSED_PDB], ids=["no PDB", "closed PDB"])
@pytest.mark.parametrize(("replicas", "rollouts"), [(3, 1), (2, 2), (1, 2)])
def test_stopped_drain_costs_no_ready_pod_in_a_broken_rollout(replicas, rollouts, pdb):
    spec = web(replicas, *broken_rollouts(rollouts), passing_pdb=pdb)
    assert fewest_ready_pods(drain(spec, drains=stopped_after(40))["web"]) == replicas


def test_only_pod_stays_although_a_quota_hides_a_replica_set():
    quota = Change(Moment.SURGE, 6, Action.QUOTA, 0, NEVER)
    spec = web(1, *broken_rollouts(2), quota)
    assert not drain(spec, drains=stopped_after(40))["web"].outages


def test_working_replica_set_replaces_the_pod_that_goes_at_the_limit():
    after = drain(web(1, *broken_rollouts(2), at_most=40, startup=60), cleanup_seconds=70)["web"]
    assert after.pods[0].is_evicted
    assert not after.outages.is_open


def test_kept_replica_is_removed_once_the_rollout_is_repaired():
    repair = Change(Moment.SURGE, 90, Action.RESTART)
    spec = web(3, *broken_rollouts(1), repair, startup=50)
    after = drain(spec, drains=stopped_after(40), cleanup_seconds=300)["web"]
    assert fewest_ready_pods(after) == after.replicas == 3
    assert after.scale_downs[0].time > BEGIN + 90


def test_replacement_without_a_node_does_not_hold_up_a_rollout():
    """The strategy lets the rollout delete the old pod first, unless there are two replicas."""
    rollout = Change(Moment.SURGE, 10, Action.RESTART)
    spec = web(1, rollout, rolling_update=Strategy(1, 1))
    old = drain(spec, drains=stopped_after(200), spare_room=0)["web"].pods[0]
    assert not old.is_evicted
    assert old.deleted < BEGIN + 60
