"""A rule requires a label on every kind, in a tenant's namespace and in Usher's.

Each remedy that Usher or the runbook prints is run as printed.
"""

import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cluster.own_objects import REMEDY
from rules.model.policies import POLICY_API_VERSION
from tests.chart.cluster import NAMESPACE, running_cluster
from tests.chart.holds import NO_DIALING, Pods
from tests.chart.release import MERGE_PATCH, QUICK, SECRET, Release
from tests.chart.scene import ROLES, Scene
from tests.e2e.waiting import eventually
from tests.patience import PATIENCE
from tools import ROOT
from tools.controlplane import Mode, binary_path

pytestmark = pytest.mark.e2e

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
DENIAL = "the label team is required"
RUNBOOK = (ROOT / "docs/incidents.md").read_text().partition("## Rejected objects")[2]
LABEL_EXISTING, SET_COMMON_LABELS, *_ = re.findall(r"```sh\n(.*?)```", RUNBOOK, re.DOTALL)
EVICT_NOW = f"usher evict -n shop --deadline 1s --then-evict --force --timeout {PATIENCE}s"
RELEASE_ALL = "kubectl annotate evictionholds --all -n shop usher.dev/release=true"


def rule(groups, *resources):
    every = {"apiVersions": ["*"], "operations": ["CREATE", "UPDATE"], "scope": "Namespaced"}
    return every | {"apiGroups": groups, "resources": resources}


