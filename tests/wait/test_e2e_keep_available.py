"""``keepAvailable`` beside a PDB, an HPA and a stalled watch, its status, and the manual's steps.

tests/outage drains whole pools.
"""

import os
import subprocess
import tarfile
from contextlib import contextmanager
from functools import partial

import pytest
import yaml

from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.lifecycle.states import CANCELED
from rules.model.policies import POLICY_API_VERSION
from tests.chart.registration import registered
from tests.chart.released import CHART_760A0B45
from tests.controller.add_ons.surge.bed import VALUES, Scheduler, Shop
from tests.controller.program import now_timestamp
from tests.controller.rights import CONTROLLER
from tests.docs.answer import Answer
from tests.e2e.waiting import eventually
from tests.fakes.programs import velero
from tests.fakes.programs.faulty_proxy import Proxy
from tests.gate.scene import FIRST, controlled, gated, set_ready
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.wait.scene import BUSY, apply, hold_path, policy_for
from tools import ROOT
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

KEEP = {"atMost": "1h", "keepAvailable": True}
CLUSTER_POLICIES = "clusterresponderpolicies.usher.dev"
TEMPLATE = {
    "metadata": {"labels": {"app": "web"}},
    "spec": {"containers": [{"name": "c", "image": "c"}]},
}


@pytest.fixture(scope="module")
def bed():
    with (
        gated(Mode.CRD_1_30, VALUES, workloads=True) as (cluster, webhook),
        Scheduler(cluster).running(),
    ):
        yield cluster, webhook


@pytest.fixture(scope="module")
def cluster(bed):
    return bed[0]


def protect(shop):
    apply(shop, policy_for(shop, KEEP))
    name = shop.pods()[0]["metadata"]["name"]
    eventually(lambda: shop.evict(name, "?dryRun=All").message.count("keep its"), "it applies")


def test_single_replica_with_a_pdb_and_an_hpa_is_replaced_first(cluster, tmp_path):
    shops = {KubectlDrain: Shop(cluster), UsherDrain: Shop(cluster)}
    for shop in shops.values():
        shop.deploy(template=TEMPLATE)
        shop.protect()
        flags = ("-n", shop.namespace, "--min=1", "--max=3")
        cluster.plane.kubectl("autoscale", "deployment/web", *flags, check=True)
        protect(shop)
        shop.open()
    with controlled(cluster, tmp_path, "--surge"):
        version = shop.version()
        for drain in [tool(shop, tmp_path) for tool, shop in shops.items()]:
            drain.wait()
        for shop in shops.values():
            shop.wait_until_settled(1)
            assert shop.course(version) == (1, 1)
            assert shop.pods()[0]["spec"]["nodeName"] == shop.other


def test_policy_reports_surge_off_and_a_single_replica_goes_down_if_surge_is_disabled(
    cluster, tmp_path
):
    shop = Shop(cluster)
    shop.deploy(template=TEMPLATE)
    protect(shop)
    shop.open()
    path = f"/apis/{POLICY_API_VERSION}/namespaces/{shop.namespace}/responderpolicies"

    def reasons():
        (policy,) = shop.call("GET", path).body["items"]
        return [each["reason"] for each in policy.get("status", {}).get("conditions", ())]

    with controlled(cluster, tmp_path):
        eventually(lambda: reasons() == ["SurgeOff"], "the status names the cause")
        version = shop.version()
        KubectlDrain(shop, tmp_path).wait()
        shop.wait_until_settled(1)
    assert shop.course(version).least_ready == 0


def test_replicas_take_turns_under_a_pdb_that_another_workload_satisfies(cluster, tmp_path):
    shops = {KubectlDrain: Shop(cluster), UsherDrain: Shop(cluster)}
    for shop in shops.values():
        shop.deploy(replicas=2, template=TEMPLATE)
        shop.create_pod("worker", node=shop.other, labels={"app": "worker"})
        pdb = {"metadata": {"name": "all"}, "spec": {"minAvailable": 1, "selector": {}}}
        shop.call("POST", shop.path("poddisruptionbudgets"), pdb)
        shop.wait_for("poddisruptionbudgets", "all", lambda it: it["status"]["currentHealthy"] == 3)
        protect(shop)
    with controlled(cluster, tmp_path):
        version = shop.version()
        drains = [tool(shop, tmp_path) for tool, shop in shops.items()]
        for shop, drain in zip(shops.values(), drains, strict=True):
            eventually(partial(drain.count, "to keep Deployment/web available"), "a pod waits")
            shop.open()
        for shop, drain in zip(shops.values(), drains, strict=True):
            drain.wait()
            assert shop.course(version).least_ready == 2  # the worker and one replica


@contextmanager
def controller_behind_proxy(cluster, folder):
    """Yield a function that stalls the controller's watches of some resources."""
    with Proxy(cluster.plane) as proxy:

        def stall(*resources):
            proxy.mutes = lambda seen: seen.path.endswith(resources)

        kubeconfig = str(proxy.kubeconfig(folder, CONTROLLER))
        with controlled(cluster, folder, "--kubeconfig", kubeconfig):
            yield stall


