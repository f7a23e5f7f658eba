"""Surge with the real scheduler. The timeout is longer than any wait, so no test ends by it."""

import json
import os
import subprocess

import pytest

from tests.controller.add_ons.surge.bed import VALUES
from tests.controller.add_ons.surge.zones import NEVER_AVAILABLE, ZONE, Zones
from tests.e2e.api import APPLY
from tests.e2e.waiting import eventually
from tests.gate.scene import controlled, gated
from tests.gate.tools import KubectlDrain
from tools.controlplane import Mode, binary_path

pytestmark = pytest.mark.e2e

SELECTOR = {"matchLabels": {"app": "web"}}
ANTI_AFFINITY = {
    "podAntiAffinity": {
        "requiredDuringSchedulingIgnoredDuringExecution": [
            {"topologyKey": ZONE, "labelSelector": SELECTOR}
        ]
    }
}
SPREAD = {
    "maxSkew": 1,
    "topologyKey": ZONE,
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": SELECTOR,
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    values = VALUES | {"surge": {"enabled": True, "releaseReplicas": True}}
    flags = ("--surge", "--surge-timeout=15m", "--surge-release-replicas")
    with (
        gated(Mode.CRD_1_30, values, workloads=True) as (cluster, _),
        controlled(cluster, tmp_path_factory.mktemp("controller"), *flags),
    ):
        # The gate's probe pod would be scheduled onto a node that is drained.
        cluster.plane.kubectl("delete", "pods", "--all", "-A", "--force", check=True)
        cluster.plane.start_scheduler()
        yield cluster


@pytest.fixture
def shop(cluster):
    return Zones(cluster)


def test_draining_the_replacements_node_too_loses_no_ready_pod(shop):
    shop.deploy_one_on_first_node(5)
    shop.protect(least=5)
    shop.set_min_ready(NEVER_AVAILABLE)
    bystanders, version = shop.on(shop.far), shop.version()
    evictions = shop.ask()
    (replacement,) = eventually(lambda: shop.on(shop.other), "the replacement is starting")
    shop.cordon(shop.other)
    shop.cordon(shop.far, is_on=False)
    shop.request(shop.get("pods", replacement), "second-drain")
    eventually(lambda: len(shop.on(shop.far)) == 5, "the replacement has a replacement")
    shop.set_min_ready(0)
    shop.wait_until_drained([*evictions, f"pod-1-{replacement}"])
    shop.wait_until_settled(5)
    assert bystanders < shop.on(shop.far)
    assert shop.course(version).least_ready == 5
    assert "NoReplacement" not in shop.events("Pod")


@pytest.mark.parametrize("fails", ["before", "during"])
def test_surge_does_not_delete_an_unready_sibling(shop, fails):
    shop.deploy_one_on_first_node(4)
    shop.set_min_ready(NEVER_AVAILABLE)
    bystanders = shop.on(shop.far)
    sibling = min(bystanders)
    if fails == "before":
        shop.set_unready(sibling)
    (eviction,) = shop.ask()
    if fails == "during":
        eventually(lambda: shop.ready() == 5, "the replacement is ready")
        shop.cordon(shop.other)  # The fake kubelet would make the next pod ready in no time.
        shop.set_unready(sibling)
    shop.wait_for_message(eviction, f"pod {sibling} is not ready")
    shop.wait_until_drained([eviction])
    eventually(lambda: shop.nothing_is_left() and len(shop.pods()) == 4, "the surge is undone")
    assert (shop.replicas(), shop.on(shop.far)) == (4, bystanders)


@pytest.mark.parametrize(
    ("max_surge", "message"), [(0, "has maxSurge 0"), (1, "didn't match pod anti-affinity rules")]
)
def test_surge_gives_up_under_required_anti_affinity_and_the_drain_finishes(
    shop, tmp_path, max_surge, message
):
    strategy = {"rollingUpdate": {"maxSurge": max_surge, "maxUnavailable": 1}}
    shop.deploy(replicas=2, strategy=strategy, template=shop.template(affinity=ANTI_AFFINITY))
    (pod,), bystanders = shop.on(shop.name), shop.on(shop.far)
    shop.open()
    KubectlDrain(shop, tmp_path).wait()
    assert message in shop.wait_for_message(f"pod-1-{pod}", "Gave up: ")
    shop.wait_until_settled(2)
    assert (shop.placement(), shop.on(shop.far)) == (["a", "b"], bystanders)


def test_only_pod_waits_for_a_node_that_its_anti_affinity_allows(shop):
    shop.cordon(shop.far)
    shop.deploy(replicas=1, template=shop.template(affinity=ANTI_AFFINITY))
    version = shop.version()
    shop.open()
    (eviction,) = shop.ask()
    message = shop.wait_for_message(eviction, "didn't match pod anti-affinity rules")
    assert "to be scheduled" in message
    shop.cordon(shop.far, is_on=False)
    shop.wait_until_drained([eviction])
    shop.wait_until_settled(1)
    assert (shop.placement(), shop.course(version).least_ready) == (["b"], 1)


@pytest.mark.parametrize("taints", ["Ignore", "Honor"])
def test_hard_topology_spread_holds_after_the_drain(shop, taints):
    term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["b"]}]}
    prefer_b = [{"weight": 100, "preference": term}]
    template = shop.template(
        topologySpreadConstraints=[SPREAD | {"nodeTaintsPolicy": taints}],
        affinity={"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": prefer_b}},
    )
    shop.deploy(replicas=2, template=template)
    bystanders, version = shop.on(shop.far), shop.version()
    shop.open()
    # The node lifecycle controller, which does not run here, adds this taint to a cordoned node.
    taint = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
    shop.patch(f"/api/v1/nodes/{shop.name}", {"spec": {"taints": [taint]}})
    (eviction,) = shop.ask()
    shop.wait_until_drained([eviction])
    shop.wait_until_settled(2)
    assert (shop.placement(), shop.on(shop.far)) == (["a", "b"], bystanders)
    if taints == "Honor":
        assert shop.course(version).least_ready == 2
    else:
        shop.wait_for_message(eviction, "violate the topology spread constraint")


