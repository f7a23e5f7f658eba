"""Drains during which a quota denies every new pod, with Kubernetes' own controllers."""

import re
from contextlib import ExitStack
from functools import partial

import pytest

from rules.policies import SURGE_RESPONDER
from tests.cli.check.bed import installed, without_usher
from tests.cli.check.pools import Pool
from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain
from tests.outage.history import recording
from tests.outage.node_bound import protect

pytestmark = pytest.mark.e2e

MISSING_POD = "one of its pods has not been replaced yet"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("usher")
    with without_usher() as cluster, installed(cluster, folder, "--surge-timeout", "10s") as bed:
        # On a busy machine, a call that times out would be admitted.
        bed.register(lambda _kind, hook: hook | {"timeoutSeconds": 30})
        yield cluster


class FullPool(Pool):
    """One workload on a cordoned node, an empty node, and a quota that allows no further pod."""

    def __init__(self, cluster, replicas, kind="deployments", **options):
        super().__init__(cluster)
        self.kind = kind
        self.add_node()
        self.deploy("web", replicas, kind=kind, **options)
        self.add_node()
        self.cordon(self.nodes[0])
        self.wait_for_scheduler()
        self.age_pods()
        hard = {"pods": "0"}
        quota = {"metadata": {"name": "pods"}, "spec": {"hard": hard}}
        self.call("POST", self.path("resourcequotas"), quota)
        status = {"status": {"hard": hard, "used": hard}}  # no quota controller runs
        self.call("PATCH", self.path("resourcequotas", "pods") + "/status", status)
        eventually(self._denies_pods, "the quota applies")

    def _denies_pods(self):
        pod = {"metadata": {"name": "new"}, "spec": {"containers": [{"name": "c", "image": "c"}]}}
        return not self.cluster.api("POST", self.path("pods") + "?dryRun=All", pod).ok

    def lift_quota(self):
        """Also change the workload's pods, so that its controller need not end its backoff."""
        self.call("DELETE", self.path("resourcequotas", "pods"))
        eventually(lambda: not self._denies_pods(), "the quota is gone")
        self.patch_pods("web", {"annotations": {"test.usher.dev/quota": "lifted"}})

    def replicas(self):
        return self.call("GET", self.path(self.kind, "web"))["spec"]["replicas"]

    def scale(self, replicas):
        self.call("PATCH", self.path(self.kind, "web") + "/scale", {"spec": {"replicas": replicas}})


def handed_over_pair(cluster):
    return FullPool(cluster, 2, responder=SURGE_RESPONDER)


def scaled_up_deployment(cluster):
    pool = FullPool(cluster, 1)
    pool.scale(2)
    return pool


def scaled_up_stateful_set(cluster):
    pool = FullPool(cluster, 1, "statefulsets")
    pool.scale(2)
    return pool


def test_last_ready_pod_stays_until_the_quota_allows_another(cluster, tmp_path_factory):
    """The first drain names the quota only after a minute, so all pods have stayed that long."""
    pools = [
        create(cluster)
        for create in (handed_over_pair, scaled_up_deployment, scaled_up_stateful_set)
    ]
    with ExitStack() as stack:
        drains = []
        for pool in pools:
            protect(pool, "web", atMost="10m", keepAvailable=True)
            history = stack.enter_context(recording(pool))
            drains.append((pool, history, KubectlDrain(pool.node(0), tmp_path_factory.mktemp("d"))))
        for pool, _, drain in drains:
            eventually(partial(names_the_quota, drain), "the drain names the quota", patience=180)
            pool.lift_quota()
        for pool, history, drain in drains:
            drain.wait()
            pool.wait_for_workload("web", pool.kind)
            history.catch_up(pool, "web")
            assert (history.fewest_ready["web"], pool.replicas()) == (1, 2)


def names_the_quota(drain):
    return re.search(f"{MISSING_POD}.*exceeded quota", drain.text)


@pytest.mark.parametrize("has_autoscaler", [False, True])
def test_surge_that_gets_no_replacement_leaves_the_pdb_open(cluster, tmp_path, has_autoscaler):
    pool = FullPool(cluster, 2, responder=SURGE_RESPONDER)
    pool.budget("web", maxUnavailable=1)
    if has_autoscaler:
        pool.autoscale("web", 2, 4)
    with recording(pool) as history:
        drain = KubectlDrain(pool.node(0), tmp_path)
        eventually(lambda: history.deletion_times, "the PDB lets one pod go", patience=120)
        pool.lift_quota()
        drain.wait()
        pool.wait_for_workload("web")
        history.catch_up(pool, "web")
    assert (history.fewest_ready["web"], pool.replicas()) == (1, 2)
