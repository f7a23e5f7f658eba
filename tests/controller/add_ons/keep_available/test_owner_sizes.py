"""When Usher asks a workload's owner for its size, and what it concludes."""

import pytest
from structlog.testing import capture_logs

from cluster.failures import Forbidden, NotFound, ServerFailure
from controller.add_ons.keep_available import owner_sizes
from controller.add_ons.keep_available.owner_sizes import OwnerSizes
from controller.workloads.owners import Scale, read_scale
from drain.objects.key import Key
from drain.sizes import compute_sizes, wants_several
from tests.wait.parts import (
    DB,
    JUST_REFUSED,
    NEVER_GRANTED,
    WEB,
    Clock,
    Objects,
    cached_pods,
    core_with,
)

FAILURE = ServerFailure("etcd is unavailable")


def scale(wanted, existing=3):
    return {"spec": {"replicas": wanted} if wanted else {}, "status": {"replicas": existing}}


class Owner:
    """The owner of a workload that has three pods and lacks a fourth, unless a test says more."""

    def __init__(self, monkeypatch):
        self.clock = Clock(monkeypatch, owner_sizes)
        self.cluster = Objects()
        core = core_with(self.cluster)
        self.sizes = OwnerSizes(core, lambda _: ["web"])
        self.answers(scale(3))

    def answers(self, answer):
        self.cluster.objects = {"deployments": {"web": answer}, "statefulsets": {"web": answer}}

    async def follow(self, *times, workload=WEB, missing=1, is_turn_awaited=False, **states):
        pods = cached_pods("abc", workload, **states)
        for seconds in times:
            self.clock.seconds = seconds
            sizes = compute_sizes(3, departed=missing, scale=self.sizes.answer(workload))
            await self.sizes.follow(workload, pods, sizes, is_turn_awaited=is_turn_awaited)
        return self.sizes.answer(workload)

    async def read(self):
        await self.sizes.read(WEB)
        return self.sizes.answer(WEB)

    async def times_of_reads(self, times, **options):
        found = []
        for seconds in times:
            self.cluster.reads.clear()
            await self.follow(seconds, **options)
            found += [seconds] * len(self.cluster.reads)
        return found


@pytest.fixture
def owner(monkeypatch):
    return Owner(monkeypatch)


@pytest.mark.parametrize(
    ("state", "times"),
    [
        pytest.param({}, [], id="whole"),
        pytest.param({"missing": 1}, [3, 43, 83], id="missing pod"),
        pytest.param({"terminating": "c"}, [40, 80], id="terminating pod"),
        pytest.param({"new": "c", "unready": "c"}, [0, 40, 80], id="rollout"),
        pytest.param({"new": "c"}, [], id="rollout with ready pods"),
        pytest.param({"new": "c", "unready": "bc"}, [], id="rollout with one ready pod"),
        pytest.param({"new": "c", "unready": "c", "workload": DB}, [], id="no extra pods"),
        pytest.param({"unready": "c"}, [], id="unready pod"),
        pytest.param({"unready": "c", "is_turn_awaited": True}, [60], id="stalled drain"),
        pytest.param({"is_turn_awaited": True}, [], id="pods in line"),
    ],
)
async def test_owner_is_asked_only_while_its_pods_may_not_be_those_it_wants(owner, state, times):
    assert await owner.times_of_reads(range(90), **{"missing": 0} | state) == times
    assert owner.sizes.is_pod_missing(WEB) == ("missing" in state)


async def test_another_kind_of_mismatch_starts_the_wait_for_the_first_read_again(owner):
    await owner.follow(0, missing=0, terminating="c")
    assert await owner.times_of_reads(range(10, 20)) == [13]
    assert owner.sizes.is_pod_missing(WEB)


@pytest.mark.parametrize(
    ("answer", "times", "can_ask"),
    [
        (FAILURE, [3, 13], True),
        (JUST_REFUSED, list(range(3, 20)), True),
        (NEVER_GRANTED, [3, 13], True),
        (NotFound("no such owner"), [3], False),
    ],
)
async def test_failed_read_is_repeated_sooner_if_it_may_succeed(owner, answer, times, can_ask):
    owner.answers(answer)
    assert await owner.times_of_reads(range(20)) == times
    assert owner.sizes.can_ask(WEB) is can_ask


async def test_stalled_drain_learns_of_a_scale_up_whose_pods_are_denied(owner):
    stalled = {"missing": 0, "unready": "bc", "new": "bc", "is_turn_awaited": True}
    owner.answers(scale(5))
    await owner.follow(0, 60, 62, **stalled)
    assert owner.sizes.is_pod_missing(WEB)


