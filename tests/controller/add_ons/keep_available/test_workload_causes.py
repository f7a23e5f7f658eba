"""Which causes a held pod's message names, and when its workload's controller is prompted."""

from unittest.mock import Mock

import pytest

from cluster.caches.store import Store
from controller.add_ons.keep_available.causes import Causes
from controller.add_ons.keep_available.owner_sizes import OwnerSizes
from controller.prompts.prompter import Prompts
from controller.workloads.causes import ReplacementCauses
from controller.workloads.index import WorkloadIndex
from drain.objects.key import Key
from rules.model.api import OwnerReference
from rules.model.hold_record import Phase, Protection
from tests.wait.parts import DB, WEB, cached_pods, record
from tests.wait.times import at

WAITING = record("a", problem="one of its pods has not been replaced yet")
EVICTED = record("z", Phase.GONE, size=4)
SURGED = record("a", protection=Protection.SURGE)
OWNER = OwnerReference(kind="ReplicaSet", name="web-v1")
NEW_REPLICA_SET = "a new ReplicaSet may have been denied its pods"
SCALE_DOWN = "a scale-down may be the cause"


def causes_of(
    workload=WEB,
    *,
    is_missing=False,
    is_overdue=False,
    is_progressing=False,
    may_be_scaled_down=False,
    surge_error="",
    denial="",
    owner=OWNER,
    **states,
):
    """Describe a workload with the pods a, b, c and d."""
    pods, wanted = Store(), states.pop("wanted", None)
    pods.replace(cached_pods("abcd", workload, **states), 1)
    index = WorkloadIndex(pods)
    index.follow([workload])
    if is_progressing:
        index.note_ready_pod(workload)
    known = Mock(ReplacementCauses)
    known.of_surge.return_value, known.of_missing_pod.return_value = surge_error, denial
    known.is_overdue.return_value = is_overdue
    known.of_unready_pod.side_effect = lambda key, *_: f"{key.name} is starting"
    owners = Mock(OwnerSizes)
    owners.is_pod_missing.return_value = is_missing
    owners.answer.return_value = wanted
    owners.may_be_scaled_down.return_value = may_be_scaled_down
    prompts = Mock(Prompts)
    prompts.with_advice.side_effect = lambda denial, *_: denial
    return Causes(Mock(causes=known, **{"pods.owner.return_value": owner}), index, owners, prompts)


@pytest.mark.parametrize(
    ("state", "beginnings"),
    [
        ({}, []),
        ({"denial": "old denial"}, []),
        ({"is_missing": True, "denial": "quota"}, ["quota"]),
        ({"is_missing": True, "denial": "quota", "owner": None}, []),
        ({"is_missing": True, "denial": "quota", "surge_error": "no scale"}, ["no scale"]),
        ({"is_missing": True}, []),
        ({"is_missing": True, "is_overdue": True}, [NEW_REPLICA_SET]),
        ({"is_missing": True, "is_overdue": True, "workload": DB}, []),
        ({"new": "d", "denial": "quota"}, ["quota"]),
        ({"new": "d", "is_overdue": True}, []),
        ({"unready": "bcd"}, ["pod-b", "pod-c"]),
        ({"unready": "bcd", "is_missing": True, "denial": "quota"}, ["quota", "pod-b"]),
        ({"unready": "d", "terminating": "b", "workload": DB}, ["pod-d"]),
        ({"may_be_scaled_down": True}, []),
    ],
    ids=str,
)
async def test_message_names_a_missing_pods_cause_before_unready_pods(state, beginnings):
    found = await causes_of(**state).find(state.get("workload", WEB), [WAITING, EVICTED])
    assert len(found) == len(beginnings), found
    assert all(map(str.startswith, found, beginnings, strict=True)), found


@pytest.mark.parametrize(
    ("holds", "is_progressing", "is_explained"),
    [
        ([SURGED], False, True),
        ([record("a")], False, False),
        ([WAITING.with_status(phase=Phase.GONE)], False, False),
        ([WAITING] * 10, True, True),
        ([WAITING] * 11, True, False),
        ([WAITING] * 11, False, True),
    ],
)
async def test_causes_are_looked_up_only_for_a_few_waiting_pods_or_a_stalled_drain(
    holds, is_progressing, is_explained
):
    causes = causes_of(unready="d", is_missing=True, is_progressing=is_progressing)
    assert bool(await causes.find(WEB, holds)) is is_explained
    assert causes.waits.causes.note_no_missing_pod.called is not is_explained
    causes.waits.causes.expect_replacements.assert_called_once_with("shop")


async def test_causes_are_due_by_the_earliest_limit_and_a_whole_workload_resets_their_timer():
    causes = causes_of(unready="d")
    await causes.find(WEB, [WAITING.with_status(limit_time=t) for t in (at(90), None, at(60))])
    causes.waits.causes.of_unready_pod.assert_awaited_once_with(Key("shop", "pod-d"), "d", at(60))
    causes.waits.causes.note_no_missing_pod.assert_called_once_with(WEB)


@pytest.mark.parametrize("is_suspected", [False, True])
async def test_advice_names_four_records_that_keep_a_place_for_a_missing_pod(is_suspected):
    gone = [record(uid, Phase.GONE, size=5) for uid in "vwxyz"]
    holds = [WAITING, record("b", size=5), record("u", Phase.GONE, size=4), *gone]
    found = await causes_of(may_be_scaled_down=is_suspected).find(WEB, holds)
    commands = [each.rpartition(": ")[2] for each in found if each.startswith(SCALE_DOWN)]
    assert commands == (["kubectl delete evictionhold -n shop v w x y"] if is_suspected else [])


@pytest.mark.parametrize(
    ("state", "holds", "is_needed"),
    [
        ({}, [WAITING], False),
        ({"is_missing": True}, [WAITING, record("b")], True),
        ({"is_missing": True}, [record("b")], False),
        ({"is_missing": True, "unready": "d"}, [SURGED], True),
        ({"is_missing": True, "workload": DB}, [WAITING], True),
        ({"is_missing": True, "workload": DB, "unready": "d"}, [WAITING], False),
        ({"is_missing": True, "workload": DB, "unready": "d", "is_overdue": True}, [WAITING], True),
        ({"new": "cd"}, [WAITING, EVICTED], True),
        ({"new": "cd"}, [WAITING], False),
        ({"new": "cd", "unready": "cd", "wanted": 2}, [WAITING], False),
        ({"new": "cd", "unready": "cd", "wanted": 3}, [WAITING], True),
        ({"new": "cd", "is_progressing": True}, [WAITING, EVICTED], False),
    ],
)
def test_prompts_are_requested_while_a_held_pod_awaits_a_missing_one(state, holds, is_needed):
    causes = causes_of(**state)
    causes.request_prompts(state.get("workload", WEB), holds)
    (call,) = causes.prompts.request.call_args_list
    assert call.kwargs == {"is_needed": is_needed}