def wait_for_denial(shop, pod, words):
    """Call as a drain tool would. The pod must not be evicted meanwhile."""

    def is_denied():
        answer = shop.evict(pod["metadata"]["name"])
        assert answer.code == 429, answer.message
        return words in answer.message

    eventually(is_denied, f"a denial says {words!r}")


def test_last_replica_stays_if_the_pod_watch_has_missed_that_the_other_broke(cluster, tmp_path):
    shop = Shop(cluster)
    shop.deploy(replicas=2, template=TEMPLATE)
    protect(shop)
    broken, last = shop.pods()
    with controller_behind_proxy(cluster, tmp_path) as stall:
        stall("/pods")
        set_ready(shop, broken["metadata"], is_ready=False)
        wait_for_denial(shop, last, f"pod {broken['metadata']['name']} is unavailable")


def test_replicas_take_turns_if_the_pdb_watch_has_missed_the_deletion_of_theirs(cluster, tmp_path):
    shop = Shop(cluster)
    shop.deploy(replicas=2, template=TEMPLATE)
    shop.protect(least=2)
    protect(shop)
    shop.cordon(shop.name)
    first, second = shop.pods()
    with controller_behind_proxy(cluster, tmp_path) as stall:
        for pod in (first, second):
            wait_for_denial(shop, pod, "disruption budget")
        stall("/poddisruptionbudgets")
        shop.delete("poddisruptionbudgets", "web")
        eventually(lambda: shop.evict(first["metadata"]["name"]).ok, "the first pod goes")
        wait_for_denial(shop, second, "is unavailable")


def test_no_responder_starts_under_a_pdb_that_the_watch_has_missed(cluster, tmp_path):
    shop = Shop(cluster)
    with controller_behind_proxy(cluster, tmp_path) as stall:
        pod = shop.run_pod("db-0", FIRST, labels={"app": "db"})
        shop.cordon(shop.name)
        stall("/poddisruptionbudgets")
        shop.protect("db")
        wait_for_denial(shop, pod, "PodDisruptionBudget db")
        assert shop.list("evictions") == []


def test_evictor_spares_a_pod_if_the_watch_has_missed_the_withdrawal(cluster, tmp_path):
    shop = Shop(cluster)
    with controller_behind_proxy(cluster, tmp_path) as stall:
        shop.request(shop.run_pod("db-0", FIRST), "nodes")
        shop.wait_for_turn("db-0")
        stall("/evictionrequests")
        shop.patch(shop.path("evictionrequests", "nodes"), {"spec": {"intent": "Withdrawn"}})
        shop.report("pod-1-db-0", FIRST, completionTime=now_timestamp())
        shop.wait_for_reason("evictions", "pod-1-db-0", CANCELED)
    assert "deletionTimestamp" not in shop.get("pods", "db-0")["metadata"]