async def test_drain_has_not_stalled_while_pods_become_ready(owner):
    waiting = {"missing": 0, "unready": "c", "is_turn_awaited": True}
    await owner.follow(0, 50, **waiting)
    owner.sizes.note_ready_pod(WEB)
    assert await owner.times_of_reads(range(51, 120), **waiting) == [110]


@pytest.mark.parametrize("wanted", [0, 3, 4, 9])
async def test_answer_is_remembered_between_reads(owner, wanted):
    owner.answers(scale(wanted))
    assert await owner.follow(0) is None
    assert await owner.follow(3) == wanted
    assert await owner.follow(4) == wanted
    assert await owner.read() == wanted


@pytest.mark.parametrize("failure", [FAILURE, NEVER_GRANTED, NotFound("no such owner")])
async def test_earlier_answer_does_not_outlast_a_failed_read(owner, failure):
    await owner.follow(0, 3)
    owner.answers(failure)
    assert await owner.read() is None
    assert await owner.follow(4) is None


async def test_answer_is_dropped_once_the_workload_is_whole(owner):
    await owner.follow(0, 3)
    await owner.follow(4, missing=0)
    assert await owner.read() is None
    assert await owner.follow(5) is None


@pytest.mark.parametrize(
    ("wanted", "without_surge", "is_several"),
    [(0, None, False), (1, None, False), (2, None, True), (2, 1, False), (3, 2, True)],
)
async def test_two_pods_are_several_unless_surge_has_added_one(
    owner, wanted, without_surge, is_several
):
    assert not wants_several(owner.sizes.answer(WEB), None)
    owner.answers(scale(wanted, 1))
    assert await owner.sizes.read_for_last_pod(WEB) == Scale(wanted, 1)
    assert wants_several(owner.sizes.answer(WEB), without_surge) is is_several


async def test_last_pod_waits_for_a_failed_read_and_for_a_missing_permission(owner):
    owner.answers(FAILURE)
    with pytest.raises(ServerFailure):
        await owner.sizes.read_for_last_pod(WEB)
    owner.answers(NEVER_GRANTED)
    with capture_logs() as logs:
        for _ in range(2):
            with pytest.raises(Forbidden):
                await owner.sizes.read_for_last_pod(WEB)
    assert [each["log_level"] for each in logs].count("warning") == 1


async def test_owner_can_be_asked_again_once_it_has_answered(owner):
    owner.answers(NotFound("no such owner"))
    await owner.follow(0, 3)
    owner.answers(scale(3))
    await owner.follow(43)
    assert owner.sizes.can_ask(WEB)
    assert not owner.sizes.can_ask(Key("shop", "Database/web"))


@pytest.mark.parametrize(
    ("answer", "seconds", "state", "is_suspected"),
    [
        (NEVER_GRANTED, 29, {}, False),
        (NEVER_GRANTED, 30, {}, True),
        (NEVER_GRANTED, 30, {"missing": 0}, False),
        (NEVER_GRANTED, 30, {"missing": 0, "terminating": "c"}, False),
        (scale(4), 30, {}, False),
    ],
)
async def test_scale_down_is_suspected_after_half_a_minute_without_an_answer(
    owner, answer, seconds, state, is_suspected
):
    owner.answers(answer)
    await owner.follow(0, seconds, **state)
    assert owner.sizes.may_be_scaled_down(WEB) is is_suspected


@pytest.mark.parametrize("end", [OwnerSizes.clear, lambda sizes: sizes.forget(WEB)])
async def test_next_drain_starts_without_what_the_last_one_has_learned(owner, end):
    owner.answers(NEVER_GRANTED)
    await owner.follow(0, 3)
    end(owner.sizes)
    assert owner.sizes.can_ask(WEB)
    assert not owner.sizes.is_pod_missing(WEB)


@pytest.mark.parametrize(
    ("replica_sets", "total"),
    [
        ({"old": scale(3, 2), "new": scale(1, 2)}, Scale(4, 4)),
        ({"old": scale(0, 1)}, Scale(0, 1)),
        ({"old": scale(3, 0)}, None),
        ({}, None),
    ],
    ids=["sum", "scaled to zero", "no pods", "no owner"],
)
async def test_size_is_the_sum_of_the_owners_that_have_pods(replica_sets, total):
    cluster, rollout = Objects(replicasets=replica_sets), Key("shop", "Rollout/web")
    assert await read_scale(cluster, rollout, ["old", "new"]) == total
    assert cluster.reads == ["replicasets/old/scale", "replicasets/new/scale"]
