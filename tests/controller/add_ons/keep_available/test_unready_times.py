"""Since when a pod has been unready, whatever its kubelet's clock says."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from cluster.failures import ServerFailure
from controller.add_ons.keep_available.unready import UnreadyTimes, unready_pods_that_delay_turns
from drain.objects.key import Key
from rules.text.times import format_time
from tests.builders.holds import at
from tests.wait.parts import cached_pod, cached_pods

CREATED, NOW = at(0), at(60)


def cached(*, is_ready):
    health = SimpleNamespace(is_ready=is_ready, is_deleted=False)
    return SimpleNamespace(uid="1", key=Key("shop", "web"), value=SimpleNamespace(health=health))


def unready_times(transition, failures=()):
    ready = {"type": "Ready", "status": "False", "lastTransitionTime": transition}
    metadata = {"creationTimestamp": format_time(CREATED)}
    stored = {"metadata": metadata, "status": {"conditions": [ready] if transition else []}}
    get = AsyncMock(side_effect=[*failures, stored])
    return UnreadyTimes(SimpleNamespace(get=get, time=SimpleNamespace(now=lambda: NOW)))


@pytest.mark.parametrize(
    ("transition", "since"),
    [
        (format_time(at(30)), at(30)),
        (format_time(at(-15)), CREATED),
        (format_time(at(75)), NOW),
        ("9999-12-31T23:59:59-01:00", NOW),
        (None, CREATED),
    ],
    ids=["right", "behind", "ahead", "year 10000", "no condition"],
)
async def test_kubelet_timestamp_counts_only_within_the_life_of_the_pod(transition, since):
    times, pod = unready_times(transition), cached(is_ready=False)
    await times.read(pod)
    assert times.since(pod) == since


async def test_kubelet_timestamp_is_ignored_for_a_change_that_the_watch_has_shown():
    times, pod = unready_times(format_time(at(30))), cached(is_ready=False)
    times.note_change(cached(is_ready=True), pod)
    await times.read(pod)
    assert times.since(pod) == NOW


@pytest.mark.parametrize(
    "new",
    [None, cached_pod("1"), cached_pod("1", state="terminating"), cached_pod("2", state="unready")],
)
async def test_earlier_time_is_forgotten_after_any_other_change_of_a_ready_pod(new):
    times, unready = unready_times(format_time(at(30))), cached_pod("1", state="unready")
    times.note_change(cached_pod("1"), unready)
    times.note_change(cached_pod("1"), new)
    assert times.since(unready) is None


@pytest.mark.parametrize("state", ["ready", "terminating"])
async def test_ready_or_terminating_pod_is_not_read_and_has_no_time(state):
    times, unready = unready_times(format_time(at(30))), cached_pod("1", state="unready")
    await times.read(cached_pod("1", state=state))
    assert times.since(unready) is None
    await times.read(unready)
    assert times.since(cached_pod("1", state=state)) is None


async def test_failed_read_is_repeated_by_the_next_pass():
    times = unready_times(format_time(at(30)), failures=[ServerFailure("etcd is slow")])
    pod = cached(is_ready=False)
    await times.read(pod)
    assert times.since(pod) is None
    await times.read(pod)
    assert times.since(pod) == at(30)


@pytest.mark.parametrize(("uids", "delaying"), [("ax", []), ("abx", ["x"]), ("axy", [])])
def test_unready_pods_delay_a_turn_only_beside_two_ready_ones(uids, delaying):
    pods = unready_pods_that_delay_turns(cached_pods(uids, unready="xy"))
    assert [each.uid for each in pods] == delaying
