"""Surge does no harm to the single replicas that ``keepAvailable`` gives it without being asked."""

import time

import pytest

from controller.add_ons.surge.scale_up_delay import SCALE_UP_DELAY
from tests.controller.add_ons.surge import bans
from tests.controller.add_ons.surge.bed import Scheduler, Shop
from tests.controller.rights import CONTROLLER
from tests.e2e.api import APPLY, MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.gate.scene import controlled, gated
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.wait.scene import apply, policy_for
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import START_SECONDS
from tools.generate.rendering import containers, render

pytestmark = pytest.mark.e2e

VALUES = {"surge": {"enabled": True}, "serviceAccount": {"name": CONTROLLER.rpartition(":")[2]}}
DENIAL = "Usher may change nothing in a Deployment but its managedFields"
OWNER = {"apiVersion": "v1", "kind": "ConfigMap", "name": "other", "uid": "1"}
FORBIDDEN_CHANGES = [
    {"spec": {"template": {"spec": {"containers": [{"name": "c", "image": "other"}]}}}},
    {"spec": {"template": {"metadata": {"labels": {"team": "other"}}}}},
    {"spec": {"paused": True}},
    {"metadata": {"labels": {"team": "other"}}},
    {"metadata": {"annotations": None}},
    {"metadata": {"ownerReferences": [OWNER]}},
    {"metadata": {"finalizers": ["acme.io/stay"]}},
    {"metadata": {"generateName": "other"}},
]


class Single(Shop):
    """A Deployment of one ready pod under ``keepAvailable``, and an empty node."""

    def __init__(self, cluster, at_most="1h", labels=None, annotations=None):
        super().__init__(cluster)
        apply(self, policy_for(self, {"atMost": at_most, "keepAvailable": True}))
        self.metadata = {
            "labels": {"app": "web"} | (labels or {}),
            "annotations": annotations or {},
        }
        self.apply_deployment(1)
        (pod,) = eventually(
            lambda: [each for each in self.pods() if "nodeName" in each["spec"]], "it has a node"
        )
        self.old = pod["metadata"]["name"]
        self.set_ready("True")
        eventually(lambda: "keep its" in self.evict(self.old, "?dryRun=All").message, "it applies")
        self.open()

    def apply_deployment(self, replicas):
        template = {
            "metadata": self.metadata,
            "spec": {"containers": [{"name": "c", "image": "c"}]},
        }
        selector = {"matchLabels": {"app": "web"}}
        document = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}}
        document["spec"] = {"replicas": replicas, "selector": selector, "template": template}
        path = self.path("deployments", "web") + "?fieldManager=helm"
        self.call("PATCH", path, document, content_type=APPLY)

    def set_ready(self, value, pod=""):
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": value}]}
        self.patch(self.path("pods", pod or self.old, "status"), {"status": status})

    def crash(self):
        state = {"waiting": {"reason": "CrashLoopBackOff"}}
        container = {"name": "c", "image": "c", "imageID": "", "restartCount": 3, "state": state}
        status = {"conditions": [{"type": "Ready", "status": "False"}]}
        status["containerStatuses"] = [container | {"ready": False}]
        self.patch(self.path("pods", self.old, "status"), {"status": status})

    def names(self):
        return {pod["metadata"]["name"] for pod in self.pods()}

    def annotations(self, pod):
        return self.get("pods", pod)["metadata"].get("annotations", {})

    def wait_for_replacement(self):
        (name,) = eventually(lambda: self.names() - {self.old}, "the replacement exists")
        return name

    def wait_until_undone(self):
        eventually(lambda: self.nothing_is_left() and len(self.pods()) == 1, "the surge is undone")
        assert self.replicas() == 1

    def patch_as_usher(self, changes):
        path = self.path("deployments", "web") + "?dryRun=All"
        return self.cluster.api(
            "PATCH", path, changes, content_type=MERGE_PATCH, identity=CONTROLLER
        )

    def wait_for_admission_policy(self):
        eventually(lambda: not self.patch_as_usher(FORBIDDEN_CHANGES[0]).ok, "it is in effect")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    chart = render(VALUES)
    arguments = [word for each in containers(chart.all("Deployment")) for word in each["args"]]
    flags = [word for word in arguments if word.startswith("--surge")]
    with (
        gated(Mode.CRD_1_30, VALUES, workloads=True) as (cluster, _),
        Scheduler(cluster).running(),
        controlled(cluster, tmp_path_factory.mktemp("controller"), *flags),
    ):
        yield cluster