def test_helm_and_server_side_apply_can_change_the_counts_after_a_surge(shop, tmp_path):
    def helm_upgrade(replicas):
        spec = {"replicas": replicas, "selector": SELECTOR, "template": shop.template()}
        deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}}
        (chart / "templates/web.yaml").write_text(json.dumps(deployment | {"spec": spec}))
        command = ["upgrade", "--install", "--server-side=true", "-n", shop.namespace, "web", chart]
        env = {"HOME": str(tmp_path), "KUBECONFIG": str(shop.cluster.plane.kubeconfig())}
        subprocess.run([binary_path("helm"), *command], env=os.environ | env, check=True)

    def apply_autoscaler(minimum):
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
        autoscaler = {
            "apiVersion": "autoscaling/v2",
            "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": "web"},
            "spec": {"scaleTargetRef": target, "minReplicas": minimum, "maxReplicas": 5},
        }
        path = shop.path("horizontalpodautoscalers", "web") + "?fieldManager=gitops"
        return shop.call("PATCH", path, autoscaler, content_type=APPLY).body

    chart = tmp_path / "web"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("{apiVersion: v2, name: web, version: 1.0.0}")
    shop.cordon(shop.far)
    helm_upgrade(1)
    apply_autoscaler(1)
    shop.wait_until_settled(1)
    shop.open()
    shop.wait_until_drained(shop.ask())
    shop.wait_until_settled(1)
    eventually(lambda: "ReplacementReady" in shop.events("Deployment"), "the pod was replaced")
    helm_upgrade(3)
    assert shop.replicas() == 3
    assert apply_autoscaler(3)["spec"]["minReplicas"] == 3
