"""When Usher prompts a workload's controller, and the command that does so by hand."""

import shlex

import pytest

from cluster.failures import NotFound, ServerFailure
from cluster.key import Key
from controller._add_ons.hold_records import prompts as module
from controller._add_ons.prompts.add_on import Prompts
from controller._add_ons.prompts.advice import advice_for_new_replica_set
from rules.api import OwnerReference, PodReference
from tests.wait.parts import NEVER_GRANTED, WEB, Clock

ANNOTATED = {"annotations": {"usher.dev/retry": "true"}}


def advice(kind, name):
    owner = OwnerReference(kind=kind, name=name)
    return Prompts(None, is_permitted=False).with_advice("exceeded quota", WEB, owner)


@pytest.mark.parametrize("name", ["web-5f7c", "web; kubectl delete ns shop", "$(id)", "it's"])
def test_owners_name_stays_one_word_of_the_command(name):
    words = shlex.split(advice("ReplicaSet", name).partition("retry with: ")[2])
    assert words[:6] == ["kubectl", "annotate", "--overwrite", "-n", "shop", f"ReplicaSet/{name}"]


def test_no_command_is_given_for_a_controller_that_usher_does_not_know():
    assert advice("Cluster", "db") == "exceeded quota"
    assert advice_for_new_replica_set(Key("shop", "Cluster/db")) == ""


def test_command_for_a_replica_set_without_pods_names_its_deployment():
    assert "-n shop Deployment/web usher.dev/retry=" in advice_for_new_replica_set(WEB)


class Pods:
    """Records what the prompts apply. Each letter is a pod."""

    def __init__(self, monkeypatch, *, is_permitted=True):
        self.clock, self.prompts = (
            Clock(monkeypatch, module),
            Prompts(self, is_permitted=is_permitted),
        )
        self.applied, self.failure = [], None

    async def apply(self, _resource, _key, document, **_options):
        self.applied.append(document["metadata"])
        if self.failure:
            raise self.failure

    async def repeat(self, *times, uids="a", workload=WEB):
        self.applied.clear()
        for seconds in times:
            self.clock.seconds = seconds
            await self.prompts.repeat(workload, [PodReference(f"pod-{n}", n) for n in uids])
        return self.applied

    @property
    def advises_command(self):
        owner = OwnerReference(kind="ReplicaSet", name="web-v1")
        return "kubectl annotate" in self.prompts.with_advice("exceeded quota", WEB, owner)


def metadata(uid):
    return {"namespace": "shop", "name": f"pod-{uid}", "uid": uid}


@pytest.mark.parametrize("kind", ["Deployment", "ReplicaSet", "Rollout", "StatefulSet"])
async def test_pod_is_annotated_and_restored_twice_within_the_first_minute(monkeypatch, kind):
    pods, workload = Pods(monkeypatch), Key("shop", f"{kind}/web")
    prompt = [metadata("a") | ANNOTATED, metadata("a")]
    for seconds, applied in {0: [], 28: [], 29: prompt, 57: [], 58: prompt}.items():
        assert await pods.repeat(seconds, workload=workload) == applied


@pytest.mark.parametrize(("kind", "is_permitted"), [("Deployment", False), ("Cluster", True)])
async def test_no_prompt_without_the_permission_or_a_known_owner(monkeypatch, kind, is_permitted):
    pods = Pods(monkeypatch, is_permitted=is_permitted)
    assert await pods.repeat(0, 30, workload=Key("shop", f"{kind}/web")) == []


async def test_one_prompt_annotates_at_most_three_pods(monkeypatch):
    applied = await Pods(monkeypatch).repeat(0, 30, uids="abcd")
    assert [each["uid"] for each in applied if "annotations" in each] == ["a", "b", "c"]


@pytest.mark.parametrize(
    ("failure", "has_failed"),
    [
        (None, False),
        (NotFound("gone"), False),
        (ServerFailure("down"), True),
        (NEVER_GRANTED, True),
    ],
)
async def test_failed_prompt_gives_the_command_and_is_undone_later(
    monkeypatch, failure, has_failed
):
    pods = Pods(monkeypatch)
    assert not pods.advises_command
    pods.failure = failure
    await pods.repeat(0)
    assert not pods.advises_command
    await pods.repeat(30)
    assert pods.advises_command is has_failed
    pods.applied.clear()
    await pods.prompts.stop(WEB)
    assert pods.applied == ([metadata("a")] if has_failed else [])


async def test_successful_prompt_withdraws_the_command(monkeypatch):
    pods = Pods(monkeypatch)
    pods.failure = ServerFailure("down")
    await pods.repeat(0, 30)
    pods.failure = None
    await pods.repeat(60)
    assert not pods.advises_command


async def test_timer_runs_from_the_first_call_until_the_prompts_end(monkeypatch):
    pods = Pods(monkeypatch)
    await pods.repeat(0, 9)
    assert pods.prompts.seconds_until_due(WEB) == 20
    pods.clock.seconds = 40
    assert pods.prompts.seconds_until_due(WEB) == 0
    await pods.prompts.stop(WEB)
    assert pods.prompts.seconds_until_due(WEB) is None
    await pods.repeat(40)
    pods.prompts.clear()
    assert pods.prompts.seconds_until_due(WEB) is None
