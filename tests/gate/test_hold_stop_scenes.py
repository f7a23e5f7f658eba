"""The smallest scenes in which ``usher drain`` or ``usher evict`` stops under ``keepAvailable``."""

from collections import Counter

import pytest

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model import stop_model
from tests.gate.model.availability_api import SurgeLink
from tests.gate.model.availability_schedules import NEVER, Action, Change, Moment, WorkloadSpec
from tests.gate.model.stop_schedules import (
    AT_MOST,
    CLOSED_PDB,
    GIVEN_UP,
    NODE,
    Program,
    Stop,
    Undo,
    only_pod,
    scene_of,
)

pytestmark = pytest.mark.slow

WEB = only_pod(startup=35)
PAST_LIMIT = AT_MOST + 10


def stopped(stop, workload=WEB, seed=0, **options):
    """Play a scene that must have no violation, and return its workload."""
    result = stop_model.run(seed, scene_of(workload, **options), stop)
    assert not result.violations, result.report()
    return result.stopped.cluster.workloads[workload.name]


@pytest.mark.parametrize(
    ("pause", "next_program"), [(5, Program.DRAIN), *((PAST_LIMIT, each) for each in Program)]
)
def test_next_run_uses_the_replacement_of_the_stopped_one(pause, next_program):
    web = stopped(Stop(10, pause, next_program=next_program))
    assert (len(web.pods), web.outages) == (2, [])
    assert not web.pods[0].is_evicted, "the scale-down removes it, as in one run"


@pytest.mark.parametrize("program", [Program.DRAIN, Program.EVICT])
def test_replacement_without_a_node_is_kept(program):
    web = stopped(Stop(10, PAST_LIMIT, program), spare_room=0, new_node_after=40)
    assert (len(web.pods), web.outages) == (2, [])


def test_replacement_is_kept_after_a_missed_deadline():
    web = stopped(Stop(10, PAST_LIMIT, is_deadline=True))
    assert (len(web.pods), web.outages) == (2, [])


@pytest.mark.parametrize("seconds", [0.1, 1, 1.5])
def test_stop_before_the_surge_leaves_the_next_run_the_whole_limit(seconds):
    assert not stopped(Stop(seconds, PAST_LIMIT)).outages


def test_limit_does_not_pass_after_another_policy_has_let_go():
    web = only_pod(startup=35, busy_seconds=50)
    assert not stopped(Stop(10, 50 + PAST_LIMIT), web).outages


def test_new_leaders_keep_the_replacement():
    web = stopped(Stop(10, 900), restarts=True)
    assert (len(web.pods), web.outages) == (2, [])


@pytest.mark.parametrize("undo", Undo)
def test_undoing_the_drain_removes_the_replacement_at_once(undo):
    stop = Stop(10, PAST_LIMIT, next_program=None, undo=undo)
    old, new = stopped(stop).pods
    assert old.deleted == NEVER
    assert 0 < new.deleted - (BEGIN + stop.after + stop.pause) < 10


@pytest.mark.parametrize("seconds", [0, 1, 2.5])
def test_run_just_after_the_undo_does_not_take_the_replacement_for_a_replica(seconds):
    """The pod would be left to its PDB, which never lets it go."""
    stop = Stop(10, 60, undo=Undo.WITHDRAW, undo_before=seconds)
    assert not stopped(stop, only_pod(startup=35, passing_pdb=CLOSED_PDB)).outages


def test_replacement_ends_by_itself_if_nobody_returns():
    old, new = stopped(Stop(10, GIVEN_UP, Program.EVICT, next_program=None)).pods
    assert old.deleted == NEVER > new.deleted


def test_scale_up_during_the_stop_ends_the_surge():
    web = only_pod(startup=35, changes=(Change(Moment.ANY_TIME, 30, Action.SCALE, 3),))
    assert not stopped(Stop(10, PAST_LIMIT), web).outages


@pytest.mark.parametrize(
    "options",
    [
        {"startup": NEVER},
        {"startup": NEVER, "budget": 1},
        {"startup": 150, "passing_pdb": CLOSED_PDB},
    ],
    ids=["no PDB", "a PDB that the surge closes", "a closed PDB"],
)
def test_loop_of_short_runs_ends_although_the_replacement_misses_the_limit(options):
    assert stopped(Stop(15, 10, is_loop=True), only_pod(**options)).pods[0].deleted < NEVER


@pytest.mark.parametrize("next_program", [Program.DRAIN, Program.KUBECTL])
def test_replicas_still_go_one_at_a_time_after_a_stop_with_room(next_program):
    store = WorkloadSpec("store", "StatefulSet", (NODE,) * 3, at_most=AT_MOST, startup=38)
    store = stopped(Stop(10, 85, next_program=next_program), store)
    assert all(len(store.ready_pods(pod.deleted)) == 2 for pod in store.pods[:3])


@pytest.mark.parametrize("options", [{}, {"spare_room": 0}], ids=["ready", "without a node"])
def test_kept_replacement_costs_one_read_in_five_minutes(options, monkeypatch):
    """The controller also polls the node, as for any hold. The judge counts the writes."""
    start, minutes, reads = BEGIN + 200, 10, Counter()
    get = SurgeLink.get

    async def counted_get(link, resource, key, **more):
        if start < link._world.seconds < start + 60 * minutes:
            reads[resource.name] += 1
        return await get(link, resource, key, **more)

    monkeypatch.setattr(SurgeLink, "get", counted_get)
    stopped(Stop(10, 900), **options)
    del reads["nodes"]
    assert set(reads) <= {"configmaps", "deployments"}
    assert all(count <= minutes / 5 for count in reads.values())
