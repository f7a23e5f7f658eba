"""The SDK with only a pod's environment and the Role of examples/responder.yaml."""

import subprocess
import sys
from contextlib import contextmanager

import pytest

from tests.controller.program import prepared_cluster, states
from tests.e2e.waiting import eventually
from tests.examples.in_pod import in_pod
from tests.examples.responding import EXAMPLES, NAME, readiness, responding
from tests.patience import PATIENCE
from tools.binaries.network import download_environment
from tools.controlplane import Mode
from tools.controlplane.ports import free_port

pytestmark = pytest.mark.e2e

EVICTION = "pod-1-db-0"
WITH_HOOK = """
import os
from usher_responder import responder, run

@responder("db.acme.io/failover")
def prepare(turn):
    turn.report_sync(turn.get_pod_sync().labels["app"])

@prepare.on_pod_stays
def undo(turn):
    print(f"restored {turn.pod.name}", flush=True)

run(prepare, namespace=os.environ["NAMESPACE"])
"""


@pytest.fixture(scope="module")
def cluster():
    with prepared_cluster(Mode.CRD_1_30, hardened=True, restricted=True) as cluster:
        yield cluster


@pytest.fixture(params=["current", pytest.param("sdk-only", marks=pytest.mark.exhaustive)])
def python(request, tmp_path):
    """The tests' Python, or one with nothing but the SDK, as in the example's Dockerfile."""
    if request.param == "current":
        return sys.executable
    subprocess.run([sys.executable, "-m", "venv", tmp_path / "venv"], check=True)
    python = tmp_path / "venv/bin/python"
    pip = [python, "-m", "pip"]
    install = [*pip, "install", "--quiet", "--no-compile", EXAMPLES.parent / "sdk"]
    subprocess.run(install, env=download_environment(), check=True)
    return python


@contextmanager
def ready_replica(database, *flags, **options):
    port = free_port()
    health = ("--health-host=127.0.0.1", f"--health-port={port}")
    with in_pod(database, "responder.yaml", *health, *flags, **options) as process:
        eventually(lambda: readiness(port) == "200 ok\n", "the replica is ready")
        yield process


def test_example_runs_on_its_service_account(database, python):
    with ready_replica(database, python=python):
        database.request(database.create_pod("db-0", NAME), "drain")
        database.wait_for_reason("evictions", EVICTION, "PodDeleted")
    assert database.entry(EVICTION)["message"] == f"Drained: preparing {database.namespace}/db-0"


def test_only_the_lease_holder_acts(database):
    steps = database.folder / "steps"
    script = "trap 'sleep 3; echo stop >> steps; exit 1' TERM; echo start >> steps"
    drain = f"--drain={database.script_that_waits(script)}"
    with ready_replica(database, drain) as leader:
        eventually(lambda: "acquired Lease" in leader.tail(), "the first replica leads")
        with ready_replica(database, drain):
            database.request(database.create_pod("db-0", NAME), "drain")
            eventually(steps.exists, "the leader starts")
            leader.stop(patience=PATIENCE)
            database.go_on()
            database.wait_for_reason("evictions", EVICTION, "PodDeleted")
    assert steps.read_text().split() == ["start", "stop", "start"]
    assert "Traceback" not in leader.tail()


def test_responder_is_unready_until_its_missing_rbac_permission_is_granted(database):
    port = free_port()
    health = ("--health-host=127.0.0.1", f"--health-port={port}")
    with responding(database, "true", *health, rights="acme.io/other") as responder:
        missing = f"missing RBAC permission: respond on evictionresponders named {NAME}"
        eventually(lambda: readiness(port).startswith(f"503 {missing}"), "it names the permission")
        assert responder.says(missing)
        roles = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{database.namespace}/roles"
        path = f"{roles}/acme-io-other"
        role = database.call("GET", path).body
        role["rules"][2]["resourceNames"] = ["db.acme.io/*"]
        database.call("PUT", path, role)
        eventually(lambda: readiness(port) == "200 ok\n", "it becomes ready")


@pytest.mark.parametrize("ending", ["withdrawn", "deleted"])
def test_responder_that_has_completed_runs_its_undo_hook_if_the_eviction_is_canceled(
    database, ending
):
    program = database.folder / "with_hook.py"
    program.write_text(WITH_HOOK)
    pod = database.create_pod("db-0", NAME, "acme.io/slow", labels={"app": "postgres"})
    database.request(pod, "drain")
    with in_pod(database, "responder.yaml", program=program, NAMESPACE=database.namespace) as sdk:
        database.wait_for("evictions", EVICTION, lambda e: states(e).get(NAME) == "Completed")
        assert database.entry(EVICTION)["message"] == "postgres"
        assert "restored" not in sdk.tail()
        if ending == "withdrawn":
            database.withdraw("drain")
        else:
            database.delete("evictionrequests", "drain")
        eventually(lambda: "restored db-0" in sdk.tail(), "the hook runs")
