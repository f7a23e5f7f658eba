"""``usher audit`` on a real API server: what it finds, what it needs, and the reports it leaves."""

import json
import re
from collections.abc import Iterator
from functools import partial
from typing import Any, Final

import pytest
import yaml

from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.decode import KIND_SCHEMAS
from tests.builders.policy_report_crds import KINDS, report_definitions
from tests.cli.conftest import Run, Usher
from tests.cli.drain.terminal import Terminal
from tests.e2e import rbac
from tests.e2e.api import MERGE_PATCH
from tests.e2e.cluster import Cluster, path_of, running_cluster
from tests.e2e.objects import condition, eviction, initial_status, pod, request
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.examples.shell import role_example
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

CRDS: Final = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
NAME: Final = "usher-audit"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """Without a webhook, so that anything can be stored."""
    with running_cluster(Mode.CRD_1_34) as cluster:
        yield cluster


@pytest.fixture
def namespace(cluster: Cluster) -> str:
    """A namespace with a valid Eviction."""
    namespace = cluster.new_namespace()
    assert cluster.create(namespace, eviction()).ok
    return namespace


def run_audit(usher: Usher, cluster: Cluster, *arguments: str, identity: str = "admin") -> Run:
    return usher("audit", "--kubeconfig", cluster.plane.kubeconfig(identity), *arguments)


def set_status(cluster: Cluster, namespace: str, document: Any, status: Any) -> None:
    path = path_of(document, namespace, document["metadata"]["name"], "status")
    answer = cluster.api("PATCH", path, {"status": status}, content_type=MERGE_PATCH)
    assert answer.ok, answer.message


def unstarted() -> Any:
    """A status that the CRDs admit: an active responder without a start time."""
    status = initial_status()
    del status["responders"][0]["startTime"]
    return status


def test_audit_reports_invalid_stored_objects(
    usher: Usher, cluster: Cluster, namespace: str
) -> None:
    clean = run_audit(usher, cluster, "-n", namespace)
    (note,) = clean.stderr.splitlines()
    assert (clean.exit_code, "Usher's webhook is not registered" in note) == (0, True)
    assert (
        clean.stdout
        == f"1 kind, 1 object in namespace {namespace}: 0 errors, 0 warnings, 0 skipped\n"
    )

    set_status(cluster, namespace, eviction(), unstarted())
    assert cluster.create(namespace, pod(annotation="[")).ok
    run = run_audit(usher, cluster, "-n", namespace)
    assert run.exit_code == 1
    first, second, summary = run.stdout.splitlines()
    assert first.startswith(
        "evictions.lifecycle.k8s.io: error: status.responders[0].startTime: Required value: "
    )
    assert first.endswith(f"[start-times] (Eviction {namespace}/pod-1-web-0)")
    assert second.startswith(f"pods: error: metadata.annotations[{RESPONDERS_ANNOTATION}]: ")
    assert (
        summary == f"2 kinds, 2 objects in namespace {namespace}: 2 errors, 0 warnings, 0 skipped"
    )


@pytest.mark.parametrize(
    ("identity", "verb"), [("responder-a", "get"), ("responder-b", "list"), ("drainer", None)]
)
def test_missing_namespace_is_a_usage_error_or_a_doubt_without_the_permission(
    usher: Usher, cluster: Cluster, identity: str, verb: str | None
) -> None:
    rules = yaml.safe_load(role_example("audit"))["rules"]
    if verb:
        rules.append({"apiGroups": [""], "resources": ["namespaces"], "verbs": [verb]})
    rbac.grant_everywhere(cluster, identity, *rules)
    empty, used = cluster.new_namespace(), cluster.new_namespace()
    assert cluster.create(used, pod()).ok
    runs = {
        name: run_audit(usher, cluster, "-n", name, "--fail-on-warnings", identity=identity)
        for name in (empty, used, "mistyped")
    }
    assert [run.exit_code for run in runs.values()] == [0, 0, 2 if verb else 0]
    doubted = [
        name for name, run in runs.items() if f"whether the namespace '{name}'" in run.stderr
    ]
    assert doubted == ([] if verb else [empty, "mistyped"])
    quiet = run_audit(usher, cluster, "-n", "mistyped", "-q", identity=identity)
    assert quiet.stderr == ("Error: there is no namespace 'mistyped'\n" if verb else "")


def test_progress_is_shown_on_a_terminal(cluster: Cluster, namespace: str) -> None:
    kubeconfig = str(cluster.plane.kubeconfig())
    command = [*usher_command(), "audit", "--kubeconfig", kubeconfig]
    with Terminal([*command, "-n", namespace]) as terminal:
        terminal.wait_for(f"1 kind, 1 object in namespace {namespace}: 0 errors")
        assert "Auditing 1" in terminal.text


