"""What one pass of the ``keepAvailable`` add-on reads, stores and reports."""

import json
from functools import partial
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from cluster.failures import ServerFailure
from controller.add_ons.keep_available import add_on
from controller.eviction.routing import WorkItem
from drain.objects.key import Key
from drain.objects.virtual_clusters import NAMESPACE_LABEL, OWNERS_ANNOTATION
from rules.model.api import PodReference
from rules.model.decode import DecodeError
from rules.model.hold_record import HoldSpec, Phase, Protection
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER
from tests.builders.availability_holds import serving
from tests.builders.holds import OPEN, at, inputs
from tests.controller.add_ons.keep_available.leader import Leader
from tests.wait.parts import DB, WEB, record

JOB = Key("shop", "Job/export")


@pytest.fixture
def create(monkeypatch):
    return partial(Leader, monkeypatch)


def hold_a_job(leader):
    leader.put_pod("j", JOB)
    leader.inputs["j"] = inputs("job")
    leader.call("j")


def events(leader):
    return [each.args[1]["name"] for each in leader.core.wait_checker.events.held.call_args_list]


def enqueued(leader):
    workloads = {each.args[0].key for each in leader.core.enqueue.call_args_list}
    leader.core.enqueue.reset_mock()
    return workloads


def start_surge(leader, monkeypatch):
    leader.core.wait_checker.unfinished_eviction.side_effect = lambda _, uid: uid == "a" or None
    monkeypatch.setattr(add_on, "started_responders", lambda _: [SURGE_RESPONDER])


@pytest.mark.parametrize(
    ("uids", "pdb", "protection"),
    [
        ("ab", None, Protection.TURNS),
        ("ab", {"expected_pods": 2}, Protection.PDB),
        ("ab", {"expected_pods": 2, "minAvailable": 1}, Protection.PDB),
        ("ab", {"expected_pods": 1}, Protection.TURNS),
        ("abx", {"expected_pods": 3}, Protection.TURNS),
        ("an", {"expected_pods": 2, "minAvailable": 1}, Protection.TURNS),
        ("a", {"expected_pods": 2}, Protection.SURGE),
    ],
    ids=["no PDB", "own", "counts pods", "for one pod", "shared", "only pod's rollout", "only pod"],
)
async def test_pod_is_left_only_to_a_pdb_for_several_pods_of_its_own(create, uids, pdb, protection):
    leader = create("a")
    for uid in uids:
        leader.put_pod(uid, DB if uid == "x" else WEB, template="v2" if uid == "n" else "v1")
    if pdb:
        leader.add_pdb(**pdb)
    await leader.start("a")
    assert leader.answer("a").protection == protection


async def test_pod_is_not_left_to_its_pdb_beside_the_extra_pod_of_a_surge(create):
    leader = create("ab")
    leader.add_pdb(2)
    leader.core.wait_checker.sizes_without_surge[WEB] = 1
    await leader.start("a")
    assert leader.answer("a").protection == Protection.TURNS


async def test_pod_is_not_left_to_a_pdb_that_only_the_cache_still_has(create):
    leader = create("ab")
    leader.add_pdb(2)
    leader.pdbs = []
    await leader.start("ab")
    assert leader.turns == "a"


@pytest.mark.parametrize("obstacle", ["", "no permission", "label", "standing down"])
async def test_only_pod_gets_a_surge_unless_something_forbids_it(create, obstacle):
    leader = create("a", has_surge=obstacle != "no permission")
    leader.put_pod("a", labels={SURGE_LABEL: "false"} if obstacle == "label" else {})
    leader.core.is_standing_down.return_value = obstacle == "standing down"
    await leader.start("a")
    assert leader.answer("a").protection == (Protection.NONE if obstacle else Protection.SURGE)


@pytest.mark.parametrize(
    ("wanted", "existing", "protection", "lists_pods"),
    [
        (1, 1, Protection.NONE, False),
        (2, 1, Protection.TURNS, True),
        (2, 2, Protection.TURNS, True),
    ],
)
async def test_owner_is_asked_before_its_only_pod_goes_down(
    create, wanted, existing, protection, lists_pods
):
    leader = create("a", DB)
    await leader.start("a")
    leader.owner_wants(wanted, existing)
    await leader.plan(3)
    assert (leader.answer("a").protection, leader.turns) == (protection, "")
    assert ("pods" in leader.reads) is lists_pods
    leader.holds.refresh_all.assert_awaited_once()


