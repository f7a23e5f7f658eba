"""The warning about a finished EvictionRequest changes no decision, whatever its lookups do."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from rules.catalog import GUARDS
from rules.evaluate import EnforcementPolicy
from rules.model.facts import LivePod
from rules.rule import Enforcement
from tests.builders.reviews import POD_UID, by, creation, finished_eviction_request, review
from tests.fakes.guard_lookups import FakeCluster
from tests.webhook.running import eventually, running

WARNING = "does not evict the pod that is now named 'web-0'"
SUCCESSOR = LivePod("4f8c2d1e-0b7a-4c39-8e55-3a6d9b1c7f02")


@pytest.fixture
def cluster():
    cluster = FakeCluster()
    cluster.granted = {"drain-web-0"}
    cluster.pods = {"web-0": SUCCESSOR}
    return cluster


def reapplication(**metadata):
    new = finished_eviction_request()
    new["metadata"] |= metadata
    return review("UPDATE", new, finished_eviction_request())


def is_admitted_silently(answer):
    return answer.status == 200 and answer.response["allowed"] and "warnings" not in answer.response


@pytest.mark.parametrize("mode", Enforcement)
def test_write_is_admitted_with_the_warning_in_every_mode(tmp_path, cluster, mode):
    with running(
        tmp_path, cluster=cluster, policy=EnforcementPolicy(dict.fromkeys(GUARDS, mode))
    ) as site:
        response = site.call(reapplication()).response
    (warning,) = response["warnings"]
    assert WARNING in warning
    assert (response["allowed"], response["auditAnnotations"]) == (True, {"verdict": "allow"})
    assert (cluster.lookups, cluster.reviews) == (["web-0"], ["create drain-web-0"])
    assert cluster.lists == []


def test_cached_pod_does_not_hide_its_successor(tmp_path, cluster):
    cluster.pods = {"web-0": LivePod(POD_UID)}
    with running(tmp_path, cluster=cluster) as site:
        site.call(creation())
        assert is_admitted_silently(site.call(reapplication()))
        cluster.pods = {"web-0": SUCCESSOR}
        assert WARNING in str(site.call(reapplication()).response["warnings"])


def test_user_who_may_not_create_the_request_learns_nothing(tmp_path, cluster):
    cluster.granted = set()
    with running(tmp_path, cluster=cluster) as site:
        assert is_admitted_silently(site.call(reapplication()))


def test_controllers_write_costs_no_lookup(tmp_path, cluster):
    with running(
        tmp_path, cluster=cluster, policy=EnforcementPolicy(controllers={"usher"})
    ) as site:
        assert is_admitted_silently(site.call(by("usher", reapplication())))
    assert (cluster.lookups, cluster.reviews) == ([], [])


def test_guard_still_decides_and_still_needs_its_lookup(tmp_path, cluster):
    with_finalizer = reapplication(finalizers=["acme.io/keep"])
    with running(tmp_path, cluster=cluster) as site:
        cluster.broken = True
        assert site.call(with_finalizer).status == 500
        cluster.broken = False
        assert "requester-identity" in site.call(with_finalizer).response["status"]["message"]


def test_failed_lookup_admits_the_write(tmp_path, cluster):
    cluster.broken = True
    with running(tmp_path, cluster=cluster) as site:
        assert is_admitted_silently(site.call(reapplication()))


@pytest.mark.parametrize("timeout", [0.2, 10])
def test_unanswered_lookup_admits_the_write(tmp_path, cluster, timeout):
    cluster.answering.clear()
    with running(tmp_path, cluster=cluster, timeout=timeout) as site:
        assert is_admitted_silently(site.call(reapplication()))
        cluster.answering.set()


def test_overload_admits_the_write(tmp_path, cluster):
    cluster.answering.clear()
    with running(tmp_path, cluster=cluster, concurrency=1) as site, ThreadPoolExecutor(1) as pool:
        pool.submit(site.call, creation())
        try:
            eventually(lambda: cluster.reviews)
            assert is_admitted_silently(site.call(reapplication()))
            assert "create drain-web-0" not in cluster.reviews
        finally:
            cluster.answering.set()
