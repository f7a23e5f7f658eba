"""The commands under the manual's common questions, as typed, with the chart installed.

Each test unpacks all shell blocks of its answer, so a new command in the manual fails the test.
"""

import re
from datetime import timedelta
from urllib.request import ProxyHandler, build_opener

import pytest

from rules.model.api import API_VERSION
from rules.model.policies import POLICY_API_VERSION
from rules.text.times import format_time, parse_time
from tests.chart.cluster import running_cluster
from tests.chart.holds import Pods
from tests.chart.release import MERGE_PATCH, Release
from tests.chart.schemas import foreign_definitions
from tests.chart.shared_release import SMALL
from tests.docs.answer import Answer, Terminal
from tests.e2e.times import now, shifted
from tests.e2e.waiting import eventually
from tests.examples.shell import page
from tests.fakes.programs.operators import owner
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

VALUES = {
    **SMALL,
    "controller.annotateHeldNodes": True,
    # Generous, so that a loaded machine neither fails a call open nor takes Usher out of service.
    "registration.gate.timeoutSeconds": 30,
    "probes.readiness.failureThreshold": 30,
}
JOB = {"app": "job"}
FOUR_HOURS = {"atMost": "4h"}
WHILE_BUSY = {"while": {"matchLabels": {"busy": "true"}}}


class Scene(Pods):
    """A namespace with policies and PDBs, and a node of the same name."""

    def __init__(self, cluster, namespace):
        super().__init__(cluster, namespace)
        account = f"/api/v1/namespaces/{namespace}/serviceaccounts/default"
        eventually(lambda: cluster.exists(account), "pods can be created")

    def path(self, group, resource):
        return f"/{group}/namespaces/{self.namespace}/{resource}"

    def patch(self, path, body):
        self.cluster.call("PATCH", path, body, content_type=MERGE_PATCH)

    def kubectl(self, *arguments):
        return self.cluster.plane.kubectl("-n", self.namespace, *arguments, check=True).stdout

    def add_pod(self, name, controller=None, **labels):
        """Create a ready pod that has a controller, and return its UID."""
        uid = self.create(name, **labels)
        path = self.path("api/v1", f"pods/{name}")
        controller = controller or owner("batch.example.com/v1", "Task", name)
        self.patch(path, {"metadata": {"ownerReferences": [controller]}})
        ready = {"type": "Ready", "status": "True"}
        self.patch(f"{path}/status", {"status": {"conditions": [ready]}})
        return uid

    def add_policy(self, name, labels, wait):
        policy = {
            "apiVersion": POLICY_API_VERSION,
            "kind": "ResponderPolicy",
            "metadata": {"name": name},
            "spec": {"podSelector": {"matchLabels": labels}, "wait": wait},
        }
        path = self.path(f"apis/{POLICY_API_VERSION}", "responderpolicies")
        self.cluster.call("POST", path, policy)

    def add_closed_pdb(self, name, labels, *owners):
        """Create a PDB that needs the one pod with these labels."""
        path = self.path("apis/policy/v1", "poddisruptionbudgets")
        pdb = {
            "metadata": {"name": name, "ownerReferences": owners},
            "spec": {"minAvailable": 1, "selector": {"matchLabels": labels}},
        }
        self.cluster.call("POST", path, pdb)
        eventually(
            lambda: self.cluster.call("GET", f"{path}/{name}")["status"]["currentHealthy"] == 1,
            "the PDB counts its pod",
        )

    def request_eviction(self, name, uid):
        """Create an EvictionRequest, as ``usher drain`` does."""
        request = {
            "apiVersion": API_VERSION,
            "kind": "EvictionRequest",
            "metadata": {"name": name},
            "spec": {
                "requester": "nodes.example.com/drain",
                "intent": "Eviction",
                "target": {"pod": {"name": name, "uid": uid}},
            },
        }
        self.cluster.call("POST", self.requests, request)

    def wait_for_denial(self, name, words):
        """Wait until a dry run is denied with these words. It starts no clock."""
        eventually(
            lambda: self.try_evict(name) == 429 and words in self.answer["message"],
            f"a dry run for {name} says {words!r}",
        )

    def hold(self, name, has_recorded=lambda status: status["phase"] == "Waiting"):
        """Retry a pod's eviction until its EvictionHold has the wanted status, and return that."""
        self.wait_for_denial(name, "holds the pod")

        def recorded():
            assert self.evict(name) == 429, self.answer
            status = self.hold_statuses().get(name)
            return status if status and has_recorded(status) else None

        return eventually(recorded, f"the hold of {name} is recorded")

    def age_clock(self, uid, span):
        """Move a pod's clock back, as if a drain had been retrying for that long."""
        path = f"{self.holds}/{uid}"

        def attempt():
            hold = self.cluster.call("GET", path)
            for key in ("clocks", "limitTime"):
                hold["status"][key] = shifted(hold["status"][key], -span)
            return self.cluster.plane.request("PUT", path, hold)[0] == 200

        eventually(attempt, "the EvictionHold is updated without a conflict")

    def wait_for_event(self, name, reason):
        selector = f"fieldSelector=involvedObject.name={name},reason={reason}"
        path = f"{self.path('api/v1', 'events')}?{selector}"
        eventually(lambda: self.cluster.call("GET", path)["items"], f"{name} has {reason}")

    def clear(self):
        """Leave no hold that another test's ``--all-namespaces`` would find."""
        self.kubectl("delete", "pods,evictionholds", "--all", "--ignore-not-found", "--wait=false")


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.CRD], ids=str)
def cluster(tmp_path_factory, request):
    folder = tmp_path_factory.mktemp("questions")
    with running_cluster(request.param, folder, restricted=True) as cluster:
        release = Release(cluster)
        release.install(VALUES)
        cluster.await_rollout()
        release.await_verdicts()
        yield cluster


