"""``usher check`` on a real control plane, compared with what kubectl drain then does."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.text.times import format_time
from tests.cli.check.bed import SECRET, Workload, installed, ranked, serving, without_usher
from tests.cli.check.users import run
from tests.controller.program import reasons
from tests.controller.rights import ONCALL, STRANGER
from tests.e2e import rbac
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, SECOND
from tests.gate.tools import KubectlDrain
from tests.patience import PATIENCE
from tools.generate.rendering import render
from webhook.gate import messages

pytestmark = pytest.mark.e2e

BUSY = {"matchLabels": {"busy": "true"}}
ANNOTATED = {"karpenter.sh/do-not-disrupt": "true"}
DENIED = "denied the request"
UNDECIDED = (messages.UNKNOWN, messages.OVERLOADED, messages.lookup_failed_message(""))
RETRY = "will retry"
FINAL_REFUSALS = ("would violate", "allows no disruption", "AlwaysAllow")


def _closed_window():
    return {"from": f"{datetime.now(UTC) + timedelta(hours=6):%H:%M}", "for": "1h"}


def _in_kube_system(workload):
    workload.namespace = "kube-system"
    return workload


class Case(NamedTuple):
    build: object
    outcome: str
    problem: str = ""
    remedy: str = ""


HEALTHY = {
    "unprotected": Case(lambda w: w.deploy(), "evicted"),
    "PDB with room": Case(lambda w: w.deploy(replicas=2).budget(maxUnavailable=1), "evicted"),
    "older than a wait": Case(lambda w: w.deploy().policy(wait={"atMost": "5s"}), "held"),
    "idle": Case(lambda w: w.deploy().policy(wait={"atMost": "1h", "while": BUSY}), "evicted"),
    "taking turns": Case(
        lambda w: w.deploy(replicas=2).policy(wait={"atMost": "5s", "keepAvailable": True}), "held"
    ),
    "annotated": Case(
        lambda w: w.deploy(annotations=ANNOTATED).policy(
            wait={"atMost": "5s", "whileAnnotated": True}
        ),
        "held",
    ),
    "responder by policy": Case(lambda w: w.policy(responders=ranked(FIRST)).deploy(), "held"),
    "surge": Case(lambda w: w.deploy(SURGE_RESPONDER).budget(minAvailable=1), "held"),
    "primary": Case(lambda w: w.deploy(FIRST, replicas=2).with_primary(), "held"),
    "AlwaysAllow": Case(
        lambda w: w.deploy(FIRST).budget(
            maxUnavailable=1, unhealthyPodEvictionPolicy="AlwaysAllow"
        ),
        "held",
    ),
}
PLANTED = {
    "older than responders": Case(
        lambda w: w.deploy(replicas=2).policy(responders=ranked(FIRST)),
        *("evicted", "missing-responders", "recreate the pods"),
    ),
    "kube-system": Case(
        lambda w: _in_kube_system(w).deploy(FIRST),
        *("evicted", "excluded-namespace", "move the workload to another namespace"),
    ),
    "annotated without a policy": Case(
        lambda w: w.deploy(annotations=ANNOTATED),
        *("evicted", "ignored-annotation", "wait.whileAnnotated"),
    ),
    "unheard": Case(lambda w: w.deploy(SECOND), "held", "unheard-responders", "names and logs"),
    "closed PDB": Case(
        lambda w: w.deploy(replicas=2).budget(minAvailable=2),
        *("blocked", "spent-budget", "run 3 replicas"),
    ),
    "closed PDB and a responder": Case(
        lambda w: w.deploy(FIRST).budget(minAvailable=1),
        *("blocked", "spent-budget", "usher.dev/responders-unblock=true"),
    ),
    "two PDBs": Case(
        lambda w: w.deploy().budget("a", maxUnavailable=1).budget("b", maxUnavailable=1),
        *("blocked", "several-budgets", "delete one"),
    ),
    "one replica": Case(
        lambda w: w.deploy(FIRST).budget(maxUnavailable=1),
        *("may-block", "stranding-budget", "unhealthyPodEvictionPolicy: AlwaysAllow"),
    ),
    "turns in sequence": Case(
        lambda w: w.deploy(FIRST, replicas=4).budget(maxUnavailable=1),
        *("held", "responder-timeout", "usher evict"),
    ),
    "empty policy": Case(
        lambda w: w.policy().deploy(), "evicted", "nothing-to-do", "set wait or responders"
    ),
    "misspelled": Case(
        lambda w: w.policy(responders=ranked("surge.usher.dev/replase")).deploy(),
        *("held", "unknown-responder", SURGE_RESPONDER),
    ),
    "surge first": Case(
        lambda w: w.policy(responders=ranked(SURGE_RESPONDER, FIRST)).deploy(),
        *("held", "surge-not-last", "lowest priority"),
    ),
    "above the cap": Case(
        lambda w: w.policy(wait={"atMost": "2h", "while": BUSY}).deploy(),
        *("evicted", "wait-above-limit", "controller.waitLimit"),
    ),
    "misses its window": Case(
        lambda w: w.policy(wait={"atMost": "5s", "windows": [_closed_window()]}).deploy(),
        *("held", "wait-shorter-than-gap", "add a window"),
    ),
    "probes off": Case(
        lambda w: w.policy(wait={"atMost": "5s", "until": {"httpGet": {"port": 80}}}).deploy(),
        *("held", "probes-off", "controller.waitProbes"),
    ),
}
CASES = HEALTHY | PLANTED
ACCEPT_OUTAGES = "--ignore=preventable-outage"
"""Most of these workloads have all pods on one node, and a policy that does not keep them up."""


def build(cluster, cases):
    workloads = {name: Workload(cluster) for name in cases}
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda name: cases[name].build(workloads[name]), cases))
    return workloads


@pytest.fixture(scope="module")
def bed(tmp_path_factory):
    with without_usher() as cluster, installed(cluster, tmp_path_factory.mktemp("check")) as bed:
        eventually(lambda: run(bed.cluster, "check").returncode == 0, "the gate is in effect")
        yield bed


class Scene(NamedTuple):
    workloads: dict
    healthy: subprocess.CompletedProcess
    planted: subprocess.CompletedProcess


@pytest.fixture(scope="module")
def scene(bed):
    """Check the whole cluster before and after its problems are planted."""
    cluster, earlier = bed.cluster, Workload(bed.cluster)
    earlier.request(earlier.run_pod("db-0", FIRST), "drain")
    eventually(lambda: earlier.respond() or not earlier.list("pods"), "the responder has reported")
    workloads = build(cluster, HEALTHY)
    flags = ("--limit", "61m", ACCEPT_OUTAGES)
    healthy = run(cluster, "check", *flags)
    workloads |= build(cluster, PLANTED)
    return Scene(workloads, healthy, run(cluster, "check", *flags, "-o", "json"))


@pytest.fixture
def check(usher, bed, scene):
    """Run the command for its JSON. Tests add workloads only after the scene is recorded."""

    def checked(*arguments, identity="admin"):
        kubeconfig = bed.cluster.plane.kubeconfig(identity)
        result = usher("check", *arguments, ACCEPT_OUTAGES, "-ojson", "--kubeconfig", kubeconfig)
        assert SECRET not in result.stdout + result.stderr
        report = json.loads(result.stdout)
        assert result.exit_code == bool(report["problems"])
        return report

    return checked


def problems(report):
    return [each["name"] for each in report["problems"]]


def test_healthy_cluster_exits_with_0(scene):
    assert (scene.healthy.returncode, scene.healthy.stderr) == (0, ""), scene.healthy.stdout
    lines = scene.healthy.stdout.splitlines()
    assert lines[-1] == "No other problem found, but pods go down."
    assert max(map(len, lines)) <= 80


def test_check_reports_each_injected_problem_once_with_its_remedy(scene):
    assert scene.planted.returncode == 1, scene.planted.stderr
    report = json.loads(scene.planted.stdout)
    found = report["problems"] + report["notes"]
    assert {each["name"] for each in report["notes"]} == {"unheard-responders", "responder-timeout"}
    assert len(found) == len(PLANTED), found
    for name, case in PLANTED.items():
        workload = scene.workloads[name]
        own = (f"{workload.namespace}/", f"Node/{workload.name}/")
        (problem,) = (each for each in found if f"{each['subjects'][0]}/".startswith(own))
        assert (problem["name"], len(problem["subjects"])) == (case.problem, 1)
        assert case.remedy in problem["remedy"]


def test_kubectl_drain_does_what_check_predicted(scene, tmp_path):
    report = json.loads(scene.planted.stdout)
    predicted = {each["namespace"]: each["outcome"] for each in report["workloads"]}
    predicted = {name: predicted[each.namespace] for name, each in scene.workloads.items()}
    assert predicted == {name: case.outcome for name, case in CASES.items()}
    drains = {name: KubectlDrain(each, tmp_path) for name, each in scene.workloads.items()}
    with ThreadPoolExecutor(len(drains)) as pool:
        observed = pool.map(lambda name: _observe(scene.workloads[name], drains[name]), drains)
        observed = dict(zip(drains, observed, strict=True))
    unexpected = [drains[name].text for name in drains if observed[name] != predicted[name]]
    assert observed == predicted, "\n".join(unexpected)


def _observe(workload, drain):
    """Name the outcome of a drain. Responders act only after kubectl has been told to wait."""

    def was_held():
        """So many drains at once can overload the gate, which then denies a call for any pod."""
        return drain.count(DENIED) > sum(map(drain.count, UNDECIDED))

    def has_ended():
        if was_held():
            workload.respond()
        return drain.has_ended()

    def is_stuck():
        """A PDB has refused every pod three times, and no Eviction is in progress."""
        refusals = sum(map(drain.count, FINAL_REFUSALS))
        return (
            refusals >= 3 * len(workload.originals)
            and workload.remaining() == workload.originals
            and all(map(reasons, workload.list("evictions")))
        )

    eventually(lambda: has_ended() or is_stuck(), f"the drain of {workload.name} settles")
    drain.kill()
    if not workload.remaining():
        return "held" if was_held() else "evicted"
    return "may-block" if workload.list("evictions") else "blocked"


def test_status_and_preflight_explain_a_stuck_drain(usher, bed, scene, tmp_path):
    kubeconfig = ("--kubeconfig", bed.cluster.plane.kubeconfig())
    blocked = Workload(bed.cluster).deploy().budget(minAvailable=1)
    held = Workload(bed.cluster).deploy().policy(wait={"atMost": "4h"})
    preflight = usher("drain", held.name, "--dry-run=client", "-o", "json", *kubeconfig)
    assert json.loads(preflight.stdout)["pods"][0]["longestSeconds"] == 3600  # the cluster's cap
    assert "No evictions in progress" in usher("status", blocked.name, *kubeconfig).stdout
    for workload, words in (
        (blocked, 'blocked: "The pod is held by the PodDisruptionBudget web'),
        (held, 'held by a policy: "ResponderPolicy web holds the pod until it ends'),
    ):
        drain = KubectlDrain(workload, tmp_path)
        eventually(lambda drain=drain: drain.count(RETRY), "kubectl retries")
        assert words in usher("status", workload.name, *kubeconfig).stdout
        drain.kill()
    (pod,) = json.loads(usher("status", held.name, "-o", "json", *kubeconfig).stdout)["pods"]
    limit, since = map(datetime.fromisoformat, (pod["wait"]["limit"], pod["since"]))
    assert limit - since == timedelta(hours=1)
    kinds = "pods,evictions,evictionrequests,evictionholds"
    dump = bed.cluster.kubectl(held.namespace, "get", kinds, "-oyaml")
    assert "held by a policy" in usher("status", "-f", "-", stdin=dump.stdout).stdout


def _for_gate(change):
    return lambda kind, hook: change(kind, hook) if "gate" in hook["name"] else hook


def _called_at(hook, old, new, **fields):
    config = hook["clientConfig"]
    return hook | fields | {"clientConfig": config | {"url": config["url"].replace(old, new)}}


@pytest.mark.parametrize(
    ("change", "expected", "outcome"),
    [
        (_for_gate(lambda *_: None), "gate-not-registered", "evicted"),
        (
            _for_gate(lambda _, hook: _called_at(hook, "/gate", "/none")),
            *("gate-not-answering", "evicted"),  # the admission policies of this bed do not deny
        ),
        (
            _for_gate(
                lambda _, hook: _called_at(hook, "localhost", "127.0.0.2", failurePolicy="Fail")
            ),
            *("gate-not-answering", "blocked"),
        ),
        (
            _for_gate(lambda _, hook: _called_at(hook, SECRET, "x" * 32)),
            *("gate-wrong-secret", "blocked"),
        ),
        (
            lambda _, hook: None if hook["name"] == "pods.mutate.usher.dev" else hook,
            *("pod-webhook-off", "held"),
        ),
    ],
    ids=["deleted", "fails open", "fails closed", "wrong secret", "no pod webhook"],
)
def test_faulty_registration_is_reported(bed, check, change, expected, outcome):
    workload = Workload(bed.cluster).policy(responders=ranked(FIRST)).deploy()
    with _registered(bed, check, workload, change):
        _wait_for_report(check, workload, [expected], outcome)


def test_check_accepts_a_gate_that_is_registered_as_a_validating_webhook(bed, check, tmp_path):
    def as_in_older_charts(kind, hook):
        url = f"https://localhost:{webhook.port}/gate/{SECRET}"
        older = hook | {"clientConfig": hook["clientConfig"] | {"url": url}}
        return older if kind == "ValidatingWebhookConfiguration" else None

    def is_called():
        workload.evict("none")
        return webhook.metric("usher_webhook_gate_calls_total")

    workload = Workload(bed.cluster).deploy(FIRST)
    with (
        _registered(bed, check, workload, _for_gate(lambda *_: None)),
        serving(bed.cluster, tmp_path, authority=bed.webhook.authority) as webhook,
    ):
        bed.register(_for_gate(as_in_older_charts))
        eventually(is_called, "the validating webhook is called")
        _wait_for_report(check, workload, [], "held")


@contextmanager
def _registered(bed, check, workload, change):
    bed.register(change)
    try:
        yield
    finally:
        bed.register()
        _wait_for_report(check, workload, [], "held")


def _wait_for_report(check, workload, names, outcome):
    def is_reported():
        report = check("-n", workload.namespace)
        return (problems(report), report["workloads"][0]["outcome"]) == (names, outcome)

    eventually(is_reported, f"the problems are {names}, and the outcome is {outcome}")


@pytest.mark.exhaustive
def test_replacements_that_a_new_guard_denies_are_predicted(usher, bed, check, tmp_path):
    """The pods are older than the budget of one responder.

    One template has been corrected, and in one namespace the guard still only warns.
    """
    own, added, corrected, lenient = (Workload(bed.cluster) for _ in range(4))
    own.deploy(FIRST, SECOND)
    lenient.deploy(FIRST, SECOND)
    added.deploy(FIRST).policy(responders=ranked(SECOND))
    corrected.deploy(FIRST, SECOND)
    corrected.patch(corrected.path("deployments", "web"), {"spec": {"paused": True}})
    replica_sets = f"/apis/apps/v1/namespaces/{corrected.namespace}/replicasets"
    (replica_set,) = corrected.call("GET", replica_sets).body["items"]
    template = {"metadata": {"annotations": {RESPONDERS_ANNOTATION: json.dumps(ranked(FIRST))}}}
    corrected.patch(
        f"{replica_sets}/{replica_set['metadata']['name']}", {"spec": {"template": template}}
    )
    roles = {each["metadata"]["name"]: each for each in render({}).all("ClusterRole")}
    rbac.grant_everywhere(bed.cluster, ONCALL, *roles["usher-drainer"]["rules"])
    drainer = ("--dry-run=client", "--kubeconfig", bed.cluster.plane.kubeconfig(ONCALL))

    def hangs(workload):
        return bool(check("-n", workload.namespace)["verdict"]["hangs"])

    def is_denied(workload):
        (name,) = workload.originals
        workload.call("DELETE", f"{workload.path('pods', name)}?gracePeriodSeconds=0")

        def has_failed():
            status = workload.get("deployments", "web")["status"]
            return "rule response-budget" in str(status["conditions"])

        eventually(lambda: has_failed() or workload.list("pods"), "the controller has tried")
        return has_failed()

    assert not hangs(own), "the guard only warns"
    flags = ("--response-budget=1", f"--enforce-in={lenient.namespace}/response-budget=warn")
    with _denying_budget(bed, check, tmp_path, *flags):
        eventually(lambda: hangs(own), "the new settings are in effect")
        (named,) = check(own.name, lenient.name)["verdict"]["hangs"]
        assert named.startswith(f"{own.namespace}/")
        for workload in (own, added, corrected, lenient):
            expected = workload in (own, added)
            assert hangs(workload) is _is_held(workload) is (workload is not lenient)
            evict = ("evict", *workload.originals, "-n", workload.namespace)
            for command in (("drain", workload.name), evict):
                for flags in ((), ("--force",)):
                    result = usher(*command, *flags, *drainer)
                    assert ("[replacement-denied]" in result.stdout) is expected
                    assert result.exit_code == int(expected)
                accepted = usher(*command, "--evict-without-replacement", *drainer)
                assert (accepted.exit_code, accepted.stderr) == (0, "")
            assert is_denied(workload) is expected
    eventually(lambda: own.list("pods") and added.list("pods"), "a guard that warns admits them")


def test_pod_with_a_denied_replacement_goes_only_if_it_is_released_or_forced(
    usher, bed, check, tmp_path
):
    """The responder of these pods completes by itself, and is one more than the budget allows."""
    released, forced = (Workload(bed.cluster).deploy(WAIT_RESPONDER) for _ in range(2))
    within_budget = Workload(bed.cluster).deploy()
    kubeconfig = ("--kubeconfig", bed.cluster.plane.kubeconfig())
    with _denying_budget(bed, check, tmp_path, "--response-budget=0"):
        eventually(lambda: _is_held(released), "the new settings are in effect")
        assert _evict(within_budget).ok

        annotations = {RESPONDERS_ANNOTATION: json.dumps(ranked(FIRST))}
        change = {"spec": {"template": {"metadata": {"annotations": annotations}}}}
        path = within_budget.path("deployments", "web")
        update = bed.cluster.api("PATCH", path, change, content_type=MERGE_PATCH)
        assert (update.code, "rule response-budget" in update.message) == (403, True)

        command = _evict(released).message.partition("kubectl ")[2].split()
        bed.cluster.plane.kubectl(*command, check=True)
        eventually(lambda: _evict(released).ok, "the printed command releases the pod")

        evict = ("evict", *forced.originals, "-n", forced.namespace, *kubeconfig)
        assert usher(*evict).exit_code == 1
        assert usher(*evict, "--force", "--deadline=1s", "--then-evict").exit_code == 1
        assert (forced.list("evictionrequests"), forced.remaining()) == ([], forced.originals)
        assert usher(*evict, "--evict-without-replacement", "--timeout=60s").exit_code == 0


def test_forced_drain_evicts_a_bare_pod_and_keeps_those_with_a_denied_replacement(
    usher, bed, check, tmp_path
):
    workload = Workload(bed.cluster).deploy(WAIT_RESPONDER, replicas=2)
    spec = {"nodeName": workload.name, "containers": [{"name": "c", "image": "c"}]}
    workload.call("POST", workload.path("pods"), {"metadata": {"name": "debug"}, "spec": spec})
    drain = ("drain", workload.name, "--force", "--kubeconfig", bed.cluster.plane.kubeconfig())

    def is_predicted():
        return "[replacement-denied]" in usher(*drain, "--dry-run=client").stdout

    with _denying_budget(bed, check, tmp_path, "--response-budget=0"):
        eventually(is_predicted, "the new settings are in effect")
        result = usher(*drain, "--timeout=60s", "-o", "json")
        left = json.loads(result.stdout.splitlines()[-1])["left"]
        assert (result.exit_code, {each["name"] for each in left}) == (1, workload.originals)
        assert all("--evict-without-replacement" in each["reason"] for each in left)
        assert {pod["metadata"]["name"] for pod in workload.list("pods")} == workload.originals
        requested = {e["spec"]["target"]["pod"]["name"] for e in workload.list("evictionrequests")}
        assert requested <= {"debug"}

        result = usher(*drain, "--evict-without-replacement", "--timeout=60s")
        assert (result.exit_code, workload.list("pods")) == (0, [])


def test_grant_expires_without_a_restart_and_its_workload_still_gets_pods(bed, check, tmp_path):
    workload = Workload(bed.cluster).deploy(FIRST)
    annotations = {RESPONDERS_ANNOTATION: json.dumps(ranked(FIRST))}
    spec = {"containers": [{"name": "c", "image": "c"}]}
    bare = {"metadata": {"name": "bare", "annotations": annotations}, "spec": spec}

    def answer_about_grant():
        answer = bed.cluster.api("POST", f"{workload.path('pods')}?dryRun=All", bare)
        text = " ".join(answer.warnings) if answer.ok else answer.message
        return answer if 'the grant "migration"' in text else None

    for seconds in (10, 60, 300):  # until a grant outlasts the webhook's start
        until = format_time(datetime.now(UTC) + timedelta(seconds=seconds))
        grant = {"namespaces": [workload.namespace], "responders": {FIRST: "0-100000"}}
        flags = (
            "--enforce=allowed-responders=deny",
            "--allowed-responders=other.acme.io/*=1000-2000",
            f"--responder-grants=migration={json.dumps(grant | {'until': until})}",
        )
        with _denying_budget(bed, check, tmp_path / str(seconds), *flags):
            if not eventually(answer_about_grant, "the new settings are in effect").ok:
                continue
            eventually(lambda: not answer_about_grant().ok, "it expires", seconds + PATIENCE)
            for command in (("set", "image", "*=new"), ("scale", "--replicas=2")):
                target = ("deployment/web", "-n", workload.namespace)
                bed.cluster.plane.kubectl(*command[:-1], *target, command[-1], check=True)
            eventually(lambda: _has_image(workload, "new"), "a new ReplicaSet creates a pod")
            return
    pytest.fail("every grant has expired before the webhook answered")


def _has_image(workload, image):
    return any(pod["spec"]["containers"][0]["image"] == image for pod in workload.list("pods"))


@contextmanager
def _denying_budget(bed, check, folder, *flags):
    """Send the API server's calls to a webhook whose guard ``response-budget`` denies."""
    flags = ("--gate-mutating", "--enforce=response-budget=deny", *flags)
    with serving(bed.cluster, folder, *flags, authority=bed.webhook.authority) as strict:
        bed.register(lambda _, hook: _called_at(hook, f":{bed.webhook.port}", f":{strict.port}"))
        bed.publish(*flags)
        try:
            yield
        finally:
            bed.register()
            bed.publish()
    eventually(lambda: "gate-not-answering" not in problems(check("-n", "default")), "it is back")


