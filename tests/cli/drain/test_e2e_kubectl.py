"""Give the same situations to real kubectl and to Usher, and compare what happens."""

import json
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest

from rules.model.api import MIRROR_ANNOTATION
from tests.cli.drain.bed import Bed
from tests.cli.drain.terminal import Terminal
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, controlled, gated
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import START_SECONDS, STOP_SECONDS

pytestmark = pytest.mark.e2e

CONTAINERS = [{"name": "c", "image": "c"}]
WEB = {"app": "web"}
NEVER_STOPS = {STOP_SECONDS: "inf"}
ADMISSION = "/apis/admissionregistration.k8s.io/v1"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with (
        gated(Mode.CRD_1_30) as (cluster, _),
        controlled(cluster, tmp_path_factory.mktemp("controller")),
    ):
        yield cluster


class Scene(Bed):
    """Two nodes and a namespace. The first node runs the pod `web`."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.second = f"{self.node}-b"
        cluster.plane.add_node(self.second)
        for node in (self.node, self.second):
            self.users.patch(f"/api/v1/nodes/{node}", {"metadata": {"labels": {"pool": self.node}}})
        self.names = set()
        self.owners = self.owner("configmaps")
        self.pod("web", labels=WEB)

    def owner(self, resource, **body):
        body["metadata"] = {"name": "owner"}
        made = self.users.call("POST", self.users.path(resource), body).body
        kind = {key: made[key] for key in ("apiVersion", "kind")}
        return [{**kind, "name": "owner", "uid": made["metadata"]["uid"], "controller": True}]

    def pod(self, name="extra", spec=(), phase="Running", **metadata):
        body = {
            "metadata": {"name": name, "ownerReferences": self.owners, **metadata},
            "spec": {"containers": CONTAINERS, "nodeName": self.node, **dict(spec)},
        }
        self.users.call("POST", self.users.path("pods"), body)
        self.users.wait_for("pods", name, lambda pod: pod["status"]["phase"] == phase)
        self.names.add(name)

    def pdb(self, name="web", available=1, healthy=1):
        spec = {"minAvailable": available, "selector": {"matchLabels": WEB}}
        resource = "poddisruptionbudgets"
        self.users.call(
            "POST", self.users.path(resource), {"metadata": {"name": name}, "spec": spec}
        )
        self.users.wait_for(resource, name, lambda pdb: pdb["status"]["currentHealthy"] == healthy)

    def evict(self, name, query=""):
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        return self.cluster.api("POST", self.users.path("pods", name, "eviction") + query, body)

    def evicted(self):
        """Name the pods that are gone, and the terminating ones as NAME:GRACE_PERIOD."""
        pods = {pod["metadata"]["name"]: pod["metadata"] for pod in self.users.list("pods")}
        grace = "deletionGracePeriodSeconds"
        terminating = [f"{name}:{pod[grace]}" for name, pod in pods.items() if grace in pod]
        return " ".join(sorted([*(self.names - pods.keys()), *terminating]))

    def cordoned(self):
        nodes = self.users.call("GET", f"/api/v1/nodes?labelSelector=pool={self.node}").body
        return sum(node["spec"].get("unschedulable", False) for node in nodes["items"])


def bare(scene):
    scene.pod(ownerReferences=[])


def empty_dir(scene):
    scene.pod(spec={"volumes": [{"name": "data", "emptyDir": {}}]})


def daemon(scene):
    labels = {"app": "agent"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": CONTAINERS}}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    scene.pod(ownerReferences=scene.owner("daemonsets", spec=spec))


def mirror(scene):
    scene.pod(annotations={MIRROR_ANNOTATION: "hash"}, ownerReferences=[])


def finished(scene):
    scene.pod()
    scene.users.patch(scene.users.path("pods", "extra", "status"), {"status": {"phase": "Failed"}})


def pending(scene):
    scene.pod(phase="Pending", labels=WEB | {"new": "yes"}, annotations={START_SECONDS: "inf"})
    scene.pdb()


def never_stops(scene):
    scene.pod(annotations=NEVER_STOPS)


def second_node(scene):
    """Add a pod of another workload, which the drain cannot take for a standby of `web`."""
    scene.pod(spec={"nodeName": scene.second}, ownerReferences=scene.owner("secrets"))


def blocked_first_node(scene):
    second_node(scene)
    scene.pdb()


def two_pdbs(scene):
    scene.pdb("one", available=0)
    scene.pdb("two", available=0)


def user_is_denied(scene):
    name = scene.users.namespace
    rule = {
        "apiGroups": [""],
        "apiVersions": ["v1"],
        "operations": ["CREATE"],
        "resources": ["pods/eviction"],
    }
    expression = f"request.namespace != '{name}' || request.userInfo.username != 'admin'"
    policy = {
        "matchConstraints": {"resourceRules": [rule]},
        "validations": [{"expression": expression}],
    }
    binding = {"policyName": name, "validationActions": ["Deny"]}
    for kind, spec in (("policies", policy), ("policybindings", binding)):
        body = {"metadata": {"name": name}, "spec": spec}
        scene.users.call("POST", f"{ADMISSION}/validatingadmission{kind}", body)
    eventually(lambda: scene.evict("web", "?dryRun=All").code == 422, "the policy applies")


class Result(NamedTuple):
    ok: bool
    evicted: str = ""
    cordoned: int = 1


class Case(NamedTuple):
    arguments: str
    setup: Callable[[Scene], None] | None
    kubectl: Result
    usher: Result | None = None
    """Set only for the differences that ``usher drain --help`` lists."""


WEB_ONLY, BOTH = Result(ok=True, evicted="web"), Result(ok=True, evicted="extra web")
FAILED, REJECTED, NO_CHANGE = (
    Result(ok=False),
    Result(ok=False, cordoned=0),
    Result(ok=True, cordoned=0),
)
CASES = {
    "plain": Case("node/{0}", None, WEB_ONLY),
    "bare": Case("{0}", bare, FAILED, REJECTED),
    "force": Case("{0} --force", bare, BOTH),
    "force-false": Case("{0} --force --force=false", bare, FAILED, REJECTED),
    "emptydir": Case("{0} --force", empty_dir, FAILED, REJECTED),
    "delete-emptydir": Case("{0} --delete-emptydir-data", empty_dir, BOTH),
    "daemonset": Case("{0} --force", daemon, FAILED, REJECTED),
    "ignore-daemonsets": Case("--ignore-daemonsets=true {0}", daemon, WEB_ONLY),
    "mirror": Case("{0}", mirror, WEB_ONLY),
    "finished": Case("{0}", finished, BOTH, WEB_ONLY),
    "pending-under-pdb": Case("{0} --pod-selector new", pending, Result(ok=True, evicted="extra")),
    "pod-selector": Case("{0} --pod-selector app=web", bare, WEB_ONLY),
    "bad-pod-selector": Case("{0} --pod-selector =(", None, REJECTED),
    "pdb-allows": Case("{0}", lambda scene: scene.pdb(available=0), WEB_ONLY),
    "pdb-blocks": Case("{0} --timeout 2s", Scene.pdb, FAILED),
    "two-pdbs": Case("{0} --timeout 2s", two_pdbs, FAILED),
    "grace-and-skip-wait": Case(
        "{0} --grace-period=2 --skip-wait-for-delete-timeout=1 --pod-selector !app",
        never_stops,
        Result(ok=True, evicted="extra:2"),
    ),
    "client-dry-run": Case("{0} --dry-run=client", None, NO_CHANGE),
    "server-dry-run": Case("{0} --dry-run=server", None, NO_CHANGE),
    "node-selector": Case("-l pool={0}", second_node, BOTH._replace(cordoned=2)),
    "no-node-matches": Case("-l pool=none", None, NO_CHANGE, REJECTED),
    "unknown-node": Case("{0} missing", None, REJECTED),
    "timeout-on-first-node": Case(
        "{0} {0}-b --timeout 4s",
        blocked_first_node,
        Result(ok=False, evicted="extra", cordoned=2),
        Result(ok=False, cordoned=2),
    ),
    "policy-denies-user": Case("{0}", user_is_denied, FAILED),
    "impersonation": Case("{0} --as viewer", None, REJECTED),
}


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_usher_drain_has_the_same_result_as_kubectl_drain(cluster, case):
    def check(scene, tool, expected):
        if case.setup:
            case.setup(scene)
        run = tool("drain", *case.arguments.format(scene.node).split())
        output = run.stdout + run.stderr
        assert "No such option" not in output
        assert "Traceback" not in output
        if not expected.ok:  # a failed drain may exit before its evicted pods are gone
            eventually(lambda: ":" not in scene.evicted(), "no pod is terminating")
        assert (run.returncode == 0, scene.evicted(), scene.cordoned()) == expected, output

    control, scene = Scene(cluster), Scene(cluster)
    with ThreadPoolExecutor(1) as pool:
        kubectl = pool.submit(check, control, cluster.plane.kubectl, case.kubectl)
        check(scene, scene.run, case.usher or case.kubectl)
        kubectl.result()


def test_gate_does_not_hide_a_ban_on_the_users_evictions(cluster):
    scene = Scene(cluster)
    scene.create_pod("db-0", FIRST, labels={"app": "db"})
    user_is_denied(scene)
    for flags, code in ((["--dry-run=server"], 3), ([], 1)):
        run = scene.drain("--pod-selector=app=db", *flags)
        assert run.returncode == code, run.stdout + run.stderr
        assert "ValidatingAdmissionPolicy" in run.stdout + run.stderr
    assert scene.users.list("evictionrequests") == []
    assert scene.users.get("pods", "db-0") is not None


def test_drain_waits_for_a_terminating_namespace(cluster):
    """No control: kubectl retries until the namespace is gone if it misses the pod's deletion."""
    scene = Scene(cluster)
    keep = {"metadata": {"name": "keep", "finalizers": ["example.com/keep"]}}
    scene.users.call("POST", scene.users.path("configmaps"), keep)
    scene.users.call("DELETE", f"/api/v1/namespaces/{scene.users.namespace}")
    run = scene.drain()
    assert (run.returncode, scene.evicted()) == (0, "web"), run.stdout + run.stderr


