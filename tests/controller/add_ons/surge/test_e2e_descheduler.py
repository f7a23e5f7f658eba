"""The real descheduler and scheduler balance two nodes under ``keepAvailable`` with surge."""

import pytest

from tests.controller.add_ons.surge.bed import VALUES, Shop, is_ready
from tests.e2e.waiting import eventually
from tests.gate.descheduler import run_descheduler
from tests.gate.scene import controlled, gated
from tests.wait.scene import apply, policy_for
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import START_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.needs_go]

SIZES = {f"single{number}": 1 for number in range(8)} | {"pair0": 2, "pair1": 2}
THRESHOLDS = {"thresholds": {"cpu": 20}, "targetThresholds": {"cpu": 50}}
"""A node has room for 16 pods. The descheduler moves those above 8 to a node with at most 3."""
PROFILE = {
    "pluginConfig": [{"name": "LowNodeUtilization", "args": THRESHOLDS}],
    "plugins": {"balance": {"enabled": ["LowNodeUtilization"]}},
}
EXCESS = 4
MAX_CYCLES = 12


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with (
        gated(Mode.CRD_1_34, VALUES, workloads=True) as (cluster, _),
        controlled(cluster, tmp_path_factory.mktemp("controller"), "--surge"),
    ):
        cluster.plane.start_scheduler()
        yield cluster


class UnevenPool(Shop):
    """One node with all pods, and an empty one."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self._add_node("full")
        for name, size in SIZES.items():
            container = {"name": "c", "image": "c", "resources": {"requests": {"cpu": "1"}}}
            template = {
                "metadata": {"labels": {"app": name}, "annotations": {START_SECONDS: "8"}},
                "spec": {"nodeSelector": {"pool": self.namespace}, "containers": [container]},
            }
            selector = {"matchLabels": {"app": name}}
            spec = {"replicas": size, "selector": selector, "template": template}
            self.call("POST", self.path("deployments"), {"metadata": {"name": name}, "spec": spec})
        eventually(self._is_calm, "all pods are ready")
        self._add_node("empty")

    def _add_node(self, prefix):
        name, labels = f"{prefix}-{self.namespace}", {"pool": self.namespace}
        self.cluster.plane.add_node(name, labels=labels, capacity={"cpu": "16"})
        eventually(lambda: is_ready(self.call("GET", f"/api/v1/nodes/{name}").body), "it is ready")

    def _is_calm(self):
        requests, pods = self.list("evictionrequests"), self.list("pods")
        active = [each["spec"] for each in requests if each["spec"]["intent"] == "Eviction"]
        leaving = {each["target"]["pod"]["uid"] for each in active}
        staying = [pod for pod in pods if is_ready(pod) and pod["metadata"]["uid"] not in leaving]
        return len(pods) == len(staying) == sum(SIZES.values()) and self.nothing_is_left()

    def balance(self):
        """Run cycles until the descheduler wants to evict no pod."""
        for _ in range(MAX_CYCLES):
            selector = f"pool={self.namespace}"
            log = run_descheduler(self.cluster.plane, PROFILE, nodeSelector=selector)
            if "Evicting pods from node" not in log:
                return
            eventually(self._is_calm, "the moved pods are ready")
        pytest.fail("the descheduler does not come to rest")


def test_descheduler_comes_to_rest_without_an_outage_and_moves_few_pods(cluster):
    plain = UnevenPool(cluster)
    version = plain.version()
    plain.balance()
    needed = plain.course(version).made
    assert needed >= EXCESS  # the scheduler may spread a pair back to the full node

    pool = UnevenPool(cluster)
    apply(pool, policy_for(pool, {"atMost": "10m", "keepAvailable": True}, cluster_wide=True))
    name = pool.pods("single0")[0]["metadata"]["name"]
    eventually(lambda: "keep its" in pool.evict(name, "?dryRun=All").message, "it applies")
    version = pool.version()
    pool.balance()
    assert EXCESS <= pool.course(version).made <= 2 * needed
    assert [app for app in SIZES if pool.course(version, app).least_ready == 0] == []
