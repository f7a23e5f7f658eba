"""Which pods a drain evicts before their node's turn."""

from datetime import timedelta

import pytest
from msgspec.structs import replace

from cli.drain.out_of_order import (
    SWITCHOVER_TIME,
    Protection,
    can_move_standby,
    movable_standbys,
    pods_in_namespace,
    unready_pods_that_block,
)
from cli.drain.planning import DrainHistory, DrainState
from cli.drain.spec import DrainSpec
from rules.model.api import Condition
from rules.model.decode import decode_model
from rules.model.policies import LabelSelector
from rules.text.times import format_time
from tests.builders.drain_states import drain_state
from tests.builders.drained_pods import NOW, budget, owner, pod

NODES = ("node-1", "node-2", "node-3")
SECOND = timedelta(seconds=1)


def placed(name, node, *, is_ready=True, since=NOW, **metadata):
    made = pod(name, **metadata)
    ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": format_time(since)}
    status = replace(made.status, conditions=(decode_model(Condition, ready),))
    return replace(made, spec=replace(made.spec, node_name=node), status=status)


def primary_pdb():
    pdb, selector = budget(), LabelSelector(match_labels={"role": "primary"})
    return replace(pdb, spec=replace(pdb.spec, selector=selector))


def waiting_for(*started, later):
    return DrainState((), started, (), 0, tuple(later))


PRIMARY = placed("db-0", "node-1", labels={"app": "web", "role": "primary"})
FIRST, LAST = placed("db-1", "node-2"), placed("db-2", "node-3")
UNREADY = placed("db-2", "node-3", is_ready=False)
BY_PDB = Protection([primary_pdb()], held=())


@pytest.mark.parametrize("protection", [BY_PDB, Protection([], held={PRIMARY.metadata.uid})])
def test_only_one_standby_of_a_blocked_primary_is_evicted_early(protection):
    other = placed("cache", "node-2", ownerReferences=[owner("StatefulSet")])
    state = waiting_for(PRIMARY, later=[other, FIRST, LAST])
    assert movable_standbys(state, protection) == [FIRST]


def test_standby_held_by_a_policy_is_evicted_early_only_if_no_other_standby_is_free():
    protection = BY_PDB._replace(held={PRIMARY.metadata.uid, FIRST.metadata.uid})
    assert movable_standbys(waiting_for(PRIMARY, later=[FIRST]), protection) == [FIRST]
    assert movable_standbys(waiting_for(PRIMARY, later=[FIRST, LAST]), protection) == [LAST]


def test_unready_standby_is_chosen_first_for_early_eviction():
    assert movable_standbys(waiting_for(PRIMARY, later=[FIRST, UNREADY]), BY_PDB) == [UNREADY]


@pytest.mark.parametrize(
    ("started", "protection"),
    [
        pytest.param([PRIMARY], Protection([], held=()), id="nothing blocks"),
        pytest.param([PRIMARY], Protection([budget()], held=()), id="the PDB blocks all pods"),
        pytest.param(
            [PRIMARY],
            Protection([], held={PRIMARY.metadata.uid, LAST.metadata.uid}),
            id="both are held",
        ),
        pytest.param(
            [PRIMARY, FIRST],
            BY_PDB._replace(held={FIRST.metadata.uid, LAST.metadata.uid}),
            id="another standby's clock runs",
        ),
        pytest.param([PRIMARY, FIRST], BY_PDB, id="another standby is moving"),
    ],
)
def test_standby_is_not_moved_early_if_that_would_not_unblock_the_drain(started, protection):
    assert movable_standbys(waiting_for(*started, later=[LAST]), protection) == []


@pytest.mark.parametrize("owners", [[], [owner("Job", "batch/v1")]], ids=["bare pods", "Job"])
def test_jobs_and_bare_pods_are_never_evicted_early_as_standbys(owners):
    held, other = (placed(node, node, ownerReferences=owners) for node in NODES[:2])
    protection = Protection([], held={held.metadata.uid})
    assert movable_standbys(waiting_for(held, later=[other]), protection) == []


def test_workload_with_the_same_name_in_another_namespace_is_not_moved():
    state = waiting_for(PRIMARY, later=[placed("db-1", "node-2", namespace="other")])
    assert movable_standbys(pods_in_namespace(state, "shop"), BY_PDB) == []


@pytest.mark.parametrize(("allowed", "expected"), [(0, [UNREADY]), (1, [])])
def test_unready_pod_is_evicted_early_only_if_its_pdb_blocks_the_drain(allowed, expected):
    unrelated = placed("cache", "node-2", is_ready=False, labels={})
    state = waiting_for(PRIMARY, later=[FIRST, unrelated, UNREADY])
    protection = Protection([budget(allowed=allowed)], held=())
    assert list(unready_pods_that_block(state, protection)) == expected


@pytest.mark.parametrize(
    ("sibling", "waited", "expected"),
    [
        pytest.param([FIRST], timedelta(), True, id="all are on drained nodes"),
        pytest.param([], SWITCHOVER_TIME, False, id="a replacement is missing"),
        pytest.param(
            [placed("db-1", "node-2", deletionTimestamp=format_time(NOW))],
            SWITCHOVER_TIME,
            False,
            id="a standby is terminating",
        ),
        pytest.param([placed("db-1", "", is_ready=False)], SWITCHOVER_TIME, False, id="pending"),
        pytest.param(
            [placed("db-1", "node-2", is_ready=False)], SWITCHOVER_TIME, False, id="unready"
        ),
        pytest.param(
            [placed("db-1", "new", since=NOW + SECOND)], SWITCHOVER_TIME, False, id="just ready"
        ),
        pytest.param(
            [placed("db-1", "new", since=NOW - SWITCHOVER_TIME)], SECOND, False, id="just cordoned"
        ),
        pytest.param([placed("db-1", "new")], SWITCHOVER_TIME, True, id="no switchover"),
    ],
)
def test_standby_is_moved_early_only_while_no_replica_is_missing(sibling, waited, expected):
    history = DrainHistory(NOW, seen={each.metadata.uid: each for each in (PRIMARY, FIRST, LAST)})
    pods = [PRIMARY, *sibling, LAST]
    assert can_move_standby(LAST, pods, NODES, history, NOW + waited) is expected


def test_evicting_a_pod_early_does_not_start_the_drain_of_its_node():
    neighbor = placed("cache", "node-2")
    history = DrainHistory(NOW, out_of_order={FIRST.metadata.uid})
    state = drain_state(PRIMARY, FIRST, neighbor, order=DrainSpec(NODES), memory=history)
    assert (state.due, state.later) == ((PRIMARY, FIRST), (neighbor,))