@pytest.mark.parametrize("failure", [ServerFailure("etcd is slow"), DecodeError("bad pod")])
async def test_no_turn_is_stored_if_the_pods_cannot_be_listed(create, failure):
    leader = create("ab")
    leader.list_failure = failure
    with pytest.raises(type(failure)):
        await leader.start("ab")
    assert leader.turns == ""
    assert leader.answer("a").problem.startswith("cannot read its state")


@pytest.mark.parametrize("fact", ["unready", "terminating", "doubtful", "responding", "rollout"])
async def test_pod_gets_no_turn_if_the_other_one_only_seems_available(create, fact):
    leader = create("ab")
    waits = leader.core.wait_checker
    if fact == "doubtful":
        waits.newly_ready.find_doubtful.return_value = frozenset("b")
    elif fact == "responding":
        waits.has_disruption_started.side_effect = lambda _, uid: uid == "b"
    elif fact == "rollout":
        leader.put_pod("b", template="v2")
    else:
        leader.put_pod("b", state=fact, is_seen=False)
    await leader.start("a")
    assert leader.turns == ""
    assert leader.answer("a").problem


async def test_stateful_sets_pod_gets_no_turn_while_the_other_one_terminates_but_is_ready(create):
    leader = create("ab", DB)
    leader.put_pod("b", state="terminating")
    await leader.start("a")
    assert (leader.turns, leader.answer("a").problem) == ("", "pod pod-b is unavailable")


async def test_pod_that_has_just_left_without_a_turn_counts_as_missing_until_it_is_replaced(create):
    leader = create("abcd")
    leader.remove_pod("d")
    await leader.start("a")
    assert leader.answer("a").problem == "one of its pods has not been replaced yet"
    leader.put_pod("e")
    await leader.plan(1)
    assert (leader.turns, leader.answer("a").size) == ("a", 4)


async def evict_first(leader, uids="ab"):
    await leader.start(uids)
    assert leader.turns == "a"
    leader.remove_pod("a")
    await leader.plan(1)


async def test_used_turn_keeps_its_place_until_the_replacement_is_ready(create):
    leader = create("abcd")
    await evict_first(leader)
    await leader.plan(20)
    assert leader.turns == ""
    leader.put_pod("e", state="unready")
    await leader.plan(21)
    assert leader.turns == ""
    assert leader.answer("a").awaits_replacement
    leader.put_pod("e")
    await leader.plan(22)
    assert leader.turns == "b"
    assert not leader.answer("a").awaits_replacement


async def test_ready_pods_before_a_used_turn_are_recorded_for_the_pods_that_wait(create):
    leader = create("abcd")
    await evict_first(leader, "a")
    leader.call("b")
    await leader.plan(2)
    assert leader.answer("b").ready == 4


async def test_ready_pods_before_an_unused_turn_are_not_recorded_for_others(create):
    leader = create("abcd")
    await leader.start("a")
    leader.put_pod("d", state="unready")
    leader.call("b")
    await leader.plan(1)
    assert (leader.turns, leader.answer("b").ready) == ("", 3)


@pytest.mark.parametrize(("scaled_to", "turns"), [(3, "b"), (4, "")])
async def test_scale_down_frees_a_place_only_if_the_owner_confirms_it_again(
    create, scaled_to, turns
):
    leader = create("abcd")
    await evict_first(leader)
    answers = [{"spec": {"replicas": n}, "status": {"replicas": 3}} for n in (3, scaled_to)]
    leader.get = AsyncMock(side_effect=answers)
    await leader.plan(20)
    assert leader.turns == turns


@pytest.mark.parametrize(("seconds", "turns"), [(5, "b"), (20, "a"), (-20, "a")])
async def test_new_leader_honors_a_turn_until_it_has_lapsed(create, seconds, turns):
    leader = create("abc")
    await leader.start("b")
    leader.add_on.stop()
    leader.call("a")
    await leader.add_on.run()
    await leader.plan(seconds)
    assert leader.turns == turns
    leader.holds.informer.catch_up.assert_awaited()


