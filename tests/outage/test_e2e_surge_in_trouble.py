"""Rollouts and failing probes during a drain, with Kubernetes' own controllers."""

import shlex

import pytest

from rules.model.policies import SURGE_RESPONDER
from tests.cli.check.bed import installed, without_usher
from tests.cli.check.pools import ZONE, Pool, is_healthy
from tests.controller.program import now_timestamp
from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain
from tests.outage.history import recording
from tests.outage.node_bound import evict, protect
from tools.generate.check_scene import REQUIRED

pytestmark = pytest.mark.e2e


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("usher")
    with without_usher() as cluster, installed(cluster, folder) as bed:
        # On a busy machine, a call that times out would be admitted.
        bed.register(lambda _kind, hook: hook | {"timeoutSeconds": 30})
        yield cluster


class OneNodePool(Pool):
    """The workload ``web`` on the only node, which is cordoned."""

    def __init__(self, cluster, replicas, pod=None, **options):
        super().__init__(cluster)
        self.add_node()
        self.deploy("web", replicas, pod, **options)
        self.cordon(self.nodes[0])
        self.wait_for_scheduler()
        self.age_pods()

    def replicas(self):
        return self.call("GET", self.path("deployments", "web"))["spec"]["replicas"]

    def change_template(self, **template):
        self.call("PATCH", self.path("deployments", "web"), {"spec": {"template": template}})

    def wait_for_surge(self, pods):
        eventually(lambda: len(self.pods("web")) == pods + 1, "surge has added a pod")

    def report_probe(self, pod, status):
        ready = {"type": "Ready", "status": status, "lastTransitionTime": now_timestamp()}
        body = {"status": {"startTime": "2020-01-01T00:00:00Z", "conditions": [ready]}}
        self.call("PATCH", self.path("pods", pod["metadata"]["name"]) + "/status", body)

    def events(self, reason):
        return self.call("GET", self.path("events") + f"?fieldSelector=reason%3D{reason}")["items"]


def test_broken_rollout_keeps_its_pods_and_the_drain_names_the_way_out(cluster, tmp_path):
    pool = OneNodePool(cluster, 3, responder=SURGE_RESPONDER)
    pool.budget("web", maxUnavailable=1)
    with recording(pool) as history:
        drain = KubectlDrain(pool.node(0), tmp_path)
        pool.wait_for_surge(3)
        pool.change_template(spec={"nodeSelector": {"test.usher.dev/missing": "true"}})
        eventually(lambda: "kubectl rollout undo" in drain.text, "the drain names the rollout")
        events = eventually(lambda: pool.events("ReplicaKeptForRollout"), "an Event names it")
        assert all("kubectl rollout undo" in each["message"] for each in events)
        assert (history.fewest_ready["web"], pool.replicas()) == (3, 4)

        command = drain.text.rpartition("run: kubectl ")[2].splitlines()[0]
        cluster.plane.kubectl(*shlex.split(command), check=True)
        pool.add_node()
        drain.wait()
        pool.wait_for_workload("web")
        history.catch_up(pool, "web")
    assert history.fewest_ready["web"] >= 2
    eventually(lambda: pool.replicas() == 3, "the replicas are restored")


def test_replacement_without_a_node_does_not_hold_up_a_rollout(cluster, tmp_path):
    """A second pod fits nowhere, so the rollout must delete the first, as its strategy allows."""
    term = {"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": "web"}}}
    alone = {"affinity": {"podAntiAffinity": {REQUIRED: [term]}}}
    pool = OneNodePool(cluster, 1, alone, strategy={"rollingUpdate": {"maxUnavailable": 1}})
    pool.add_node()
    protect(pool, "web", atMost="30m", keepAvailable=True)
    drain = KubectlDrain(pool.node(0), tmp_path)
    pool.wait_for_surge(1)
    pool.change_template(metadata={"labels": {"version": "2"}})
    drain.wait()
    assert pool.wait_for_workload("web") == 1
    assert pool.pods("web")[0]["metadata"]["labels"]["version"] == "2"


def test_only_pod_keeps_its_surge_while_its_probe_fails(cluster, tmp_path):
    pool = OneNodePool(cluster, 1)
    (old,) = pool.pods("web")
    protect(pool, "web", atMost="30m", keepAvailable=True)
    drain = KubectlDrain(pool.node(0), tmp_path)
    pool.wait_for_surge(1)
    pool.report_probe(old, "False")
    calls = drain.count("will retry")
    eventually(lambda: drain.count("will retry") >= calls + 2, "the drain is denied twice more")
    assert (pool.replicas(), pool.events("NoReplacement")) == (2, [])
    pool.add_node()
    drain.wait()
    assert pool.wait_for_workload("web") == 1


def test_members_that_the_drain_makes_unready_stay_and_a_broken_pod_goes(cluster):
    """The members are called one after the other, as when each has a node of its own."""
    pool = OneNodePool(cluster, 3, kind="statefulsets", podManagementPolicy="Parallel")
    first, *others = pool.pods("web")
    protect(pool, "web", atMost="30m", keepAvailable=True)
    eventually(lambda: evict(pool, first).ok, "the first member has a turn")
    for pod in others:
        pool.report_probe(pod, "False")
    for pod in others:
        assert evict(pool, pod).code == 429
        eventually(lambda pod=pod: "turned unready" in evict(pool, pod).message, "it is held")

    pool.add_node()
    pool.report_probe(others[0], "True")
    eventually(lambda: sum(map(is_healthy, pool.pods("web"))) == 2, "the first member is back")
    assert evict(pool, others[0]).code == 429
    eventually(lambda: evict(pool, others[1]).ok, "the only unready member can go")

    broken = OneNodePool(cluster, 2)
    protect(broken, "web", atMost="30m", keepAvailable=True)
    for pod in broken.pods("web"):
        broken.report_probe(pod, "False")
    for pod in broken.pods("web"):
        # A real call that reads a cached copy of the pod, still ready, would start a hold.
        eventually(lambda pod=pod: evict(broken, pod, "?dryRun=All").ok, "the gate sees the probe")
        assert evict(broken, pod).ok