@pytest.fixture
def scene(cluster, request):
    scene = Scene(cluster, request.node.originalname.replace("_", "-"))
    yield scene
    scene.clear()


@pytest.fixture
def terminal(cluster, tmp_path):
    return Terminal(cluster, tmp_path)


def line_with(output, text):
    (line,) = (each for each in output.splitlines() if text in each)
    return line


def test_commands_of_the_runbooks_work(terminal):
    runbooks = page("alerts.md").partition("## Pods and nodes")[2]
    commands = set(re.findall(r"`((?:usher|kubectl|helm) [^`]+)`", runbooks))
    commands -= {"usher drain", "usher pause", "kubectl drain"}  # named only as causes
    assert len(commands) >= 10
    for command in sorted(commands):
        terminal.run("usher check -n default" if command == "usher check" else command)


def test_docs_explain_a_node_that_stays(scene, terminal):
    answer = Answer("drain-tools.md", "Why does cluster-autoscaler not remove this node?")
    show_status, show_annotations, check = answer.blocks("sh")
    node = scene.namespace
    scene.add_policy("jobs", JOB, FOUR_HOURS)
    scene.add_policy("runners", {"app": "runner"}, FOUR_HOURS | WHILE_BUSY)
    scene.add_pod("backup", **JOB)
    scene.add_pod("runner", app="runner", busy="true")
    assert "scale-down-disabled" not in terminal.run(show_annotations, node=node)

    scene.kubectl("taint", "node", node, "ToBeDeletedByClusterAutoscaler:NoSchedule")
    scene.hold("runner", lambda status: status.get("autoscaler"))
    scene.hold("backup", lambda status: status.get("autoscaler"))
    output = terminal.run(show_status, node=node)
    answer.assert_explains(line_with(output, "/runner "), "held by a policy")
    assert "scale-down is paused" not in output, "the runner needs the autoscaler's next attempt"
    task = owner("batch.example.com/v1", "Task", "single")
    scene.add_pod("single", task, app="single")
    scene.add_closed_pdb("single", {"app": "single"}, task)
    report = terminal.run(check, exit_code=1, node=node)  # for the outages of the held pods
    answer.assert_explains(report, "autoscaler-delayed", "operator-budget")

    scene.kubectl("delete", "pod", "runner")
    scene.hold("backup", lambda status: status.get("deferred"))
    output = terminal.run(show_status, node=node)
    answer.assert_explains(
        line_with(output, "/backup "), "held by a policy", "scale-down is paused"
    )
    answer.assert_explains(
        terminal.run(show_annotations, node=node),
        "cluster-autoscaler.kubernetes.io/scale-down-disabled",
        "usher.dev/scale-down-disabled",
    )


