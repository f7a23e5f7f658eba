"""A slow but healthy API server costs no protection, and gets no additional full list."""

import asyncio
from collections import Counter
from dataclasses import replace

import pytest

from tests.sweep.scenes import SCENES
from tests.sweep.trial import play

pytestmark = pytest.mark.slow

_SCENES = ("held-pod", "surge", "usher-drain", "new-pods-without-gate")
"""Together they run every process's watches."""
_DELAY_SECONDS = 15
"""API Priority and Fairness queues a request for this long at most."""
_BEYOND_TIMEOUT_SECONDS = 35
_WATCH_SECONDS = 20
_SLOW_SECONDS = 50
"""Long enough for each watch to end and to be renewed."""
_SCENE_SECONDS = 75
"""Long enough for the lists that a client has put off until the server is fast again."""
_START_SECONDS = 2
"""Every process has filled its caches by then."""


def _play_with_delay(name, delay):
    scene = SCENES[name]

    async def slow_down(network):
        await asyncio.sleep(_START_SECONDS)
        network.read_delay = delay
        await asyncio.sleep(_SLOW_SECONDS)
        network.read_delay = 0
        await asyncio.sleep(_SCENE_SECONDS - _SLOW_SECONDS)

    async def act(trial):
        await asyncio.gather(slow_down(trial.network), scene.act(trial))

    return play(replace(scene, act=act, watch_seconds=_WATCH_SECONDS))


def _full_lists(trial):
    """Count every list but the check of a watch, which reads one object."""
    return Counter(
        f"{each.user}: {each.kind} in {each.namespace or 'all namespaces'}"
        for each in _requests(trial, "list")
        if each.query.get("limit") != "1"
    )


def _requests(trial, verb):
    return [each.request for each in trial.network.exchanges if each.request.verb == verb]


@pytest.mark.parametrize("scene", _SCENES)
def test_slow_server_gets_no_more_full_lists(scene):
    fast, slow = _play_with_delay(scene, 0), _play_with_delay(scene, _DELAY_SECONDS)
    assert not slow.violations
    assert len(_requests(slow, "watch")) < len(_requests(fast, "watch")), "no watch was delayed"
    extra = _full_lists(slow) - _full_lists(fast)
    assert not extra, str(dict(extra))


def test_surge_resumes_its_watch_after_a_check_that_times_out():
    fast, slow = _play_with_delay("surge", 0), _play_with_delay("surge", _BEYOND_TIMEOUT_SECONDS)
    assert not slow.violations
    lists = "usher-controller: list evictions in all namespaces"
    assert 0 < _full_lists(slow)[lists] <= _full_lists(fast)[lists]
