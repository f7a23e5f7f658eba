"""The coverage policy on a real API server, with Usher's webhook and only the needed permission."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Final

import msgspec
import pytest

from rules.model.policies import POLICY_API_VERSION
from rules.policy.coverage import coverage_spec
from tests.controller.program import Users, cluster, running
from tests.controller.rights import CONTROLLER
from tests.e2e import rbac
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually

__all__ = ["cluster"]
pytestmark = pytest.mark.e2e

NAME: Final = "usher-controller-coverage"
POLICIES: Final = f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies"
PATH: Final = f"{POLICIES}/{NAME}"
PERMISSION: Final = {
    "apiGroups": ["usher.dev"],
    "resources": ["clusterresponderpolicies"],
    "resourceNames": [NAME],
    "verbs": ["create", "patch", "delete"],
}
FLAGS: Final = ("--no-leader-elect", "--cover-namespaces", "--wait-limit=0")
FAILOVER: Final = "db.acme.io/failover"
LONGEST_NAMES: Final = [f"team-{number:058}" for number in range(5000)]


def spec_for(*namespaces: str) -> Object:
    spec: Object = json.loads(msgspec.json.encode(coverage_spec(namespaces)))
    return spec


def wait_for_spec(cluster: Cluster, spec: Object) -> Object:
    def look() -> Object | None:
        answer = cluster.api("GET", PATH)
        return answer.body if answer.ok and answer.body["spec"] == spec else None

    return eventually(look, "the coverage policy is as expected")


def usher(*arguments: str) -> str:
    command = (sys.executable, "-m", "cli.main", *arguments)
    run = subprocess.run(command, capture_output=True, text=True, check=False)
    assert run.returncode == 0, run.stdout + run.stderr
    return run.stdout + run.stderr


def test_leader_keeps_the_policy_for_5000_namespaces(cluster: Cluster, tmp_path: Path) -> None:
    rbac.grant_everywhere(cluster, CONTROLLER, PERMISSION)
    users = Users(cluster)
    users.create_pod("db-0", FAILOVER)
    inherited = {
        "apiVersion": POLICY_API_VERSION,
        "kind": "ClusterResponderPolicy",
        "metadata": {"name": NAME},
        "spec": spec_for(*LONGEST_NAMES),
    }
    assert not users.call("POST", POLICIES, inherited).warnings
    spec = spec_for(*LONGEST_NAMES, users.namespace)

    with running(cluster, tmp_path, *FLAGS):
        wait_for_spec(cluster, spec)
        users.call("DELETE", PATH)
        wait_for_spec(cluster, spec)
        narrowed = {"namespaceSelector": {"matchLabels": {"team": "a"}}, "wait": {"atMost": "1h"}}
        users.patch(PATH, {"spec": narrowed})
        stored = wait_for_spec(cluster, spec)

    with running(cluster, tmp_path, *FLAGS) as leader:
        label = {"metadata": {"labels": {"usher.dev/fail-closed": "false"}}}
        users.patch(f"/api/v1/namespaces/{users.namespace}", label)
        eventually(
            lambda: leader.metric("usher_controller_work_seconds_count") > 0,
            "the new leader has compared the policy",
        )
        eventually(
            lambda: leader.metric("usher_controller_outage_protection_lifted") == 1,
            "the label is reported",
        )
        audit = usher("audit", "-o", "json", f"--kubeconfig={cluster.plane.kubeconfig()}")
        assert NAME not in audit
        assert leader.metric("usher_controller_writes_total") == 0
    assert users.call("GET", PATH).body == stored
    dump, get = tmp_path / "dump.yaml", ("get", "clusterresponderpolicies", "--show-managed-fields")
    dump.write_text(cluster.plane.kubectl(*get, "-o", "yaml", check=True).stdout)
    assert NAME not in usher("validate", "--strict", "--fail-on-warnings", str(dump))

    with running(cluster, tmp_path, *FLAGS, "--gate=warn"):
        eventually(lambda: cluster.api("GET", PATH).code == 404, "the policy is deleted")