@pytest.mark.parametrize("end", ["leadership", "drain"])
async def test_nothing_is_remembered_after_the_end(create, end):
    leader = create("ab")
    leader.put_pod("x", DB)
    leader.add_pdb(3)
    await leader.start("b")
    assert leader.turns == "b"
    leader.remove_pod("x")
    leader.holds.stored.clear()
    if end == "drain":
        assert await leader.plan() is None
    else:
        leader.add_on.stop()
    enqueued(leader)
    leader.put_pod("b")
    assert not enqueued(leader)
    await leader.start("a")
    assert leader.answer("a").protection == Protection.PDB
    leader.pdbs = leader.cached_pdbs = []
    await leader.plan()
    assert leader.turns == "a"


async def test_only_the_leader_follows_records_and_only_those_under_keep_available(create):
    leader = create("ab")
    leader.call("a")
    assert not enqueued(leader)
    await leader.add_on.run()
    assert enqueued(leader) == {WEB}
    hold_a_job(leader)
    assert not enqueued(leader)
    assert leader.add_on.pods_waiting_for(WorkItem("availability", WEB, "")) == ["a"]
    leader.holds.put(leader.holds.stored["a"].with_status(phase=Phase.RELEASED))
    assert leader.add_on.pods_waiting_for(WorkItem("availability", WEB, "")) == []
    leader.add_on.stop()
    enqueued(leader)
    leader.call("b")
    assert not enqueued(leader)


async def test_record_is_followed_once_its_pod_arrives_or_changes_its_owner(create):
    leader = create("")
    await leader.start("a")
    assert not enqueued(leader)
    leader.put_pod("a")
    assert enqueued(leader) == {WEB}
    leader.put_pod("a", DB)
    assert DB in enqueued(leader)


async def test_new_leader_keeps_the_place_of_a_pod_that_is_gone(create):
    leader = create("abcd")
    await evict_first(leader)
    leader.add_on.stop()
    await leader.add_on.run()
    await leader.plan(20)
    assert leader.turns == ""


async def test_unready_pod_is_read_to_learn_since_when_it_delays_turns(create):
    leader = create("ab")
    leader.put_pod("c", state="unready")
    await leader.start("a")
    assert "pods/pod-c" in leader.reads


async def test_pod_that_the_watch_has_seen_become_unready_is_not_read(create):
    leader = create("abc")
    leader.put_pod("c", state="unready")
    await leader.start("a")
    assert "pods/pod-c" not in leader.reads


async def test_tied_pod_waits_for_the_drains_other_calls_and_then_for_a_held_neighbor(create):
    leader = create("ab", DB)
    leader.put_pod("a", is_tied=True)
    assert await leader.start("a") == 1
    assert (leader.turns, leader.answer("a").protection) == ("", Protection.LAST)
    assert events(leader) == []
    hold_a_job(leader)
    assert await leader.plan(3) == 2
    await leader.plan(5)
    assert (leader.turns, leader.answer("a").last.after) == ("", "shop/pod-j")
    assert events(leader) == ["pod-a"]
    leader.remove_pod("j")
    await leader.plan(7)
    assert leader.turns == "a"
    leader.holds.refresh_all.assert_awaited_once()


@pytest.mark.parametrize(("is_tied", "node"), [(False, serving().node), (True, OPEN)])
async def test_pod_that_can_return_does_not_wait_for_its_neighbors(create, is_tied, node):
    leader = create("ab", DB)
    leader.put_pod("a", is_tied=is_tied)
    leader.inputs["a"] = serving(node=node)
    hold_a_job(leader)
    assert await leader.start("a") == 2
    assert (leader.turns, leader.answer("a").last) == ("a", None)
    leader.holds.refresh_all.assert_not_awaited()


async def test_only_pod_goes_last_without_a_read_of_its_volumes(create):
    leader = create("a", DB)
    hold_a_job(leader)
    await leader.start("a")
    assert leader.answer("a").last.after == "shop/pod-j"
    assert (leader.reads, events(leader)) == ([], ["pod-a"])


