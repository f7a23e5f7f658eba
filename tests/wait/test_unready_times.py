"""Since when a pod has been unready, whatever its kubelet's clock says."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from cluster.key import Key
from controller._add_ons.keep_available.unready import UnreadyTimes
from rules._text.times import format_time
from tests.builders.holds import at

CREATED, NOW = at(0), at(60)


def cached(*, is_ready):
    health = SimpleNamespace(is_ready=is_ready, is_deleted=False)
    return SimpleNamespace(uid="1", key=Key("shop", "web"), value=SimpleNamespace(health=health))


def unready_times(transition):
    ready = {"type": "Ready", "status": "False", "lastTransitionTime": transition}
    metadata = {"creationTimestamp": format_time(CREATED)}
    get = AsyncMock(return_value={"metadata": metadata, "status": {"conditions": [ready]}})
    return UnreadyTimes(SimpleNamespace(get=get, time=SimpleNamespace(now=lambda: NOW)))


@pytest.mark.parametrize(
    ("transition", "since"),
    [
        (format_time(at(30)), at(30)),
        (format_time(at(-15)), CREATED),
        (format_time(at(75)), NOW),
        ("9999-12-31T23:59:59-01:00", NOW),
    ],
    ids=["right", "behind", "ahead", "year 10000"],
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
