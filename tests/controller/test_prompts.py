"""When Usher prompts a workload's controller, and the command that does so by hand."""

import shlex
from unittest.mock import AsyncMock, MagicMock

import pytest
from msgspec.structs import replace

from cluster.caches.store import Store, build_cache_entry
from cluster.failures import NotFound, ServerFailure
from controller.eviction.caches import read_pod
from controller.eviction.routing import WorkItem
from controller.prompts import prompter as module
from controller.prompts.advice import advice_for_new_replica_set
from controller.prompts.prompter import Prompts
from drain.objects.key import Key
from rules.model.api import OwnerReference
from rules.model.hold_record import Phase
from tests.wait.parts import NEVER_GRANTED, WEB, Clock, Objects, pod_document, record
from tests.wait.times import at

ANNOTATED = {"annotations": {"usher.dev/retry": "true"}}


def advice(kind, name):
    owner = OwnerReference(kind=kind, name=name)
    return Prompts(MagicMock(), is_permitted=False).with_advice("exceeded quota", WEB, owner)


@pytest.mark.parametrize("name", ["web-5f7c", "web; kubectl delete ns shop", "$(id)", "it's"])
def test_owners_name_stays_one_word_of_the_command(name):
    words = shlex.split(advice("ReplicaSet", name).partition("retry with: ")[2])
    assert words[:6] == ["kubectl", "annotate", "--overwrite", "-n", "shop", f"ReplicaSet/{name}"]


def test_no_command_is_given_for_a_controller_that_usher_does_not_know():
    assert advice("Cluster", "db") == "exceeded quota"
    assert advice_for_new_replica_set(Key("shop", "Cluster/db")) == ""


def test_command_for_a_replica_set_without_pods_names_its_deployment():
    assert "-n shop Deployment/web usher.dev/retry=" in advice_for_new_replica_set(WEB)


class Leader(Objects):
    """Runs the prompts for one workload, and records what they apply.

    Each letter is a ready pod with a template of its own.
    """

    def __init__(self, monkeypatch, uids="a", workload=WEB, *, is_permitted=True, holds=()):
        super().__init__()
        self.clock, self.workload = Clock(monkeypatch, module), workload
        self.time = MagicMock(now=lambda: at(60))
        self.core = MagicMock(cluster=self)
        self.core.view.pods = Store()
        self.core.view.pods.replace([self._pod(uid) for uid in uids], 1)
        self.core.wait_checker.holds.informer.catch_up = AsyncMock()
        self.core.wait_checker.holds.__iter__.return_value = holds
        self.prompts = Prompts(self.core, is_permitted=is_permitted)
        self.applied, self.failure = [], None
        self.owner_wants(len(uids) + 1)

    def _pod(self, uid):
        document = pod_document(uid, template=uid)
        pod = read_pod(document)
        health = replace(pod.health, workload=self.workload.name)
        return build_cache_entry(document, replace(pod, health=health))

    def owner_wants(self, replicas):
        scale = {"spec": {"replicas": replicas}, "status": {"replicas": 1}}
        self.objects = {"deployments": {"web": scale}}

    async def apply(self, _resource, _key, document, **_options):
        self.applied.append(document["metadata"])
        if self.failure:
            raise self.failure

    def request(self, requester="surge", *, is_needed=True):
        self.prompts.request(self.workload, requester, is_needed=is_needed)

    async def work(self, *times):
        self.applied.clear()
        for seconds in times:
            self.clock.seconds = seconds
            self.delay = await self.prompts.handlers["prompt"](
                WorkItem("prompt", self.workload, "")
            )
        return self.applied

    @property
    def advises_command(self):
        owner = OwnerReference(kind="ReplicaSet", name="web-v1")
        return "kubectl annotate" in self.prompts.with_advice("exceeded quota", WEB, owner)


def metadata(uid):
    return {"namespace": "shop", "name": f"pod-{uid}", "uid": uid}


PROMPT = [metadata("a") | ANNOTATED, metadata("a")]


async def after_a_prompt_and_a_stopped_drain(monkeypatch):
    leader = Leader(monkeypatch)
    leader.request()
    assert await leader.work(29) == PROMPT
    leader.request(is_needed=False)
    return leader