async def test_each_waiting_pod_gets_one_event_and_the_causes(create):
    leader = create("abc")
    await leader.start("ab")
    leader.put_pod("c", state="unready")
    leader.core.wait_checker.causes.of_unready_pod.return_value = "no node fits"
    await leader.plan(1)
    assert events(leader) == ["pod-b", "pod-a"]
    assert leader.answer("b").problem == "pod pod-c is unavailable; no node fits"


@pytest.mark.parametrize("has_ended", [False, True])
async def test_pod_in_a_surge_is_replaced_once_surge_has_ended(create, monkeypatch, has_ended):
    leader = create("a")
    await leader.start("a")
    start_surge(leader, monkeypatch)
    leader.core.wait_checker.sizes_without_surge[WEB] = 1
    leader.put_pod("b")
    leader.inputs["a"] = serving(has_surge_ended=has_ended)
    await leader.plan(3)
    assert leader.answer("a").protection == Protection.SURGE
    assert ("a replacement is ready" in leader.answer("a").problem) is has_ended
    assert events(leader) == []


async def test_pod_in_a_surge_takes_turns_once_its_owner_wants_several(create, monkeypatch):
    leader = create("a")
    await leader.start("a")
    start_surge(leader, monkeypatch)
    leader.core.wait_checker.sizes_without_surge[WEB] = 2
    await leader.plan(3)
    assert (leader.answer("a").protection, leader.turns) == (Protection.TURNS, "")


async def test_pod_that_surge_has_replaced_does_not_count_as_missing(create):
    leader = create("a")
    await leader.start("a")
    leader.put_pod("b")
    leader.remove_pod("a")
    leader.call("b")
    await leader.plan(1)
    assert leader.answer("b").protection == Protection.SURGE


@pytest.mark.parametrize(
    ("write_seconds", "under_pdb", "written", "delay"),
    [(0.1, "", "abc", 2), (1, "", "ab", 0), (1, "c", "ab", 0), (1, "abc", "abc", 2)],
)
async def test_slow_writes_end_a_pass_early_only_if_pods_take_turns(
    create, write_seconds, under_pdb, written, delay
):
    leader = create("abc")
    for uid in under_pdb:
        leader.put_pod(uid, labels={"role": "guarded"})
    leader.add_pdb(3, selector={"matchLabels": {"role": "guarded"}})
    leader.holds.write_seconds = write_seconds
    assert await leader.start("abc") == delay
    assert "".join(leader.holds.written) == written


@pytest.mark.parametrize(
    ("write_seconds", "has_conflicts", "state", "is_written"),
    [
        (1, True, "ready", True),
        (2, False, "ready", True),
        (2, True, "ready", False),
        (2, True, "unready", True),
    ],
)
async def test_turn_is_not_stored_after_a_slow_writes_conflict(
    create, write_seconds, has_conflicts, state, is_written
):
    leader = create("ab")
    leader.put_pod("b", state=state)
    leader.holds.write_seconds, leader.holds.has_conflicts = write_seconds, has_conflicts
    await leader.start("a")
    assert bool(leader.holds.written) is is_written


async def test_last_pod_after_a_scale_down_to_one_is_treated_as_an_only_pod(create):
    """The owner's status still counts the pod that has left."""
    leader = create("ab")
    await evict_first(leader)
    leader.owner_wants(1, existing=2)
    await leader.plan(20)
    assert leader.answer("b").protection == Protection.SURGE


@pytest.mark.parametrize("has_new_leader", [False, True])
async def test_rollout_is_asked_for_the_replica_set_of_its_evicted_pod(create, has_new_leader):
    leader = create("abc", Key("shop", "Rollout/web"))
    leader.put_pod("a", template="v0")
    await evict_first(leader)
    pod = PodReference("web-v0-x2k4q" if has_new_leader else "web-x2k4q", "a")
    leader.holds.put(replace(leader.holds.stored["a"], spec=HoldSpec(pod)))
    if has_new_leader:
        leader.add_on.stop()
        await leader.add_on.run()
        await leader.plan()
    await leader.plan(20)
    scales = [each for each in leader.reads if each.endswith("/scale")]
    assert scales == ["replicasets/web-v0/scale", "replicasets/web-v1/scale"]