def draining(scene, *arguments):
    return Terminal(scene.command("drain", scene.node, "--force", *arguments))


def test_parallel_nodes_do_not_wait_for_a_blocked_one(cluster):
    scene = Scene(cluster)
    blocked_first_node(scene)
    with draining(scene, scene.second, "--parallel-nodes=2"):
        eventually(lambda: scene.evicted() == "extra", "the second node is drained")


def test_responders_start_within_the_pdb_across_nodes(cluster):
    scene = Scene(cluster)
    elsewhere = scene.users.create_pod("db-9", FIRST, node=scene.second, labels=WEB)
    for name in ("db-0", "db-1"):
        scene.create_pod(name, FIRST, labels=WEB | {"db": "yes"})
    scene.pdb(available=2, healthy=4)
    scene.users.request(elsewhere, "other")
    with draining(scene, "--pod-selector=db") as terminal:
        terminal.wait_for("PodDisruptionBudget web allows no further disruption")
        eventually(lambda: "Eviction" in scene.intents().values(), "one pod has the free slot")
        assert sorted(scene.intents().values()) == ["Eviction", "Withdrawn"]
        # A responder that relabels a pod does not take it out of the drain.
        scene.users.patch(scene.users.path("pods", "db-1"), {"metadata": {"labels": {"db": None}}})
        scene.users.withdraw("other")
        for name in ("db-0", "db-1"):
            scene.complete(name, FIRST)
        assert terminal.end() == 0
    assert {pod["metadata"]["name"] for pod in scene.users.list("pods")} == {"web", "db-9"}