def _evict(workload, query=""):
    (name,) = workload.originals
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    return workload.cluster.api("POST", f"{workload.path('pods', name)}/eviction{query}", body)


def _is_held(workload):
    answer = _evict(workload, "?dryRun=All")
    return answer.code == 429 and "would deny the pod's replacement" in answer.message


def test_pause_and_missing_leader_are_reported(usher, bed, check):
    kubeconfig = ("--kubeconfig", bed.cluster.plane.kubeconfig())
    assert problems(check("-n", "default", "--lease", "default/none")) == ["no-leader"]
    usher("pause", *kubeconfig)
    try:
        assert problems(check("-n", "default")) == ["paused"]
    finally:
        usher("resume", *kubeconfig)
    assert problems(check("-n", "default")) == []


def test_nodes_are_selected_by_name_or_label(usher, bed, check):
    workload = Workload(bed.cluster).deploy()
    workload.patch(f"/api/v1/nodes/{workload.name}", {"metadata": {"labels": {"pool": "old"}}})
    for arguments in ((workload.name,), ("-l", "pool=old")):
        report = check(*arguments)
        assert [each["name"] for each in report["nodes"]] == [workload.name]
        assert [each["namespace"] for each in report["workloads"]] == [workload.namespace]
    for arguments in (("none",), ("-l", "pool=none"), ("-n", "none"), ("a", "-l", "b")):
        kubeconfig = ("--kubeconfig", bed.cluster.plane.kubeconfig())
        assert usher("check", *arguments, *kubeconfig).exit_code == 2


def test_chart_role_is_enough_and_missing_permissions_are_named(bed, check):
    workload = Workload(bed.cluster).deploy().budget(minAvailable=1)
    roles = {each["metadata"]["name"]: each for each in render({}).all("ClusterRole")}
    rules = roles["usher-checker"]["rules"]

    def missing():
        report = check("-n", workload.namespace, identity=STRANGER)
        found = (each for each in report["problems"] if each["name"] == "missing-permission")
        return " ".join(each["message"] for each in found), report

    text, _ = missing()
    for resource in ("pods", "namespaces", "poddisruptionbudgets", "leases", "pods/eviction"):
        assert f" {resource} of API group" in text
    readable = ("pods", "poddisruptionbudgets")
    rbac.grant_everywhere(
        bed.cluster, STRANGER, *(r for r in rules if r["resources"][0] in readable)
    )
    text, report = missing()
    assert " responderpolicies" in text
    assert " clusterresponderpolicies" in text
    assert "spent-budget" in problems(report)
    rbac.grant_everywhere(bed.cluster, STRANGER, *rules)
    _, report = missing()
    assert (problems(report), report["notes"]) == (["spent-budget"], [])
