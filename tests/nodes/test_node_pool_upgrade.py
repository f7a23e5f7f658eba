"""docs/node-pool-upgrade.md, command by command, with a Job that needs a Service on its node."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.builders import app_manifests
from tests.docs.upgrade_guide import CANCEL, CHECK, CORDON, DRAIN_HELD, DRAIN_REST, RELEASE, WATCH
from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT
from tests.nodes.cluster import SYSTEM, failed_calls, is_ready
from tests.nodes.terminal import Terminal

# tests/docs/test_e2e_upgrade_guide.py follows the same guide on a real API server.
pytestmark = [pytest.mark.real_nodes, pytest.mark.exhaustive]


@pytest.fixture
def pool(cluster):
    """The two old nodes, on which Usher runs too, and the new one."""
    *old, new = cluster.nodes
    cluster.kubectl("label", "nodes", *old, "pool=old")
    with cluster.cordoned(new):
        # The nodes may share two cores with all their pods.
        cluster.install({"replicas": 2, "registration.gate.timeoutSeconds": 20})
    yield (*old, new)
    cluster.kubectl("uncordon", *old)
    cluster.kubectl("label", "nodes", *old, "pool-")
    cluster.helm("uninstall", "usher")
    # The quick start expects a cluster without Usher, so leave no leader behind.
    cluster.kubectl("delete", "pods", "--all", "-n", SYSTEM, "--grace-period=1")
    cluster.kubectl("delete", "leases", "--all", "-n", SYSTEM)


@contextmanager
def _in_background(terminal, command, exit_codes):
    """Yield the command's future. Leaving the block stops it if it still runs."""
    pid = terminal.folder / "pid"
    with ThreadPoolExecutor() as threads:
        running = threads.submit(terminal.run, f"echo $$ > {pid}; exec {command}", exit_codes)
        try:
            yield running
        finally:
            if not running.done():
                os.kill(int(pid.read_text()), signal.SIGTERM)
        running.result()


def _start_workloads(cluster, shop, first, second, new):
    """``report`` calls ``db`` on the first node all the time. ``backfill`` may restart."""
    report = app_manifests.job("report")
    report["spec"]["template"] = app_manifests.template(
        "report", "Traffic", "db", restartPolicy="Never"
    )
    backfill = app_manifests.job("backfill")
    backfill["spec"]["backoffLimit"] = 1
    with cluster.cordoned(second, new):
        shop.apply(
            app_manifests.workload("Deployment", "db", "Server"),
            app_manifests.service("db"),
            report,
        )
        shop.wait_until_ready(2)
    with cluster.cordoned(first, new):
        shop.apply(backfill)
        shop.wait_until_ready(3)
    shop.kubectl("apply", "-f", str(ROOT / "examples/policies/jobs.yaml"))


def _placement(shop):
    """The name and node of each ready pod, by its app."""
    return {
        pod["metadata"]["labels"]["app"]: (pod["metadata"]["name"], pod["spec"]["nodeName"])
        for pod in shop.pods()
        if is_ready(pod)
    }


def test_upgrade_keeps_a_job_and_its_dependency_running(cluster, pool, tmp_path):
    first, second, new = pool
    terminal = Terminal(cluster, tmp_path)

    def wait_until_both_jobs_are_held(draining):
        eventually(
            lambda: draining.done() or terminal.run(WATCH).count("ResponderPolicy jobs") == 2,
            "the Jobs of both nodes are held at once",
        )
        assert not draining.done(), draining.result()

    def calls_to_db():
        return shop.call(before["report"][0], "results")["db"]

    with cluster.namespace("pool-upgrade") as shop:
        _start_workloads(cluster, shop, *pool)
        before = _placement(shop)
        assert [before[app][1] for app in ("db", "report", "backfill")] == [first, first, second]
        eventually(lambda: calls_to_db()["served"], "the Job reaches its Service")
        assert "held" in terminal.run(CHECK)

        terminal.run(CORDON)
        with _in_background(terminal, DRAIN_HELD, (130, 143, -signal.SIGTERM)) as draining:
            wait_until_both_jobs_are_held(draining)
        terminal.run(CANCEL)
        assert not any(node["spec"].get("unschedulable") for node in cluster.get("nodes")["items"])
        eventually(lambda: "ResponderPolicy" not in terminal.run(WATCH), "no pod is held")
        assert _placement(shop) == before

        terminal.run(CORDON)
        with _in_background(terminal, DRAIN_HELD, (0,)) as draining:
            wait_until_both_jobs_are_held(draining)
            terminal.run(RELEASE, pod=before["backfill"][0], namespace=shop.name)
            eventually(
                lambda: _placement(shop).get("backfill", ("", ""))[1] == new,
                "the released Job restarts on the new node",
            )
            assert _placement(shop)["db"] == before["db"]
            assert failed_calls(shop, before["report"][0], "db") == []
            shop.call(before["report"][0], "finish")
            eventually(draining.done, "the drain of the held pods ends")
        eventually(lambda: shop.get("job", "report")["status"].get("succeeded"), "the Job succeeds")

        # Other tests need the nodes, so only tests/docs follows the step that deletes them.
        output = terminal.run(DRAIN_REST)
        assert f"node/{first} drained" in output
        assert f"node/{second} drained" in output
        eventually(lambda: _placement(shop).get("db", ("", ""))[1] == new, "the Service has moved")
        running = cluster.get("pods", "-A", "--field-selector=status.phase=Running")["items"]
        moved = [pod for pod in running if pod["metadata"]["namespace"] in (shop.name, SYSTEM)]
        assert {pod["spec"]["nodeName"] for pod in moved} == {new}