@pytest.mark.parametrize("how", ["withdraw", "uncordon"])
def test_stopped_drain_does_not_start_the_next_node(cluster, how):
    scene = Scene(cluster)
    blocked_first_node(scene)
    with draining(scene, scene.second) as terminal:
        terminal.wait_for("blocked by PDB web")
        if how == "withdraw":
            assert scene.run("drain", "--withdraw", scene.node).returncode == 0
        else:
            cluster.plane.kubectl("uncordon", scene.second, check=True)
            scene.users.delete("pods", "web")
        assert terminal.end() == 1
    assert "extra" not in scene.intents()


def test_withdraw_also_withdraws_the_gates_requests_and_names_other_requesters(cluster):
    scene = Scene(cluster)
    cluster.plane.kubectl("cordon", scene.node, check=True)
    for name in ("db-0", "db-1"):
        scene.create_pod(name, FIRST, labels=WEB)
    scene.users.request(scene.create_pod("cache", FIRST), "other")
    scene.pdb(available=2, healthy=3)
    assert scene.evict("db-0").code == 429
    scene.users.eviction("pod-1-db-0")
    assert scene.evict("db-1").code == 429

    def status():
        pods = json.loads(scene.run("status", scene.node, "-o", "json").stdout)["pods"]
        return {pod["name"]: pod["cause"] or "" for pod in pods if pod["requests"]}

    eventually(lambda: "PodDisruptionBudget web" in status().get("db-1", ""), "db-1 is queued")
    for mode in ("client", "server"):
        run = scene.run("drain", "--withdraw", scene.node, f"--dry-run={mode}")
        assert "2 requests withdrawn (dry run)" in run.stdout
    assert status().keys() == {"cache", "db-0", "db-1"}
    run = scene.run("evict", "--withdraw", "db-1", "-n", scene.users.namespace)
    assert (run.returncode, run.stdout) == (0, "1 request withdrawn\n")
    run = scene.run("drain", "--withdraw", scene.node, "--pod-selector=app=none")
    assert (run.returncode, run.stdout) == (0, "0 requests withdrawn (only pods with app=none)\n")
    assert scene.is_cordoned

    run = scene.run("drain", "--withdraw", scene.node)
    assert run.returncode == 1
    assert "cache is still requested by other.acme.io/drain" in run.stdout
    assert "Stop the drain that admin runs" in run.stderr
    assert status().keys() == {"cache"}
    assert not scene.is_cordoned
