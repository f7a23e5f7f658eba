"""The smallest scenes in which only waiting keeps a workload up under ``keepAvailable``."""

import asyncio
from itertools import pairwise

import pytest

from cluster.failures import Forbidden, ServerFailure
from cluster.resources import EVENTS
from tests.fakes.hold_cluster import BEGIN
from tests.fakes.lagging_watch import CONTROLLER, Lag
from tests.fakes.lists import Listed
from tests.fakes.stateful_set_cluster import HOLDS, GateLink
from tests.gate.model import availability_model, usher
from tests.gate.model.availability_api import ClusterApi
from tests.gate.model.availability_patience_schedules import CONFLICTS
from tests.gate.model.availability_scenes import NODE, drain, stopped_after
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    Action,
    Change,
    DrainSpec,
    Moment,
    Scene,
    WorkloadSpec,
)

QUOTA_END = 170
"""By then, the controller's next retry is more than two minutes away."""
QUOTA = Change(Moment.ANY_TIME, -3, Action.QUOTA, 0, QUOTA_END + 3)
BROKEN_ROLLOUT = Change(Moment.ANY_TIME, -40, Action.RESTART, seconds=2000)
COMMAND = "kubectl annotate --overwrite -n default {} usher.dev/retry=$(date +%s)"


def web(kind, replicas, *changes, **options):
    options = {"at_most": LONG_LIMIT, "startup": 8} | options
    return WorkloadSpec("web", kind, (NODE,) * replicas, changes=changes, **options)


def first_replacement(workload):
    return min(pod.created for pod in workload.pods if pod.created > BEGIN) - BEGIN


def prompts(workload):
    return sum(pod.annotation_changes for pod in workload.pods) / 2


def messages(workload):
    return " ".join(call.denial for pod in workload.pods for call in pod.calls)


@pytest.fixture
def denial_events(monkeypatch):
    """Give every owner the Warning Event of a quota's denial."""
    answer_list = GateLink.answer_list

    async def with_event(link, query):
        listed = await answer_list(link, query)
        return Listed([{"message": "exceeded quota"}]) if query.resource == EVENTS else listed

    monkeypatch.setattr(GateLink, "answer_list", with_event)


@pytest.mark.slow
@pytest.mark.parametrize("conflict", CONFLICTS)
def test_only_pod_stays_until_a_new_node_takes_its_replacement(conflict):
    assert not drain(web("Deployment", 1, conflict=conflict), new_node_after=30)["web"].outages


@pytest.mark.parametrize("has_surge", [False, True])
@pytest.mark.parametrize("unready_seconds", [25, 55], ids=["starting", "stuck"])
def test_single_replica_in_a_rollout_is_not_left_to_its_pdb(unready_seconds, has_surge):
    rollout = Change(Moment.ANY_TIME, -5, Action.RESTART, seconds=unready_seconds)
    spec = web("Deployment", 1, rollout, startup=30, budget=1)
    assert not drain(spec, has_surge=has_surge)["web"].outages


@pytest.mark.parametrize("is_controller_late", [False, True])
def test_pod_that_was_left_to_its_pdb_stays_after_a_scale_down_to_one(is_controller_late):
    spec = web("Deployment", 2, Change(Moment.GRACE, 4, Action.SCALE, 1), startup=30, budget=1)
    lag = Lag(CONTROLLER, "poddisruptionbudgets", BEGIN + 2, BEGIN + 20)
    assert not drain(spec, lag=lag if is_controller_late else None)["web"].outages


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "ReplicaSet", "Rollout"])
def test_replacement_is_created_about_half_a_minute_after_a_quotas_end(kind):
    after = drain(web(kind, 4, QUOTA))["web"]
    assert QUOTA_END < first_replacement(after) < QUOTA_END + 35
    assert prompts(after) == pytest.approx(QUOTA_END / 30, abs=2)
    assert not any(pod.annotations for pod in after.pods)


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_prompts_go_on_after_the_drain_is_stopped(kind):
    after = drain(web(kind, 2, QUOTA), drains=stopped_after(130), cleanup_seconds=120)["web"]
    assert QUOTA_END < first_replacement(after) < QUOTA_END + 35


def test_only_pod_in_a_broken_rollout_gets_the_pods_of_a_scale_up_after_a_quotas_end():
    scale_up = Change(Moment.ANY_TIME, -2, Action.SCALE, 3)
    spec = web("Deployment", 1, BROKEN_ROLLOUT, QUOTA, scale_up)
    after = drain(spec, drains=stopped_after(QUOTA_END + 70))["web"]
    assert first_replacement(after) < QUOTA_END + 35
    assert not after.outages


