"""``wait.keepAvailable`` in a node pool upgrade, with the real scheduler and controllers.

Each drain tool has a pool with its own namespace and nodes. The pools share a cluster, and are
drained at the same time.
"""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from tests.chart.registration import grant
from tests.cli.check.bed import VALUES, Bed, serving, without_usher
from tests.controller.program import running
from tests.controller.rights import CONTROLLER
from tests.e2e.waiting import eventually
from tests.fakes.programs.load_balancer import running_service
from tests.outage.history import app_of, recording
from tests.outage.pool import BROKEN, HEALTHY, OldPool
from tools.generate.rendering import NAMESPACE

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

START_SECONDS = 4
ROLLOUT_START_SECONDS = 8
SLACK_SECONDS = 60
"""Allows for a leader change, the tool's retry and a busy machine. Surge times out after 600."""
CANNOT_STAY_UP = "stateful-one"


DRAINS = {
    "kubectl-node-by-node": OldPool.kubectl_node_by_node,
    "kubectl-all-at-once": OldPool.kubectl_all_at_once,
    "usher-drain": OldPool.usher_drain,
}


class Setup(NamedTuple):
    webhook_replicas: int = 2
    kills_controller: bool = True
    during_rollout: tuple[str, ...] = ()
    """The drains that begin during a rollout."""
    has_one_policy: bool = False
    limit_seconds: int = 20
    """``atMost`` for the broken workloads. Without ``has_one_policy``, the others keep the
    example's ten minutes, so that a slow machine cannot use up their time."""


SETUPS = [
    pytest.param(Setup(during_rollout=("kubectl-all-at-once",)), id="killed"),
    pytest.param(
        Setup(during_rollout=("kubectl-node-by-node", "usher-drain")),
        id="killed-with-other-rollouts",
    ),
    pytest.param(
        Setup(webhook_replicas=1, kills_controller=False, has_one_policy=True, limit_seconds=60),
        id="one-policy",
    ),
]


class Upgrade:
    """One pool whose pods are older than its policy."""

    def __init__(self, cluster, folder, setup, drain):
        self._drain = DRAINS[drain]
        self.has_rollout, self.limit_seconds = drain in setup.during_rollout, setup.limit_seconds
        self.pool = pool = OldPool(cluster, folder, HEALTHY | BROKEN, start_seconds=START_SECONDS)
        limit = f"{setup.limit_seconds}s"
        if setup.has_one_policy:
            pool.keep_available(atMost=limit)
        else:
            pool.keep_available("healthy", selecting(HEALTHY))
            pool.keep_available("broken", selecting(BROKEN), atMost=limit)
        self.predicted = pool.predicted_outages()
        self.history = self.future = None

    def run(self):
        with recording(self.pool) as self.history:
            if self.has_rollout:
                self.pool.start_rollout(HEALTHY.keys() - {CANNOT_STAY_UP}, ROLLOUT_START_SECONDS)
            self._drain(self.pool)
            self.pool.wait_until_settled(HEALTHY)
            self.history.catch_up(self.pool, CANNOT_STAY_UP)

    @property
    def has_held_a_pod(self):
        return self.history is not None and bool(self.history.hold_limits)


def selecting(apps):
    return {"matchExpressions": [{"key": "app", "operator": "In", "values": list(apps)}]}


@contextmanager
def webhook_replicas(cluster, folder, count):
    """Register one address, whose connections go to the replicas in turn."""
    with ExitStack() as stack:
        replicas, authority = [], None
        for number in range(count):
            own = folder / f"webhook-{number}"
            replica = serving(cluster, own, "--gate-mutating", authority=authority)
            replicas.append(stack.enter_context(replica))
            authority = replicas[0].authority
        service = stack.enter_context(running_service())
        service.backends = [each.port for each in replicas]
        bed = Bed(cluster, SimpleNamespace(port=service.port, authority=authority))
        # On a busy machine, a call that times out would be admitted.
        bed.register(lambda _kind, hook: hook | {"timeoutSeconds": 30})
        yield replicas


