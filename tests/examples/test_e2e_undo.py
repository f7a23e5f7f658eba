"""The SDK's undo hooks, with the chart's responder role and with the example's."""

import os
import sys
from contextlib import contextmanager

import pytest

from rules.model.lifecycle.request_metadata import DEADLINE_ANNOTATION
from tests.controller.program import NODE, now_timestamp, states
from tests.e2e.waiting import eventually
from tests.examples.responding import NAME, Database, documents, readiness
from tests.gate.scene import SECOND, controlled, gated
from tools.controlplane import Mode
from tools.controlplane.ports import free_port
from tools.controlplane.process import ChildProcess

pytestmark = pytest.mark.e2e

USER = "system:serviceaccount:databases:operator"
MISSING = "ERROR missing RBAC permission: get on pods in namespace"
WITHOUT_HOOKS = """
import asyncio, os
from usher_responder import responder, run

@responder("db.acme.io/failover")
async def seal(turn):
    await turn.report("sealing")
    if turn.pod.name.startswith("working"):
        await asyncio.Event().wait()
"""
HOOKS = {
    "on_cancel": 'seal.on_cancel(lambda turn: print("canceled", turn.pod.name, flush=True))\n',
    "on_pod_stays": 'seal.on_pod_stays(lambda turn: print("stays", turn.pod.name, flush=True))\n',
}
RUN = """
port = int(os.environ["PORT"])
run(seal, namespace=os.environ["NAMESPACE"], health_host="127.0.0.1", health_port=port)
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    values = {"roles": {"responder": {"names": {"failover": [NAME]}}}}
    with gated(Mode.CRD_1_34, values, hardened=True) as (cluster, _):
        cluster.plane.add_node(NODE)
        with controlled(cluster, tmp_path_factory.mktemp("controller")):
            yield cluster


@pytest.fixture
def database(cluster, tmp_path):
    return Database(cluster, tmp_path)


def bind(database, role):
    binding = ("seal", role, f"--user={USER}", "-n", database.namespace)
    database.cluster.plane.kubectl("create", "rolebinding", *binding, check=True)
    evictions = database.path("evictions")
    eventually(lambda: database.cluster.api("GET", evictions, identity=USER).ok, "it is bound")


def bind_chart_role(database):
    bind(database, "--clusterrole=usher-responder-failover")


def bind_example_role(database, without=""):
    role, _ = documents("rbac/responder.yaml")
    role["rules"] = [rule for rule in role["rules"] if without not in rule["resources"]]
    database.apply(role)
    bind(database, f"--role={role['metadata']['name']}")


@contextmanager
def ready_responder(database, *hooks):
    """Yield a function that returns the responder's log."""
    port = free_port()
    program = WITHOUT_HOOKS + "".join(HOOKS[each] for each in hooks) + RUN
    environment = {
        "PATH": os.environ["PATH"],
        "KUBECONFIG": str(database.cluster.plane.kubeconfig(USER)),
        "NAMESPACE": database.namespace,
        "PORT": str(port),
    }
    process = ChildProcess("the responder", database.folder / "responder.log")
    process.start([sys.executable, "-c", program], environment)
    try:
        eventually(lambda: readiness(port) == "200 ok\n", "the responder is ready")
        yield process.log.read_text
        assert readiness(port) == "200 ok\n"
    finally:
        process.stop(patience=0)
        print(process.tail())


@pytest.mark.parametrize(
    "bind_role", [bind_chart_role, pytest.param(bind_example_role, marks=pytest.mark.exhaustive)]
)
def test_both_hooks_run_after_a_deleted_request_and_after_a_missed_deadline(database, bind_role):
    bind_role(database)
    with ready_responder(database, *HOOKS) as log:
        for name in ("working-deleted", "working-late", "done-deleted", "done-late"):
            database.request(database.create_pod(name, NAME, SECOND), name)
            eviction = f"pod-1-{name}"
            eventually(lambda e=eviction: database.entry(e).get("message"), f"{name} has a report")
            if name.startswith("done"):
                database.wait_for("evictions", eviction, lambda e: states(e)[NAME] == "Completed")
            if name.endswith("deleted"):
                database.delete("evictionrequests", name)
            else:
                overdue = {"metadata": {"annotations": {DEADLINE_ANNOTATION: now_timestamp()}}}
                database.patch(database.path("evictionrequests", name), overdue)
        for ending in ("deleted", "late"):
            for line in (f"canceled working-{ending}", f"stays done-{ending}"):
                eventually(lambda line=line: line in log(), f"the log has '{line}'")
        assert "ERROR" not in log()


@pytest.mark.parametrize("hook", HOOKS)
def test_hook_without_the_permission_logs_an_error_and_the_responder_stays_ready(database, hook):
    bind_example_role(database, without="pods")
    with ready_responder(database, hook) as log:
        assert log().count(MISSING) == 1


def test_responder_without_hooks_needs_no_permission_for_pods(database):
    bind_example_role(database, without="pods")
    with ready_responder(database) as log:
        assert "ERROR" not in log()