def test_docs_explain_an_early_eviction(scene, terminal):
    answer = Answer("troubleshooting.md", "Why was my Job evicted at once, despite `atMost`?")
    show_events, show_policies, check = answer.blocks("sh")
    namespace = node = scene.namespace
    scene.add_policy("jobs", JOB, FOUR_HOURS)
    uids = {name: scene.add_pod(name, **JOB) for name in ("expired", "reclaimed", "running")}

    scene.hold("expired")
    scene.age_clock(uids["expired"], timedelta(hours=5))
    eventually(lambda: scene.evict("expired") == 201, "the old clock lets the pod go")
    scene.wait_for_event("expired", "EvictionWaitExpired")
    output = terminal.run(show_events, namespace=namespace, pod="expired")
    answer.assert_explains(output, "EvictionWaitExpired")
    assert re.search(r"The atMost timeout was started at \S+ by admin", output)

    scene.kubectl("taint", "node", node, "aws-node-termination-handler/spot-itn:NoSchedule")
    eventually(lambda: scene.evict("reclaimed") == 201, "the taint lets the pod go")
    scene.wait_for_event("reclaimed", "EvictionWaitSkipped")
    output = terminal.run(show_events, namespace=namespace, pod="reclaimed")
    answer.assert_explains(output, "EvictionWaitSkipped")
    assert "about to be reclaimed" in output
    assert "EvictionWaitExpired" not in output

    # The controller counts the pods of a new policy at once, and those of others once a minute.
    scene.add_policy("misspelled", {"app": "jbo"}, FOUR_HOURS)
    scene.add_policy("correct", JOB, FOUR_HOURS)
    counts = ("get", "responderpolicies", "misspelled", "correct")
    as_json_path = ("-o", "jsonpath={.items[*].status.matchedPods}")
    eventually(lambda: scene.kubectl(*counts, *as_json_path) == "0 1", "the pods are counted")
    output = terminal.run(show_policies, namespace=namespace)
    answer.assert_explains(output, "MATCHED PODS", "STATUS", "Effective")
    assert line_with(output, "misspelled").split()[:2] == ["misspelled", "0"]
    assert line_with(output, "correct").split()[:3] == ["correct", "1", "Effective"]

    scene.kubectl("taint", "node", node, "aws-node-termination-handler/spot-itn-")
    scene.kubectl("label", "node", node, "karpenter.sh/capacity-type=spot")
    report = terminal.run(check, exit_code=1, namespace=namespace)  # for the held pod's outage
    answer.assert_explains(report, "spot-node")


def test_docs_show_limit_of_two_policies(scene, terminal):
    answer = Answer("policies.md", "With two policies, when does the pod go?")
    guide = Answer("policies.md", "How long a pod is held")
    (show_holds,), (simulate_drain,) = answer.blocks("sh"), guide.blocks("sh")
    opens = (now() + timedelta(hours=4)).replace(second=0, microsecond=0)
    window = {"from": f"{opens:%H:%M}", "for": "6h"}
    scene.add_policy("night", JOB, {"atMost": "24h", "windows": [window]})
    scene.add_policy("jobs", JOB, FOUR_HOURS)
    scene.add_pod("backup", **JOB)
    scene.wait_for_denial("backup", "; then ")

    output = terminal.run(simulate_drain, node=scene.namespace)
    guide.assert_explains(output, "would be held")
    assert re.search(r"night .* jobs .* for at most (7h\d+m|8h)", output)
    assert scene.hold_statuses() == {}

    scene.hold("backup")
    output = terminal.run(show_holds, namespace=scene.namespace)
    answer.assert_explains(output, "LIMIT", "REASON", "then")
    _name, _pod, _node, _phase, limit, *reason, _age = line_with(output, "backup").split()
    assert parse_time(limit) == opens + timedelta(hours=4)
    (example,) = answer.blocks("text")
    example = example.replace("2026-07-02T02:00:00Z", format_time(opens))
    assert reason == example.replace("2026-07-02T06:00:00Z", limit).split()