def test_pod_that_a_broken_rollouts_extra_pod_hides_is_created_after_a_quotas_end():
    after = drain(web("Deployment", 2, BROKEN_ROLLOUT, QUOTA))["web"]
    assert first_replacement(after) < QUOTA_END + 35


@pytest.mark.slow
@pytest.mark.parametrize("lists_surge", [False, True])
def test_surge_gets_its_replacement_if_the_quota_ends_within_its_minute(lists_surge):
    quota = Change(Moment.ANY_TIME, -3, Action.QUOTA, 0, 59)
    assert not drain(web("Deployment", 1, quota, lists_surge=lists_surge))["web"].outages


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_slow_replacements_cause_no_prompt(kind):
    unchanged = Change(Moment.BETWEEN_DRAINS, 1, Action.SCALE, 8)
    assert prompts(drain(web(kind, 8, unchanged, startup=45, grace=30))["web"]) == 0


def test_single_replica_in_a_stuck_rollout_causes_no_prompt():
    rollout = Change(Moment.ANY_TIME, -5, Action.RESTART, seconds=200)
    assert prompts(drain(web("Deployment", 1, rollout))["web"]) == 0


@pytest.mark.slow
@pytest.mark.usefixtures("denial_events")
@pytest.mark.parametrize(
    ("kind", "owner"), [("Deployment", "ReplicaSet/web-old"), ("StatefulSet", "StatefulSet/web")]
)
@pytest.mark.parametrize("has_surge", [False, True])
def test_message_gives_the_command_only_if_usher_may_not_prompt(kind, owner, has_surge):
    after = drain(web(kind, 4, QUOTA), has_surge=has_surge)["web"]
    assert "exceeded quota" in messages(after)
    assert (COMMAND.format(owner) in messages(after)) is not has_surge
    assert bool(prompts(after)) is has_surge


@pytest.mark.slow
@pytest.mark.usefixtures("denial_events")
def test_message_gives_the_command_if_the_prompt_is_forbidden(monkeypatch):
    def forbid(*_):
        raise Forbidden("forbidden", permission="patch pods/status")

    monkeypatch.setattr(ClusterApi, "annotate_pod", forbid)
    result = availability_model.run(0, Scene((web("Deployment", 4, QUOTA),), (DrainSpec(NODE),)))
    assert COMMAND.format("ReplicaSet/web-old") in messages(result.cluster.workloads["web"])


def test_message_names_the_deployment_if_no_replica_set_with_pods_reports_a_denial():
    assert COMMAND.format("Deployment/web") in messages(drain(web("Deployment", 4, QUOTA))["web"])


@pytest.mark.slow
def test_annotation_is_removed_later_if_its_removal_fails(monkeypatch):
    annotate = ClusterApi.annotate_pod

    def fail_removal(api, metadata, manager):
        if "annotations" not in metadata and api.seconds < BEGIN + QUOTA_END:
            raise ServerFailure("etcd is unavailable")
        return annotate(api, metadata, manager)

    monkeypatch.setattr(ClusterApi, "annotate_pod", fail_removal)
    after = drain(web("Deployment", 4, QUOTA))["web"]
    assert prompts(after)
    assert not any(pod.annotations for pod in after.pods)


@pytest.fixture
def slow_writes(monkeypatch):
    """Another webhook delays each write of a record, and each eviction call, by four seconds."""
    answer = usher.Usher.answer

    def delayed(write):
        async def wait_and_write(link, resource, *arguments):
            if resource.name == HOLDS:
                await asyncio.sleep(4)
            return await write(link, resource, *arguments)

        return wait_and_write

    async def answer_late(*arguments):
        denial, _ = await asyncio.gather(answer(*arguments), asyncio.sleep(4))
        return denial

    monkeypatch.setattr(GateLink, "create", delayed(GateLink.create))
    monkeypatch.setattr(GateLink, "replace", delayed(GateLink.replace))
    monkeypatch.setattr(usher.Usher, "answer", answer_late)


@pytest.mark.usefixtures("slow_writes")
def test_pods_take_turns_while_each_write_takes_four_seconds():
    unchanged = Change(Moment.BETWEEN_DRAINS, 1, Action.SCALE, 8)
    after = drain(web("Deployment", 8, unchanged, startup=11, at_most=180))["web"]
    evictions = sorted(pod.deleted for pod in after.pods if pod.is_evicted)
    assert evictions[-1] - BEGIN < 170
    assert min(len(after.ready_pods(time)) for time in evictions) >= 6
    assert min(later - earlier for earlier, later in pairwise(after.turns)) >= 4  # one at a time