@pytest.mark.parametrize("kind", ["Deployment", "ReplicaSet", "Rollout", "StatefulSet"])
async def test_pod_is_annotated_and_restored_twice_within_the_first_minute(monkeypatch, kind):
    leader = Leader(monkeypatch, workload=Key("shop", f"{kind}/web"))
    leader.request()
    for seconds, applied in {0: [], 28: [], 29: PROMPT, 57: [], 58: PROMPT}.items():
        assert await leader.work(seconds) == applied
    assert leader.reads == []


@pytest.mark.parametrize(("kind", "is_permitted"), [("Deployment", False), ("Cluster", True)])
async def test_no_prompt_without_the_permission_or_a_known_owner(monkeypatch, kind, is_permitted):
    leader = Leader(monkeypatch, workload=Key("shop", f"{kind}/web"), is_permitted=is_permitted)
    leader.request()
    assert await leader.work(30) == []


async def test_one_prompt_annotates_at_most_three_pods(monkeypatch):
    leader = Leader(monkeypatch, "abcd")
    leader.request()
    assert len({each["uid"] for each in await leader.work(30) if "annotations" in each}) == 3


async def test_two_features_share_one_timer_and_neither_ends_the_others_prompts(monkeypatch):
    leader = Leader(monkeypatch)
    leader.request("surge")
    await leader.work(9)
    leader.request("keepAvailable")
    leader.request("surge", is_needed=False)
    assert leader.delay.total_seconds() == 20
    assert await leader.work(29) == PROMPT
    leader.core.enqueue.assert_called_once()


async def test_wait_that_ends_before_the_first_prompt_costs_no_request(monkeypatch):
    leader = Leader(monkeypatch)
    leader.request()
    leader.request(is_needed=False)
    assert (await leader.work(29), leader.reads, leader.delay) == ([], [], None)


async def test_prompts_outlast_the_drain_until_the_owner_has_its_pods(monkeypatch):
    leader = await after_a_prompt_and_a_stopped_drain(monkeypatch)
    assert await leader.work(58, 87) == PROMPT * 2
    leader.owner_wants(1)
    assert await leader.work(116, 145) == []
    assert (len(leader.reads), leader.delay) == (3, None)


async def test_prompts_go_on_during_a_rollout_although_the_owner_has_enough_pods(monkeypatch):
    leader = Leader(monkeypatch, "ab")
    leader.owner_wants(2)
    leader.request()
    first = list(await leader.work(29))
    leader.request(is_needed=False)
    assert len(await leader.work(58)) == len(first) == 4


async def test_prompts_outlast_the_drain_by_half_an_hour_at_most(monkeypatch):
    leader = await after_a_prompt_and_a_stopped_drain(monkeypatch)
    assert await leader.work(30 * 60) == PROMPT
    assert await leader.work(31 * 60) == []


@pytest.mark.parametrize(
    ("failure", "applied"), [(ServerFailure("down"), PROMPT), (NotFound("deleted"), [])]
)
async def test_failed_read_does_not_end_the_prompts_but_a_deleted_owner_does(
    monkeypatch, failure, applied
):
    leader = await after_a_prompt_and_a_stopped_drain(monkeypatch)
    leader.objects = {"deployments": {"web": failure}}
    assert await leader.work(58) == applied


@pytest.mark.parametrize(
    ("hold", "applied"),
    [
        (record("z", Phase.GONE, size=2, turn_time=at(0)), PROMPT),
        (record("z", Phase.GONE, size=2, turn_time=at(-3600)), []),
        (record("z", Phase.GONE, turn_time=at(0)), []),
    ],
    ids=["missing", "long ago", "replaced"],
)
async def test_new_leader_goes_on_for_an_evicted_pod_without_a_replacement(
    monkeypatch, hold, applied
):
    leader = Leader(monkeypatch, holds=[hold])
    await leader.prompts.run()
    assert await leader.work(29) == applied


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
    leader = Leader(monkeypatch)
    leader.failure = failure
    leader.request()
    assert not leader.advises_command
    await leader.work(30)
    assert leader.advises_command is has_failed
    leader.request(is_needed=False)
    leader.owner_wants(1)
    assert await leader.work(60) == ([metadata("a")] if has_failed else [])


async def test_successful_prompt_withdraws_the_command(monkeypatch):
    leader = Leader(monkeypatch)
    leader.failure = ServerFailure("down")
    leader.request()
    await leader.work(30)
    leader.failure = None
    await leader.work(60)
    assert not leader.advises_command


async def test_former_leader_prompts_no_more(monkeypatch):
    leader = await after_a_prompt_and_a_stopped_drain(monkeypatch)
    leader.prompts.stop()
    assert await leader.work(58) == []
