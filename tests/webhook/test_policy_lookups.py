"""When the lookups of ``/mutate`` read the API server, and what stays in force if that fails."""

import asyncio
import json

import pytest

from cluster.admission.facts import (
    MODE_SECONDS,
    POLICY_SECONDS,
    CachingStateFinder,
    ClusterLookupError,
)
from cluster.admission.lookups import LookupClient
from cluster.failures import TooManyRequests
from rules.model.facts import CLUSTER_POLICIES, NATIVE_RESPONDERS
from rules.model.request import User
from tests.fakes import virtual_time
from tests.fakes.policy_cluster import PolicyCluster
from tests.rules.revising import policy
from webhook.metrics import WebhookMetrics

MESH = policy("mesh", ("mesh.acme.io/drain", 5000), namespaceSelector={})


class Lookups:
    def __init__(self):
        self.cluster = PolicyCluster(policies={"": [MESH]})
        self.finder = CachingStateFinder(LookupClient(self.cluster), WebhookMetrics())

    async def find(self, lookup, *, required=True):
        return (await self.finder.find(User(), {lookup: required}, 2.5)).answers[lookup]

    async def policy_names(self):
        return [each.metadata.name for each in await self.find(CLUSTER_POLICIES)]


def run(test):
    """Run ``test`` in virtual time, as in a webhook whose gate is off."""

    async def main():
        lookups = Lookups()
        watching = asyncio.create_task(lookups.finder.watch_policies())
        await asyncio.sleep(0)
        await test(lookups)
        watching.cancel()

    virtual_time.run(main(), "cluster")


def test_nothing_is_watched_until_a_pod_needs_it():
    async def test(lookups):
        await lookups.find(CLUSTER_POLICIES, required=False)
        await asyncio.sleep(60)
        assert lookups.cluster.watched == []
        await asyncio.sleep(POLICY_SECONDS)
        assert await lookups.policy_names() == ["mesh"]
        assert len(lookups.cluster.watched) == 3

    run(test)


@pytest.mark.parametrize("lookup", [CLUSTER_POLICIES, NATIVE_RESPONDERS])
def test_direct_read_is_reused_for_5_seconds(lookup):
    async def test(lookups):
        for seconds, reads in ((0, 1), (4.9, 1), (0.2, 2)):
            await asyncio.sleep(seconds)
            await lookups.find(lookup)
            assert len(lookups.cluster.asked) == reads

    run(test)


def test_failed_read_keeps_the_last_policies_and_is_not_repeated_for_each_pod(log):
    async def test(lookups):
        await lookups.policy_names()
        await asyncio.sleep(POLICY_SECONDS)
        lookups.cluster.failure, lookups.cluster.policies = TooManyRequests("busy"), {}
        for _ in range(10):
            assert await lookups.policy_names() == ["mesh"]
        assert lookups.cluster.asked == ["policies"] * 2
        lookups.cluster.failure = None
        await asyncio.sleep(1.5)
        assert await lookups.policy_names() == []

    run(test)
    (line,) = map(json.loads, log.getvalue().splitlines())
    assert (line["event"], line["error"]) == ("lookup failed; using its last result", "busy")


def test_slow_read_of_the_api_mode_replaces_the_last_one_when_it_arrives():
    async def test(lookups):
        assert await lookups.find(NATIVE_RESPONDERS) is False
        await asyncio.sleep(MODE_SECONDS)
        lookups.cluster.native, lookups.cluster.seconds = True, 10
        for _ in range(3):
            assert await lookups.find(NATIVE_RESPONDERS) is False
            await asyncio.sleep(2)
        await asyncio.sleep(4)
        assert await lookups.find(NATIVE_RESPONDERS) is True
        assert lookups.cluster.asked == ["native"] * 2

    run(test)


@pytest.mark.parametrize(
    ("durations", "levels"),
    [((1, 0, 1), {"info"}), ((1, 1), {"info", "warning"}), ((30, 30), {"info", "warning"})],
    ids=["slow twice", "always slow", "no answer"],
)
def test_slow_reads_are_a_warning_only_if_they_last(log, durations, levels):
    async def test(lookups):
        await lookups.find(NATIVE_RESPONDERS)
        for seconds in durations:
            lookups.cluster.seconds = seconds
            await asyncio.sleep(MODE_SECONDS + 2)
            await lookups.find(NATIVE_RESPONDERS)

    run(test)
    assert {json.loads(line)["level"] for line in log.getvalue().splitlines()} == levels


def test_slow_first_read_is_an_answer():
    async def test(lookups):
        lookups.cluster.seconds = 2
        assert await lookups.policy_names() == ["mesh"]

    run(test)


def test_missing_crd_means_no_policies_only_once_the_watch_agrees():
    async def test(lookups):
        lookups.cluster.is_served = False
        with pytest.raises(ClusterLookupError, match="not served yet"):
            await lookups.policy_names()
        lookups.cluster.first_list.set()
        assert await lookups.policy_names() == []

    run(test)


async def test_finder_without_a_cache_reads_directly():
    lookups = Lookups()
    lookups.cluster.policies[""].append(policy("invalid", ("x", 1), namespaceSelector={}))
    assert await lookups.policy_names() == ["mesh"]