def test_usher_can_change_only_the_managed_fields_of_a_deployment(cluster):
    shop = Single(cluster)
    shop.wait_for_admission_policy()
    for changes in FORBIDDEN_CHANGES:
        assert DENIAL in shop.patch_as_usher(changes).message, changes
    assert shop.patch_as_usher({"metadata": {"managedFields": [{}]}}).ok


def spec_owners(deployment):
    entries = deployment["metadata"]["managedFields"]
    return {each["manager"]: each["fieldsV1"].get("f:spec") for each in entries}


def test_drain_leaves_the_spec_unchanged_and_replicas_without_a_field_manager(cluster, tmp_path):
    shop = Single(cluster)
    shop.wait_for_admission_policy()
    before, version = shop.get("deployments", "web"), shop.version()
    KubectlDrain(shop, tmp_path).wait()
    shop.wait_until_settled(1)
    assert shop.course(version) == (1, 1)
    after, owners = shop.get("deployments", "web"), spec_owners(before)
    del owners["helm"]["f:replicas"]
    assert (after["spec"], spec_owners(after)) == (before["spec"], owners)
    shop.apply_deployment(3)


TOOLS = [KubectlDrain, pytest.param(UsherDrain, marks=pytest.mark.exhaustive)]


@pytest.mark.parametrize("tool", TOOLS)
def test_pod_that_opts_out_is_evicted_without_a_surge(cluster, tmp_path, tool):
    shop = Single(cluster, labels={"usher.dev/surge": "false"})
    generation = shop.get("deployments", "web")["metadata"]["generation"]
    tool(shop, tmp_path).wait()
    assert shop.get("deployments", "web")["metadata"]["generation"] == generation


@pytest.mark.parametrize("tool", TOOLS)
@pytest.mark.parametrize("cause", ["crash", pytest.param("atMost", marks=pytest.mark.exhaustive)])
def test_replacement_that_is_still_starting_is_kept_when_surge_gives_up(
    cluster, tmp_path, cause, tool
):
    shop = Single(cluster, "20s" if cause == "atMost" else "1h", annotations={START_SECONDS: "inf"})
    drain = tool(shop, tmp_path)
    replacement = shop.wait_for_replacement()
    if cause == "crash":
        # A creationTimestamp has whole seconds, and the ReplicaSet's next pod must be younger.
        time.sleep(1)
        shop.crash()
    drain.wait()
    shop.wait_until_undone()
    assert shop.names() == {replacement}
    assert shop.annotations(replacement) == {START_SECONDS: "inf"}


def test_stopped_drain_keeps_both_pods_and_the_next_run_needs_no_other_replacement(
    cluster, tmp_path
):
    shop = Single(cluster, annotations={START_SECONDS: "inf"})
    version, uid = shop.version(), shop.get("pods", shop.old)["metadata"]["uid"]
    hold = f"/apis/usher.dev/v1alpha1/namespaces/{shop.namespace}/evictionholds/{uid}"

    def status():
        return shop.call("GET", hold).body["status"]

    drain = UsherDrain(shop, tmp_path)
    replacement = shop.wait_for_replacement()
    drain.interrupt()
    eventually(lambda: not shop.marked(), "surge no longer marks the pod for its scale-down")
    assert status()["clocks"]["policies"]

    shop.set_ready("True", replacement)
    eventually(lambda: not status().get("clocks"), "the ready replacement resets the clock")
    assert shop.names() == {shop.old, replacement}
    assert status()["workload"]["protection"] == "Surge"

    UsherDrain(shop, tmp_path).wait()
    shop.wait_until_undone()
    assert shop.names() == {replacement}
    assert shop.course(version) == (1, 1)


@pytest.mark.exhaustive
def test_replacement_that_uses_up_the_pdb_does_not_block_the_drain(cluster, tmp_path):
    shop = Single(cluster, "20s", annotations={START_SECONDS: "inf"})
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    shop.call(
        "POST", shop.path("poddisruptionbudgets"), {"metadata": {"name": "web"}, "spec": spec}
    )
    drain = KubectlDrain(shop, tmp_path)
    shop.wait_for_replacement()
    drain.wait()
    shop.wait_until_undone()