@pytest.fixture(scope="module", params=SETUPS)
def cluster_run(request, tmp_path_factory):
    """Start all upgrades, and kill the controller in the middle if the setup says so."""
    setup, folder = request.param, tmp_path_factory.mktemp("upgrades")
    flags = ("--surge", "--wait-limit=1h", f"--lease-namespace={NAMESPACE}")
    with without_usher() as cluster, ExitStack() as stack:

        def start_controller():
            controller = running(cluster, folder / "controller", *flags, identity=CONTROLLER)
            program = stack.enter_context(controller)
            program.wait_for_lead()
            return program

        cluster.install_definitions()
        grant(cluster, VALUES)
        replicas = stack.enter_context(webhook_replicas(cluster, folder, setup.webhook_replicas))
        controller = start_controller()
        threads = stack.enter_context(ThreadPoolExecutor(len(DRAINS)))
        made = threads.map(partial(Upgrade, cluster, folder, setup), DRAINS)
        upgrades = dict(zip(DRAINS, made, strict=True))
        for upgrade in upgrades.values():
            upgrade.future = threads.submit(upgrade.run)
        if setup.kills_controller:
            wait_for_the_middle(upgrades.values())
            controller.kill()
            start_controller()
        for upgrade in upgrades.values():
            upgrade.future.exception()
        yield SimpleNamespace(cluster=cluster, upgrades=upgrades, replicas=replicas)


def wait_for_the_middle(upgrades):
    """Return when every drain has been held, and a surge is in progress."""
    singles = [app for app, each in (HEALTHY | BROKEN).items() if each.is_single_deployment]
    eventually(lambda: all(each.has_held_a_pod for each in upgrades), "each drain is held")
    eventually(
        lambda: any(each.pool.replicas(app) == 2 for each in upgrades for app in singles),
        "a surge is in progress",
    )


@pytest.fixture(params=DRAINS)
def upgrade(request, cluster_run):
    """An upgrade whose drain has ended with exit code 0."""
    upgrade = cluster_run.upgrades[request.param]
    print(upgrade.pool.drain_output())
    upgrade.future.result()
    return upgrade


def test_only_the_workload_that_check_named_goes_down(upgrade):
    assert upgrade.history.went_down - BROKEN.keys() == {CANNOT_STAY_UP}
    assert upgrade.predicted == {CANNOT_STAY_UP: "accept"}


def test_at_most_a_quarter_of_a_workload_is_unavailable(upgrade):
    # A rollout's controller deletes pods on its own, without an eviction.
    allowance = 2 if upgrade.has_rollout else 1
    quarters = {"large": 2, "with-pdb": 1, "stateful-three": 1}
    for app, quarter in quarters.items():
        unavailable = len(HEALTHY[app].nodes) - upgrade.history.fewest_ready[app]
        assert unavailable <= allowance * quarter, app


def test_last_pod_of_a_broken_workload_is_held_until_its_time_limit_and_no_longer(upgrade):
    """The pod is evicted last, so it may also wait for the healthy workloads on its node."""
    history = upgrade.history
    for app in BROKEN:
        pods = {p["metadata"]["uid"]: p for p in upgrade.pool.first_pods if app_of(p) == app}
        last = max(pods, key=history.deletion_times.__getitem__)
        limit = min(history.hold_starts[last]) + upgrade.limit_seconds
        assert pytest.approx(limit, abs=2) in list(history.hold_limits[last]), app
        node = pods[last]["spec"]["nodeName"]
        others_left = max(history.last_deletions.get((node, each), 0) for each in HEALTHY)
        latest = min(max(limit, others_left), max(history.hold_limits[last]))
        assert limit - 2 <= history.deletion_times[last] <= latest + SLACK_SECONDS, app


def test_every_pod_has_moved_and_no_extra_replica_is_left(upgrade):
    pool = upgrade.pool
    assert {pod["metadata"]["uid"] for pod in pool.first_pods} <= set(
        upgrade.history.deletion_times
    )
    original = {app: len(workload.nodes) for app, workload in pool.workloads.items()}
    eventually(
        lambda: {app: pool.replicas(app) for app in original} == original,
        "each workload has its original number of replicas",
    )


def test_each_webhook_replica_answered_evictions(cluster_run):
    assert all(each.metric("usher_webhook_gate_calls_total") for each in cluster_run.replicas)


def test_without_the_policy_the_workloads_that_check_named_go_down(cluster_run, tmp_path):
    # No replacement becomes ready, so the result does not depend on the speed of the drain.
    pool = OldPool(cluster_run.cluster, tmp_path, HEALTHY, start_seconds="inf")
    pool.call("DELETE", pool.path("poddisruptionbudgets", "with-pdb"))
    predicted = pool.predicted_outages()
    with recording(pool) as history:
        pool.kubectl_all_at_once()
        eventually(lambda: history.went_down == HEALTHY.keys(), "every workload is down")
    assert predicted == dict.fromkeys(HEALTHY, "policy") | {CANNOT_STAY_UP: "accept"}
