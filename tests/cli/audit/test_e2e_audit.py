"""``usher audit`` on a real API server: what it finds, what it needs, and the reports it leaves."""

import json
import re
from collections.abc import Iterator
from functools import partial
from typing import Any, Final

import pytest
import yaml

from rules.api import RESPONDERS_ANNOTATION
from rules.decode import KIND_SCHEMAS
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
    assert (clean.exit_code, clean.stderr) == (0, "")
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