@pytest.mark.parametrize(("own", "delay"), [({}, "876543h"), ({SCALE_UP_DELAY: "9s"}, "876543h9s")])
def test_scale_up_delay_annotation_is_set_only_on_the_old_pod_and_only_during_the_surge(
    cluster, own, delay
):
    annotations = {START_SECONDS: "inf"} | own
    shop = Single(cluster, annotations=annotations)
    shop.ask()
    assert shop.annotations(shop.wait_for_replacement()) == annotations
    assert shop.annotations(shop.old)[SCALE_UP_DELAY] == delay
    shop.delete("evictionrequests", f"drain-{shop.old}")
    shop.wait_until_undone()
    assert shop.annotations(shop.old) == annotations


def test_banned_eviction_fails_the_drain_and_the_pod_stays(cluster, tmp_path):
    shop = Single(cluster)
    bans.ban(shop, "CREATE", "pods/eviction")
    drain = KubectlDrain(shop, tmp_path)
    eventually(drain.has_ended, "the drain ends")
    assert bans.MESSAGE in drain.text.splitlines()[-1]
    shop.cordon(shop.name, is_on=False)
    shop.wait_until_undone()
    assert shop.names() == {shop.old}


def test_drain_has_no_outage_if_only_ushers_controller_may_not_evict(cluster, tmp_path):
    shop = Single(cluster)
    shop.protect()
    bans.ban(shop, "CREATE", "pods/eviction", f'request.userInfo.username == "{CONTROLLER}"')
    version = shop.version()
    KubectlDrain(shop, tmp_path).wait()
    shop.wait_until_settled(1)
    assert shop.course(version).least_ready == 1
    shop.wait_for_message(f"pod-1-{shop.old}", bans.MESSAGE)


@pytest.mark.exhaustive
def test_drain_has_no_outage_if_the_replica_set_may_not_delete_the_pod(cluster, tmp_path):
    shop = Single(cluster)
    bans.ban(shop, "DELETE", "pods", "!has(oldObject.metadata.deletionTimestamp)")
    version = shop.version()
    KubectlDrain(shop, tmp_path).wait()
    shop.wait_until_settled(1)
    assert shop.course(version) == (1, 1)
    shop.wait_for_message(f"pod-1-{shop.old}", bans.MESSAGE)


@pytest.mark.exhaustive
def test_denied_scale_down_leaves_the_pod_to_its_caller_without_an_outage(cluster, tmp_path):
    shop = Single(cluster)
    bans.ban(shop, "UPDATE", "deployments/scale", "object.spec.replicas == 1")
    version = shop.version()
    shop.cordon(shop.name)
    eventually(lambda: "surge" in shop.evict(shop.old).message, "the surge is requested")
    shop.wait_for_evictor(shop.old, "the scale-down was denied")
    bans.lift_ban(shop)
    assert shop.ready() == 2
    KubectlDrain(shop, tmp_path).wait()
    shop.wait_until_settled(1)
    assert shop.course(version).least_ready == 1


def test_uncordoned_node_has_one_surge_at_a_time_across_namespaces(cluster):
    first, second = Single(cluster, annotations={START_SECONDS: "inf"}), Shop(cluster)
    template = {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"nodeName": first.name, "containers": [{"name": "c", "image": "c"}]},
    }
    second.deploy(template=template)
    apply(second, policy_for(second, {"atMost": "1h", "keepAvailable": True}))
    name = second.pods()[0]["metadata"]["name"]
    eventually(lambda: "keep its" in second.evict(name, "?dryRun=All").message, "it applies")
    eventually(lambda: "surge" in first.evict(first.old).message, "the first surge is requested")
    first.wait_for_replacement()
    eventually(lambda: "one of its pods at a time" in second.evict(name).message, "it is queued")
    assert second.replicas() == 1

    taint = {"key": "example.com/maintenance", "effect": "NoSchedule"}
    first.patch(f"/api/v1/nodes/{first.name}", {"spec": {"taints": [taint]}})
    eventually(lambda: second.evict(name).code != 429, "the taint lets both surges run")
    assert first.old in first.names()
