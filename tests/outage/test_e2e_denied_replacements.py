"""Drains during which a quota denies every new pod, with Kubernetes' own controllers."""

import os
import re
import subprocess
from contextlib import ExitStack
from functools import partial

import pytest

from controller.prompts.advice import advice_for_denial, advice_for_new_replica_set
from drain.objects.key import Key
from rules.model.policies import SURGE_RESPONDER
from tests.cli.check.bed import installed, without_usher
from tests.cli.check.pools import Pool
from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain
from tests.outage.history import recording
from tests.outage.node_bound import evict, protect
from tests.outage.owner_changes import ChangingPool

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

    def lengthen_backoff(self, resource):
        """Each change of a ReplicaSet or StatefulSet that lacks a pod doubles its delay."""
        for number in range(30):
            for each in self.call("GET", self.path(resource))["items"]:
                change = {"metadata": {"annotations": {"test.usher.dev/change": str(number)}}}
                self.call("PATCH", self.path(resource, each["metadata"]["name"]), change)

    def lift_quota(self):
        self.call("DELETE", self.path("resourcequotas", "pods"))
        eventually(lambda: not self._denies_pods(), "the quota is gone")

    def has_trace_of_a_prompt(self):
        return any(re.search("usher.(dev/)?retry", str(pod)) for pod in self.pods("web"))

    def run(self, command):
        plane = self.cluster.plane
        environment = {"KUBECONFIG": str(plane.kubeconfig()), "HOME": str(plane.folder)}
        environment["PATH"] = f"{plane.binary('kubectl').parent}:{os.environ['PATH']}"
        subprocess.run(["sh", "-c", command], env=environment, check=True)

    def replicas(self):
        return self.call("GET", self.path(self.kind, "web"))["spec"]["replicas"]

    def scale(self, replicas):
        self.call("PATCH", self.path(self.kind, "web") + "/scale", {"spec": {"replicas": replicas}})


def handed_over_pair(cluster):
    return FullPool(cluster, 2, responder=SURGE_RESPONDER)


def scaled_up_deployment(cluster):
    pool = FullPool(cluster, 1)
    pool.scale(2)
    pool.lengthen_backoff("replicasets")
    return pool


def scaled_up_stateful_set(cluster):
    pool = FullPool(cluster, 1, "statefulsets")
    pool.scale(2)
    pool.lengthen_backoff("statefulsets")
    return pool


def test_last_ready_pod_stays_until_the_quota_allows_another(cluster, tmp_path_factory):
    """The first drain names the quota only after a minute, so all pods have stayed that long.

    By then, two of the controllers would not retry for many minutes without Usher's prompts.
    """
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
            eventually(lambda pool=pool: not pool.has_trace_of_a_prompt(), "no prompt is left")
            pool.lift_quota()
        for pool, history, drain in drains:
            drain.wait()
            pool.wait_for_workload("web", pool.kind)
            history.catch_up(pool, "web")
            assert (history.fewest_ready["web"], pool.replicas()) == (1, 2)


def test_command_in_the_message_ends_the_backoff(cluster):
    """A ReplicaSet that has no pod gets the annotation from its Deployment."""
    old, stateful = scaled_up_deployment(cluster), scaled_up_stateful_set(cluster)
    new = FullPool(cluster, 1)
    restart = {"spec": {"template": {"metadata": {"annotations": {"restarted": "now"}}}}}
    new.call("PATCH", new.path("deployments", "web"), restart)
    eventually(lambda: len(new.call("GET", new.path("replicasets"))["items"]) == 2, "a rollout")
    new.lengthen_backoff("replicasets")
    messages = {new: advice_for_new_replica_set(Key(new.namespace, "Deployment/web"))}
    for pool in (old, stateful):
        (owner,) = pool.pods("web")[0]["metadata"]["ownerReferences"]
        name = f"{owner['kind']}/{owner['name']}"
        messages[pool] = advice_for_denial("denied", pool.namespace, name)
    for pool, message in messages.items():
        before = {pod["metadata"]["name"] for pod in pool.pods("web")}
        pool.lift_quota()
        pool.run(message.partition("retry with: ")[2])
        eventually(partial(has_new_pod, pool, before), "the controller creates the pod")


def has_new_pod(pool, before):
    return {pod["metadata"]["name"] for pod in pool.pods("web")} - before


def test_single_replica_in_a_rollout_is_not_left_to_its_pdb(cluster, tmp_path):
    pool = ChangingPool(cluster, "deployments", 1)
    pool.budget("web", maxUnavailable=1)
    protect(pool, "web", atMost="10m", keepAvailable=True)
    with recording(pool) as history:
        pool.restart()
        eventually(partial(has_new_pod, pool, {pool.old_pods[0]["metadata"]["name"]}), "a rollout")
        KubectlDrain(pool.node(0), tmp_path).wait()
        pool.wait_for_workload("web")
        history.catch_up(pool, "web")
    assert history.fewest_ready["web"] == 1


def test_prompts_go_on_after_the_drain_has_stopped(cluster):
    pool = FullPool(cluster, 2)
    first, second = pool.pods("web")
    protect(pool, "web", atMost="10m", keepAvailable=True)
    eventually(lambda: evict(pool, first).ok, "the first pod has a turn")
    pool.lengthen_backoff("replicasets")

    def version():
        evict(pool, second)
        pod = pool.call("GET", pool.path("pods", second["metadata"]["name"]))
        return pod["metadata"]["resourceVersion"]

    before = version()
    eventually(lambda: version() != before, "Usher prompts the ReplicaSet")
    pool.uncordon(pool.nodes[0])
    hold = pool.path("evictionholds", second["metadata"]["uid"])
    eventually(lambda: not cluster.api("GET", hold).ok, "the drain is given up")
    known = {pod["metadata"]["name"] for pod in (first, second)}
    pool.lift_quota()
    eventually(partial(has_new_pod, pool, known), "the pod returns", patience=90)


def test_policy_keeps_an_only_pod_for_longer_than_the_timeout_of_surge(cluster, tmp_path):
    pool = Pool(cluster)
    pool.add_node()
    pool.deploy("web", 1)
    pool.cordon(pool.nodes[0])
    pool.wait_for_scheduler()
    protect(pool, "web", atMost="10m", keepAvailable=True)
    with recording(pool) as history:
        drain = KubectlDrain(pool.node(0), tmp_path)
        eventually(lambda: drain.count("to be scheduled") >= 5, "20 seconds have passed")
        pool.add_node()
        drain.wait()
        pool.wait_for_workload("web")
        history.catch_up(pool, "web")
    assert history.fewest_ready["web"] == 1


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
        pool.patch_pods("web", {"annotations": {"test.usher.dev/quota": "lifted"}})
        drain.wait()
        pool.wait_for_workload("web")
        history.catch_up(pool, "web")
    assert (history.fewest_ready["web"], pool.replicas()) == (1, 2)