def test_docs_explain_an_operators_pdb(scene, terminal):
    answer = Answer("policies.md", "My database has an operator: what does Usher change?")
    (check,) = answer.blocks("sh")
    for name, roles in {"pair": ("primary", "replica"), "single": ("primary",)}.items():
        database = owner("postgresql.cnpg.io/v1", "Cluster", name)
        for role in roles:
            scene.add_pod(f"{name}-{role}", database, app=name, role=role)
        scene.add_closed_pdb(name, {"app": name, "role": "primary"}, database)

    output = terminal.run(check, exit_code=1, namespace=scene.namespace)
    answer.assert_explains(output, "may-block", "operator-budget", "spent-budget")
    assert re.search(r"Cluster/pair +2 +may-block", output)
    assert re.search(r"Cluster/single +1 +blocked", output)

    # Without a policy, only the operator's PDB decides.
    scene.wait_for_denial("pair-primary", "disruption budget")
    scene.wait_for("pair-replica", 201)


def webhook_metric(cluster, name):
    (replica,) = cluster.pods()
    url = f"http://{replica['status']['podIP']}:8080/metrics"
    with build_opener(ProxyHandler({})).open(url, timeout=60) as response:
        metrics = response.read().decode()
    return float(re.search(rf"^{name} (\S+)$", metrics, re.MULTILINE)[1])


def test_docs_set_up_a_long_hold_alert(cluster, scene, terminal):
    answer = Answer("alerts.md", "How do I get an alert when a node has been held for hours?")
    apply_values, show_rule, show_status = answer.blocks("sh")
    (terminal.files["alerts.yaml"],) = answer.blocks("yaml")
    for definition in foreign_definitions():
        if definition["spec"]["names"]["kind"] in ("PrometheusRule", "ServiceMonitor"):
            cluster.call(
                "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition
            )
    eventually(
        lambda: (
            {"prometheusrules", "servicemonitors"}
            <= set(re.findall(r"\w+", cluster.plane.kubectl("api-resources", "-o", "name").stdout))
        ),
        "the Prometheus operator's CRDs are served",
    )

    terminal.run(apply_values)
    cluster.await_rollout()
    metric = "usher_webhook_gate_longest_wait_seconds"
    rule = terminal.run(show_rule)
    answer.assert_explains(rule, metric, "> 7200")
    threshold = float(rule.rpartition(">")[2])

    scene.add_policy("jobs", JOB, FOUR_HOURS)
    uid = scene.add_pod("backup", **JOB)
    scene.hold("backup")
    assert webhook_metric(cluster, metric) < threshold
    scene.age_clock(uid, timedelta(hours=2, minutes=1))
    eventually(lambda: webhook_metric(cluster, metric) > threshold, "the rule's condition is true")

    line = line_with(terminal.run(show_status), f"{scene.namespace}/backup on {scene.namespace}")
    answer.assert_explains(line, "held by a policy")
    assert re.search(r"ResponderPolicy jobs .* waiting until \S+ at most", line)


