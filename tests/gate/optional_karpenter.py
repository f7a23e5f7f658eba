"""``keepAvailable`` under the real Karpenter. Only ``make test-autoscalers`` collects this file."""

from contextlib import contextmanager

import pytest

from tests.e2e.waiting import eventually, eventually_reach
from tests.gate.karpenter import (
    ALL_SIZES,
    DATABASE,
    DEPLOYMENTS,
    POD_COUNT,
    SINGLE_REPLICAS,
    Outcome,
    Pool,
    running,
    stays_true,
)
from tests.gate.scene import controlled, gated
from tests.wait.scene import apply, policy_for
from tools.controlplane import Mode

CHEAPEST = Outcome(nodes_launched=1, pods_created=POD_COUNT, outages={DATABASE: 1})
QUIET_SECONDS = 60
"""Karpenter looks for a consolidation every 10 seconds, and checks it again after 15."""


@pytest.fixture(scope="module")
def cluster():
    with gated(Mode.CRD_1_34, {"surge": {"enabled": True}}, workloads=True) as (cluster, _):
        cluster.plane.start_scheduler()
        yield cluster


@pytest.fixture(scope="module", autouse=True)
def restart_karpenter(cluster):
    with running(cluster, "karpenter", "--disable-leader-election") as restart:
        yield restart


@pytest.fixture
def controller(cluster, tmp_path):
    with controlled(cluster, tmp_path, "--surge") as program:
        yield program


@contextmanager
def started(*pools):
    """Run the pools' pods. Yield the names of the NodeClaims that they start on."""
    try:
        for pool in pools:
            pool.open()
        for pool in pools:
            eventually_reach(POD_COUNT, pool.ready_pods, "pods are ready")
        claims = {name for pool in pools for name in pool.claim_names()}
        assert len(claims) == len(pools)
        yield claims
    finally:
        for pool in pools:
            pool.close()


def protected_pool(cluster, at_most, **options):
    pool = Pool(cluster, **options)
    apply(pool, policy_for(pool, {"atMost": at_most, "keepAvailable": True}))
    return pool


def wait_until_replaced(pool, old_claims):
    eventually_reach(POD_COUNT, lambda: pool.outcome().pods_created, "pods are replaced")
    eventually(lambda: not old_claims & pool.claim_names(), "the old node is gone")
    eventually(pool.is_at_rest, "the pool is at rest")


@pytest.mark.usefixtures("controller")
@pytest.mark.parametrize(
    ("disrupt", "sizes"),
    [(Pool.drift, ALL_SIZES), (Pool.consolidate, (16,)), (Pool.expire, ALL_SIZES)],
    ids=["drift", "consolidation", "expiry"],
)
def test_deployments_stay_up_without_extra_nodes_or_pods(cluster, disrupt, sizes):
    plain, protected = Pool(cluster, sizes), protected_pool(cluster, "10m", sizes=sizes)
    with started(plain, protected) as old_claims, plain.observed(), protected.observed():
        disrupt(plain)
        disrupt(protected)
        wait_until_replaced(plain, old_claims)
        wait_until_replaced(protected, old_claims)
        is_quiet = stays_true(protected.is_at_rest, QUIET_SECONDS)
        without, with_policy = plain.outcome(), protected.outcome()
    print(f"without a policy: {without}\nwith keepAvailable: {with_policy}")
    assert without.outages.keys() == {*DEPLOYMENTS, DATABASE}
    # No drain can cost less. On a busy machine, a plain one sometimes launches a second node.
    assert with_policy == CHEAPEST
    assert is_quiet


def test_surge_finishes_although_a_restarted_karpenter_stops_retrying_evictions(
    cluster, restart_karpenter, tmp_path
):
    """A restart empties Karpenter's eviction queue, and it adds no marked pod to that."""
    pool = protected_pool(cluster, "10m", single_seconds=100)
    with (
        controlled(cluster, tmp_path, "--surge", "--gate-patience=70s"),
        started(pool) as old_claims,
        pool.observed(),
    ):
        pool.expire()
        eventually_reach(len(SINGLE_REPLICAS), pool.marked_pods, "pods are marked")
        eventually(lambda: all("nodeName" in each["spec"] for each in pool.list("pods")), "placed")
        restart_karpenter()
        earlier_calls = pool.evictions_called(429)
        wait_until_replaced(pool, old_claims)
        calls = pool.evictions_called(429) - earlier_calls
        # One call may have been in flight at the restart.
        assert not [pod for pod in calls if pod.startswith(SINGLE_REPLICAS) and calls[pod] > 1]
        assert pool.outcome() == CHEAPEST


def test_karpenter_removes_the_node_at_the_hold_time_limit_if_the_controller_dies(
    cluster, controller
):
    pool = protected_pool(cluster, "90s")
    with started(pool) as old_claims:
        pool.expire()
        eventually_reach(len(SINGLE_REPLICAS), pool.marked_pods, "pods are marked")
        controller.kill()
        assert old_claims <= pool.claim_names()
        eventually(lambda: not old_claims & pool.claim_names(), "the old node is gone")