class Shop(Pods):
    """A tenant of a cluster in which Usher runs."""

    def __init__(self, cluster):
        self.scene = Scene(cluster, "shop")
        super().__init__(cluster, "shop")
        programs = cluster.folder / "bin"
        programs.mkdir()
        (programs / "kubectl").symlink_to(cluster.plane.binary("kubectl"))
        (programs / "helm").symlink_to(binary_path("helm"))
        self._environment = {
            "PATH": f"{programs}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "HOME": str(cluster.folder),
            "KUBECONFIG": str(cluster.plane.kubeconfig()),
        }
        for app, limit in (("brief", "2s"), ("long", "1h")):
            policy = {
                "apiVersion": POLICY_API_VERSION,
                "kind": "ResponderPolicy",
                "metadata": {"name": app, "labels": {"team": "shop"}},
                "spec": {"podSelector": {"matchLabels": {"app": app}}, "wait": {"atMost": limit}},
            }
            path = f"/apis/{POLICY_API_VERSION}/namespaces/shop/responderpolicies"
            cluster.call("POST", path, policy)

    def run(self, script, code=0):
        """Run a script that must exit with ``code``, and return all that it prints."""
        done = subprocess.run(
            ["bash", "-ec", script],
            cwd=ROOT,
            env=self._environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def add(self, name, **more):
        """Create a pod, and wait until the gate protects it."""
        self.create(name, team="shop", **more)
        self.wait_for(name, 429)

    def hold(self, name):
        self.add(name, app="long")
        eventually(lambda: self.evict(name) and name in self.held(), f"{name} has a hold")

    def wait_for_rejection(self, name):
        eventually(lambda: self.evict(name) and DENIAL in self.answer["message"], "the rule denies")
        assert REMEDY in self.answer["message"]


def require_label(cluster, *exempt):
    names = {"key": "kubernetes.io/metadata.name", "operator": "In", "values": ["shop", NAMESPACE]}
    policy = {
        "matchConstraints": {
            "namespaceSelector": {"matchExpressions": [names]},
            "resourceRules": [rule(["*"], "*")],
            "excludeResourceRules": exempt,
        },
        "validations": [
            {"expression": "object.metadata.?labels.?team.hasValue()", "message": DENIAL}
        ],
    }
    binding = {"policyName": "team", "validationActions": ["Deny"]}
    for kind, spec in (("policies", policy), ("policybindings", binding)):
        body = {"metadata": {"name": "team"}, "spec": spec}
        cluster.call("POST", f"{ADMISSION}/validatingadmission{kind}", body)
    probe = f"/api/v1/namespaces/{NAMESPACE}/configmaps?dryRun=All", {"metadata": {"name": "probe"}}
    eventually(lambda: DENIAL in str(cluster.plane.request("POST", *probe)), "the rule applies")


@pytest.fixture
def cluster(tmp_path):
    with running_cluster(Mode.CRD_1_34, tmp_path, arguments=NO_DIALING) as cluster:
        yield cluster


@pytest.fixture
def shop(cluster):
    # The default drainSeconds keeps calls from failing while the upgrade replaces the pod.
    Release(cluster).install(ROLES | QUICK | {"replicas": 1})
    cluster.await_rollout()
    shop = Shop(cluster)
    shop.run("usher leader --lease-namespace usher-system")
    return shop


def test_hung_drain_ends_once_common_labels_has_the_label(cluster, shop):
    shop.hold("early")
    shop.add("job", app="brief")
    shop.add("db-0", responder=True)
    require_label(cluster)
    shop.wait_for_rejection("job")
    shop.wait_for_rejection("db-0")

    with ThreadPoolExecutor(1) as thread:
        shop.run("kubectl cordon shop")
        drain = thread.submit(shop.drain, f"--timeout={2 * PATIENCE}s")
        assert shop.run("usher status node/shop").count("and reports no error") == 2
        assert DENIAL in shop.run(RELEASE_ALL, 1)
        shop.run(LABEL_EXISTING)
        shop.run(RELEASE_ALL)
        eventually(lambda: shop.names() == {"job", "db-0"}, "only the released pod goes")

        shop.run(SET_COMMON_LABELS)
        shop.scene.finish(shop.scene.await_turn("db-0"))
        code, errors = drain.result()
    assert (code, shop.names()) == (0, set()), errors

    shop.hold("urgent")
    shop.run(f"{EVICT_NOW} urgent")
    assert shop.names() == set()
    assert "db-0" in shop.run("kubectl get events -n shop -l team=platform")


@pytest.mark.exhaustive
def test_emergency_commands_print_remedies_that_work(cluster, shop):
    shop.add("urgent", app="long")
    shop.add("job", app="long")
    require_label(cluster, rule(["*"], "events"))
    shop.wait_for_rejection("job")
    eventually(lambda: DENIAL in shop.run("usher status -A"), "the status quotes the rule")

    (label,) = re.findall(r"'(kubectl label .*?)'", shop.run("usher pause", 3))
    shop.run(label.replace("KEY=VALUE", "team=platform"))
    shop.run("usher pause")
    assert "resumed" in shop.run("usher resume")

    refusal = shop.run(f"{EVICT_NOW} urgent", 3)
    assert REMEDY in refusal
    (delete,) = re.findall(r"kubectl delete .*", refusal)
    shop.run(delete.replace("POD", "urgent"))
    assert shop.names() == {"job"}

    exempt = {"excludeResourceRules": [rule(["usher.dev", "lifecycle.k8s.io"], "*")]}
    path, patch = f"{ADMISSION}/validatingadmissionpolicies/team", {"matchConstraints": exempt}
    cluster.call("PATCH", path, {"spec": patch}, content_type=MERGE_PATCH)
    eventually(lambda: shop.evict("job") and "job" in shop.held(), "the hold is stored")
    assert DENIAL not in shop.run("usher status -A")
    shop.run(f"{EVICT_NOW} job")
    assert shop.names() == set()


@pytest.mark.exhaustive
def test_objects_from_before_the_rule_stay_writable_and_lost_ones_come_back(cluster, shop):
    shop.hold("early")
    require_label(cluster, rule(["apps"], "replicasets"))
    shop.run(f"kubectl label secrets -n {NAMESPACE} -l owner=helm team=platform")
    shop.run(SET_COMMON_LABELS)
    shop.run(f"usher leader --lease-namespace {NAMESPACE}")
    shop.run(f"{EVICT_NOW} early")
    assert shop.names() == set()

    shop.run(f"kubectl delete secret usher-tls -n {NAMESPACE} --wait=false")
    eventually(lambda: cluster.exists(SECRET), "the agent creates the Secret again")


@pytest.mark.exhaustive
def test_status_names_the_remedy_if_a_pod_has_a_request_but_no_hold(cluster, shop):
    shop.add("job", app="long")
    require_label(cluster, rule(["*"], "leases", "events", "evictionrequests", "evictions"))
    shop.run(f"{EVICT_NOW} --timeout 1s --keep-requests job", 1)
    shop.wait_for_rejection("job")
    eventually(lambda: REMEDY in shop.run("usher status -A"), "the status has the remedy")