def test_replica_on_a_local_volume_stays_while_a_policy_holds_its_neighbor(cluster, tmp_path):
    shop = Shop(cluster)
    disk = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    here = {"key": "kubernetes.io/hostname", "operator": "In", "values": [shop.name]}
    local = {
        "capacity": {"storage": "1Gi"},
        "local": {"path": "/data"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
    }
    volume = {"metadata": {"name": shop.name}, "spec": disk | local}
    shop.call("POST", "/api/v1/persistentvolumes", volume)
    bound = {"volumeName": shop.name, "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"metadata": {"name": "data"}, "spec": disk | bound}
    shop.call("POST", shop.path("persistentvolumeclaims"), claim)
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    shop.deploy(replicas=2, template=TEMPLATE | {"spec": TEMPLATE["spec"] | {"volumes": volumes}})
    runner = shop.run_pod("runner", labels={"app": "runner", "busy": "true"})
    apply(shop, app_policy(shop, "runner", wait=BUSY), app_policy(shop, "web", wait=KEEP))
    standby = shop.pods()[0]
    name = standby["metadata"]["name"]
    eventually(lambda: "keep its" in shop.evict(name, "?dryRun=All").message, "policies apply")
    shop.cordon(shop.name)
    with controlled(cluster, tmp_path):
        wait_until_runner_is_held(shop, query="")
        wait_for_denial(shop, standby, f"on its node, after pod {shop.namespace}/runner")
        shop.delete("pods", runner["metadata"]["name"])
        eventually(lambda: shop.evict(name).ok, "the standby goes")


def app_policy(shop, app, **spec):
    selector = {"podSelector": {"matchLabels": {"app": app}}}
    metadata = {"name": app, "namespace": shop.namespace}
    return policy_for(shop, None) | {"metadata": metadata, "spec": selector | spec}


def back_up_after_drains(shop, folder):
    """Save the namespace after one drain, and during a second one, which is then canceled."""
    shop.deploy(template=TEMPLATE)
    apply(
        shop,
        app_policy(shop, "db", responders=[{"name": FIRST, "priority": 9000}]),
        app_policy(shop, "runner", wait=BUSY),
        app_policy(shop, "web", wait=KEEP),
    )
    name = shop.pods()[0]["metadata"]["name"]
    eventually(lambda: "keep its" in shop.evict(name, "?dryRun=All").message, "policies apply")
    shop.open()
    KubectlDrain(shop, folder).wait()
    shop.wait_until_settled(1)

    database = shop.create_pod("db", node=shop.other, labels={"app": "db"})
    runner = shop.create_pod("runner", node=shop.other, labels={"app": "runner", "busy": "true"})
    assert FIRST in database["metadata"]["annotations"][RESPONDERS_ANNOTATION]
    shop.request(database, "nodes")
    shop.wait_for_turn("db")
    wait_until_runner_is_held(shop, query="")
    hold = hold_path(shop, runner)
    shop.patch(hold, {"metadata": {"annotations": {"usher.dev/release": "true"}}})
    backup = velero.back_up(shop.cluster, shop.namespace)
    shop.delete("evictionrequests", "nodes")
    shop.call("DELETE", hold)
    wait_until_runner_is_held(shop)
    return backup


def wait_until_runner_is_held(shop, query="?dryRun=All"):
    shop.wait_for("pods", "runner", lambda pod: pod["status"]["phase"] == "Running")
    eventually(lambda: shop.evict("runner", "?dryRun=All").code == 429, "the policy holds the pod")
    assert shop.evict("runner", query).code == 429


def requested_pods(shop):
    return {each["spec"]["target"]["pod"]["name"] for each in shop.list("evictionrequests")}


def test_namespace_saved_after_a_drain_is_restored_as_the_manual_says(bed, tmp_path):
    cluster, webhook = bed
    shop, excluded = Shop(cluster), velero.resources_excluded_by_the_manual()
    with (
        registered(cluster, webhook.usher, "MutatingWebhookConfiguration", **VALUES),
        controlled(cluster, tmp_path, "--surge"),
    ):
        backup = back_up_after_drains(shop, tmp_path)
        assert all(backup[resource][1] for resource in excluded)
        responders = shop.get("pods", "db")["metadata"]["annotations"][RESPONDERS_ANNOTATION]

        # Over the existing namespace, while a third drain waits for the runner.
        hold = hold_path(shop, shop.get("pods", "runner"))
        eventually(lambda: shop.evict("runner").code == 429 and cluster.api("GET", hold).ok, "held")
        assert velero.restore(cluster, backup, excluded, update=True) == {}
        assert "db" not in requested_pods(shop)
        assert "annotations" not in shop.call("GET", hold).body["metadata"]
        wait_until_runner_is_held(shop)

        # Control: without the manual's list, the canceled drain comes back.
        velero.restore(cluster, backup, (), update=True)
        assert "db" in requested_pods(shop)
        eventually(lambda: shop.evict("runner", "?dryRun=All").ok, "the old release applies")

        # Into a new namespace of the same name.
        path = f"/api/v1/namespaces/{shop.namespace}"
        labels = shop.call("DELETE", path).body["metadata"]["labels"]
        eventually(lambda: cluster.api("GET", path).code == 404, "the namespace is deleted")
        namespace = {"metadata": {"name": shop.namespace, "labels": labels}}
        shop.call("POST", "/api/v1/namespaces", namespace)
        assert velero.restore(cluster, backup, excluded) == {}
        shop.wait_until_settled(1)
        wait_until_runner_is_held(shop)
        annotations = shop.get("pods", "db")["metadata"]["annotations"]
        assert annotations[RESPONDERS_ANNOTATION] == responders
        assert shop.list("evictionrequests") == shop.list("evictions") == []

        # Control: without the manual's list, the restore fails.
        errors = velero.restore(cluster, backup, ())
        assert errors.keys() == {"evictions.lifecycle.k8s.io", "evictionrequests.lifecycle.k8s.io"}


def check_crds(cluster):
    """Run the manual's command that fails while a CRD is too old."""
    (command,) = Answer("../CHANGELOG.md", "Check the CRDs").blocks("sh")
    plane = cluster.plane
    path = f"{plane.binary('kubectl').parent}:{os.environ['PATH']}"
    environment = {"PATH": path, "KUBECONFIG": str(plane.kubeconfig()), "HOME": str(plane.folder)}
    return subprocess.run(
        ["bash", "-c", command], env=environment, capture_output=True, text=True, check=False
    )


def test_manual_finds_an_old_crd_that_drops_keep_available(cluster):
    shop = Shop(cluster)
    example = str(ROOT / "examples/policies/keep-available.yaml")
    cluster.plane.kubectl("apply", "-f", example, check=True)
    assert check_crds(cluster).returncode == 0

    with tarfile.open(CHART_760A0B45) as chart:
        old = chart.extractfile(f"usher/files/crds/{CLUSTER_POLICIES}.yaml").read()
    path = f"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/{CLUSTER_POLICIES}"
    shop.call("PUT", path, shop.call("GET", path).body | {"spec": yaml.safe_load(old)["spec"]})
    eventually(lambda: check_crds(cluster).returncode, "the step finds the old CRD")
    stored = f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies/keep-available"
    eventually(lambda: shop.call("GET", stored).body["spec"]["wait"] == {"atMost": "10m"}, "pruned")