def test_docs_show_how_to_end_holds(cluster, scene, terminal):
    answer = Answer("incidents.md", "How do I switch off all waits now?")
    show_limit, switch_off, release_all, show_status, switch_on, undo_release = answer.blocks("sh")
    answer.assert_explains(terminal.run(show_limit), "CHART", "waitLimit: 86400")
    scene.add_policy("jobs", JOB, FOUR_HOURS)
    scene.add_pod("drained", **JOB)
    scene.add_pod("kept", **JOB, pdb="closed")
    scene.add_closed_pdb("closed", {"pdb": "closed"})
    scene.hold("drained")
    limit = scene.hold("kept")["limitTime"]

    # The annotation works without a rollout, but only for pods that are held already.
    later_uid = scene.add_pod("later", **JOB)
    answer.assert_explains(terminal.run(release_all), "annotated")
    scene.wait_for("drained", 201)
    scene.wait_for_denial("later", "holds the pod")
    terminal.run(undo_release)
    scene.wait_for_denial("drained", "holds the pod")

    scene.request_eviction("later", later_uid)
    eventually(lambda: "later" in scene.held(), "the policy holds the request")
    terminal.run(switch_off)
    cluster.await_rollout()
    eventually(lambda: scene.evict("drained") == 201, "a retry evicts the held pod")
    scene.wait_for_event("drained", "EvictionWaitExpired")
    eventually(lambda: scene.evict("kept") == 429 and not scene.held(), "no pod is held")
    eventually(lambda: scene.names() == {"kept"}, "the request evicts its pod")
    scene.wait_for_denial("kept", "disruption budget")
    assert "held by a policy" not in terminal.run(show_status)
    policy_status = ("get", "responderpolicies")
    eventually(lambda: "WaitAboveLimit" in scene.kubectl(*policy_status), "the policy warns")

    terminal.run(switch_on)
    cluster.await_rollout()
    assert scene.hold("kept")["limitTime"] == limit


@pytest.mark.exhaustive
def test_docs_switch_usher_off_during_an_outage_and_on_again(cluster, scene, terminal):
    switch_off, switch_on = Answer("incidents.md", "Switch Usher off").blocks("sh")
    scene.add_policy("jobs", JOB, FOUR_HOURS)
    scene.add_pod("drained", **JOB)
    scene.add_pod("kept", **JOB, pdb="closed")
    scene.add_closed_pdb("closed", {"pdb": "closed"})
    scene.hold("drained")

    with cluster.paused_kubelet():
        cluster.kill_containers()
        scene.wait_for("drained", 403)
        terminal.run(switch_off)
        eventually(lambda: scene.evict("drained") == 201, "a retry evicts the held pod")
        scene.wait_for_denial("kept", "disruption budget")

    terminal.run(switch_on)
    cluster.await_rollout()
    scene.wait_for_denial("kept", "holds the pod")


@pytest.mark.exhaustive
def test_docs_set_up_keep_available(cluster, scene, terminal):
    guide = Answer("keep-available.md", "Keep workloads available")
    enable, apply, verify, check, protect_jobs, remove = guide.blocks("sh")
    for name in ("store-0", "store-1"):
        scene.add_pod(name, owner("example.com/v1", "Store", "store"))

    terminal.run(apply)  # without the first step
    status = ("get", "clusterresponderpolicies")
    eventually(lambda: "SurgeOff" in scene.kubectl(*status), "the policy says that surge is off")
    terminal.run(remove)

    terminal.run(enable)
    terminal.run(apply)
    guide.assert_explains(terminal.run(verify), "STATUS", "Effective", "MATCHED PODS")
    cluster.await_rollout()
    # The other tests' namespaces may have problems, which would change the exit code.
    report = terminal.run(f"{check.strip()} || [ $? = 1 ]")
    guide.assert_explains(report, "PROTECTED BY", "keep-available")
    eventually(lambda: scene.evict("store-0") == 201, "the first replica gets its turn")
    scene.hold("store-1")

    terminal.run(remove)
    eventually(lambda: scene.evict("store-1") == 201, "the second replica is no longer held")

    terminal.run(protect_jobs, namespace=scene.namespace)
    scene.add_pod("report", **{"batch.kubernetes.io/job-name": "report"})
    scene.wait_for_denial("report", "ResponderPolicy jobs holds the pod")