async def test_terminating_pod_counts_as_missing_once_and_only_a_new_pod_replaces_it(create):
    leader = create("abcde")
    leader.put_pod("e", state="terminating")
    leader.put_pod("b", labels={"role": "primary"})
    await leader.start("ab")
    assert (leader.turns, leader.answer("a").size) == ("a", 5)
    leader.remove_pod("e")
    await leader.plan(1)
    assert (leader.turns, leader.answer("a").size) == ("a", 5)


async def test_pod_whose_responders_have_started_keeps_its_last_answer(create):
    leader = create("ab")
    await leader.start("a")
    before = leader.answer("a")
    leader.core.wait_checker.has_disruption_started.side_effect = lambda _, uid: uid == "a"
    await leader.plan(5)
    assert leader.answer("a") == before


async def test_one_pod_with_a_tie_or_a_pdb_is_enough_to_read_the_records_and_pdbs_again(create):
    leader = create("abcde", DB)
    leader.put_pod("a", is_tied=True, labels={"role": "guarded"})
    leader.add_pdb(5, selector={"matchLabels": {"role": "guarded"}})
    leader.pdbs = []
    leader.call("ab")
    movable = leader.holds.stored["b"]
    leader.holds.put(replace(movable, spec=replace(movable.spec, node="node-2")))
    await leader.add_on.run()
    await leader.plan(3)
    assert leader.turns == "ab"
    leader.holds.refresh_all.assert_awaited_once()


async def test_waiting_pod_records_the_most_ready_pods_before_any_used_turn(create):
    leader = create("abc")
    for uid, ready in (("x", 4), ("y", 5)):
        leader.holds.put(record(uid, Phase.GONE, size=5, ready=ready, turn_time=at(-1)))
    await leader.start("a")
    assert (leader.turns, leader.answer("a").ready) == ("", 5)


@pytest.mark.parametrize(
    ("is_seen", "seconds", "turns"), [(True, 61, ""), (True, 91, "a"), (False, 91, "")]
)
async def test_pair_gets_no_turn_just_after_its_new_pod_has_become_ready(
    create, is_seen, seconds, turns
):
    leader = create("a")
    leader.put_pod("b", template="v2", state="unready")
    leader.clock.seconds = 60
    leader.put_pod("b", template="v2", is_seen=is_seen)
    leader.clock.seconds = seconds
    leader.put_pod("a", labels={"role": "primary"})
    await leader.start("a")
    assert leader.turns == turns


async def test_list_that_shows_a_newly_ready_pod_of_a_rollout_withholds_the_turn(create):
    leader = create("ab")
    leader.clock.seconds = 60
    del leader.pods["pod-b"]
    leader.put_pod("c", template="v2", is_seen=False)
    await leader.start("a")
    assert leader.answer("a").problem == "its rollout may be about to delete one of its two pods"


async def test_record_that_names_a_whole_virtual_cluster_keeps_its_pods_place(create):
    virtual = Key("shop", "VirtualStatefulSet/tenant/default/web")
    host = Key("shop", "Service/tenant")
    owners = [{"kind": "StatefulSet", "name": "web", "controller": True}]
    leader = create("", virtual)
    add = partial(
        leader.put_pod,
        workload=host,
        labels={NAMESPACE_LABEL: "default"},
        annotations={OWNERS_ANNOTATION: json.dumps(owners)},
    )
    for uid in "abc":
        add(uid)
    evicted = record("x", Phase.GONE, host, size=4, ready=4, turn_time=at(-1))
    leader.holds.put(replace(evicted, spec=HoldSpec(PodReference("web-3", "x"))))
    await leader.start("a")
    assert (leader.turns, leader.answer("a").ready) == ("", 4)
    for state, turns in (("unready", ""), ("ready", "a")):
        add("d", state=state)
        await leader.plan()
        assert leader.turns == turns
        await leader.plan(workload=host)
        assert leader.answer("x").awaits_replacement == (state == "unready")