@pytest.mark.parametrize("make", [eviction, request], ids=["eviction", "request"])
def test_object_that_calls_a_live_pod_evicted_is_reported(
    usher: Usher, cluster: Cluster, make: Any
) -> None:
    namespace = cluster.new_namespace()
    uid = cluster.create(namespace, pod()).body["metadata"]["uid"]
    document = make()
    document["spec"]["target"]["pod"]["uid"] = uid
    assert cluster.create(namespace, document).ok
    gone = condition("TargetEvicted", "True", "PodDeleted")
    set_status(cluster, namespace, document, {"observedGeneration": 1, "conditions": [gone]})
    run = run_audit(usher, cluster, "-n", namespace, "-o", "json")
    assert run.exit_code == 1
    (found,) = json.loads(run.stdout)["findings"]
    assert (found["rule"], found["object"]["name"]) == (
        "target-truth",
        document["metadata"]["name"],
    )
    assert f"while pod 'web-0' with UID '{uid}' exists" in found["message"]
    assert cluster.api("DELETE", path_of(pod(), namespace, "web-0")).ok
    eventually(
        lambda: run_audit(usher, cluster, "-n", namespace).exit_code == 0,
        "nothing is wrong any more",
    )


def test_documented_permissions_are_necessary_and_sufficient(
    usher: Usher, cluster: Cluster, namespace: str, reports: str
) -> None:
    role = yaml.safe_load(role_example("audit"))
    stranger = "controller" if "openreports" in reports else "viewer"  # has no permissions yet
    kept: list[Any] = []
    for rule in role["rules"]:
        if not {*rule["apiGroups"]} <= {*reports.split("/")} | SERVED:
            continue  # of the other API for reports, or for the settings
        run = run_audit(usher, cluster, "--report", identity=stranger)
        assert run.exit_code == 3
        assert re.search(rf"to list ({'|'.join(rule['resources'])}) of API group", run.stderr)
        kept.append(rule)
        rbac.grant_everywhere(cluster, stranger, *kept)
    run = run_audit(usher, cluster, "--report", identity=stranger)
    assert run.exit_code == 0
    assert "warning: cannot read the cluster's settings (no permission to list valid" in run.stderr


SERVED: Final = {group for group, _, _ in KIND_SCHEMAS}


# --- reports ------------------------------------------------------------------------------------


@pytest.fixture(params=list(KINDS))
def reports(request: pytest.FixtureRequest, cluster: Cluster) -> Iterator[str]:
    """The path of the PolicyReport API."""
    version = request.param
    definitions = report_definitions(version)
    for definition in definitions:
        assert cluster.api("POST", CRDS, definition).ok
    for kind in KINDS[version]:
        path = f"/apis/{version}/{kind.lower()}s"
        eventually(partial(_is_served, cluster, path), f"{path} is served")
    yield f"/apis/{version}"
    for definition in definitions:
        assert cluster.api("DELETE", f"{CRDS}/{definition['metadata']['name']}").ok
    eventually(lambda: not _is_served(cluster, path), f"{path} is not served any more")


def _is_served(cluster: Cluster, path: str) -> bool:
    return cluster.api("GET", path).ok


def test_policy_reports_are_created_updated_and_deleted_with_the_objects(
    usher: Usher, cluster: Cluster, namespace: str, reports: str
) -> None:
    kind = "reports" if "openreports" in reports else "policyreports"
    path = f"{reports}/namespaces/{namespace}/{kind}/{NAME}"
    set_status(cluster, namespace, eviction(), unstarted())
    assert run_audit(usher, cluster, "--report", "--common-labels=team=ops").exit_code == 0
    report = cluster.api("GET", path).body
    assert report["metadata"]["labels"] == {"team": "ops", "app.kubernetes.io/managed-by": NAME}
    assert report["summary"] == {"pass": 0, "fail": 1, "warn": 0, "error": 0, "skip": 0}
    (result,) = report["results"]
    assert (result["rule"], result["result"]) == ("start-times", "fail")
    (about,) = result["resources"]
    assert (about["kind"], about["namespace"], about["name"]) == (
        "Eviction",
        namespace,
        "pod-1-web-0",
    )

    set_status(cluster, namespace, eviction(), initial_status())
    assert run_audit(usher, cluster, "--report", "-n", namespace).exit_code == 0
    report = cluster.api("GET", path).body
    assert (report["summary"]["pass"], report.get("results", [])) == (1, [])

    assert cluster.api("DELETE", path_of(eviction(), namespace, "pod-1-web-0")).ok
    assert run_audit(usher, cluster, "--report").exit_code == 0
    assert cluster.api("GET", path).code == 404


def test_report_flag_exits_3_without_a_policy_report_api(
    usher: Usher, cluster: Cluster, namespace: str
) -> None:
    run = run_audit(usher, cluster, "--report", "-n", namespace)
    assert run.exit_code == 3
    assert "serves neither openreports.io/v1alpha1 nor wgpolicyk8s.io/v1alpha2" in run.stderr
