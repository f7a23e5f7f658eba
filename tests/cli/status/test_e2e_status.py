"""``usher status``, ``pause`` and ``resume`` on real API servers, with a controller at work."""

import json
import os
import pty
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

import pytest
import yaml

from rules.model.api import EVICTOR
from tests.cli.conftest import Run, Usher
from tests.controller.program import (
    NODE,
    Program,
    Users,
    cluster,
    controller,
    now_timestamp,
    states,
    users,
)
from tests.controller.rights import STRANGER
from tests.e2e import rbac
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.examples.shell import role_example

__all__ = ["cluster", "controller", "users"]
pytestmark = pytest.mark.e2e

ROOT: Final = Path(__file__).parents[3]
FIRST, SECOND = "db.acme.io/failover", "mesh.example.com/drain"
GUARDED: Final = {"app": "guarded"}


def run_status(usher: Usher, users: Users, *arguments: str, identity: str = "admin") -> Run:
    kubeconfig = users.cluster.plane.kubeconfig(identity)
    return usher("status", *arguments, "-n", users.namespace, "--kubeconfig", kubeconfig)


def shown(usher: Usher, users: Users, *arguments: str) -> Any:
    run = run_status(usher, users, *arguments, "-o", "json")
    assert (run.exit_code, run.stderr) == (0, "")
    return json.loads(run.stdout)


def begin(users: Users, name: str = "db-0") -> None:
    """Start an eviction in which the first of two responders is active."""
    users.request(users.create_pod(name, FIRST, SECOND), name)
    users.wait_for("evictions", f"pod-1-{name}", lambda e: states(e).get(FIRST) == "Active")


@pytest.mark.parametrize("command", ["status", "audit", "export -", "check"])
def test_report_names_its_namespace_and_fails_if_that_is_missing(
    usher: Usher, users: Users, command: str
) -> None:
    kubeconfig = ("--kubeconfig", users.cluster.plane.kubeconfig())
    run = usher(*command.split(), *kubeconfig, env={"USHER_NAMESPACE": users.namespace})
    assert f"namespace {users.namespace}" in " ".join((run.stdout + run.stderr).split())
    assert "there is no namespace" not in run.stderr
    mistyped = usher(*command.split(), *kubeconfig, "-n", "mistyped")
    assert (mistyped.exit_code, mistyped.stderr) == (2, "Error: there is no namespace 'mistyped'\n")


@pytest.mark.parametrize("command", ["status", "evict"])
def test_pod_in_a_missing_namespace_is_a_usage_error(
    usher: Usher, users: Users, command: str
) -> None:
    run = usher(command, "db-0", "-n", "mistyped", "--kubeconfig", users.cluster.plane.kubeconfig())
    assert (run.exit_code, run.stderr) == (2, "Error: there is no namespace 'mistyped'\n")


def test_status_shows_the_active_and_next_responder(usher: Usher, users: Users) -> None:
    begin(users)
    users.report("pod-1-db-0", FIRST, heartbeatTime=now_timestamp(), message="syncing")
    content = shown(usher, users)
    assert content["controller"]["leader"]
    (pod,) = content["pods"]
    assert (pod["name"], pod["node"], pod["state"]) == ("db-0", NODE, "waiting")
    assert (pod["responder"]["name"], pod["responder"]["total"]) == (FIRST, 2)
    assert (pod["responder"]["message"], pod["nextResponder"]) == ("syncing", SECOND)
    assert [each["requester"] for each in pod["requests"]] == ["db-0.acme.io/drain"]
    users.report("pod-1-db-0", FIRST, completionTime=now_timestamp())
    users.wait_for("evictions", "pod-1-db-0", lambda e: states(e)[SECOND] == "Active")
    (pod,) = shown(usher, users, "db-0")["pods"]
    assert (pod["responder"]["name"], pod["nextResponder"]) == (SECOND, EVICTOR)


def test_status_names_the_blocking_pdb(usher: Usher, users: Users) -> None:
    pod = users.create_pod("db-0", labels=GUARDED)
    users.create_budget("one-of-db", GUARDED)
    users.request(pod, "drain")

    def refusal() -> Any:
        pods = shown(usher, users)["pods"]
        return pods and pods[0]["refusal"]

    assert eventually(refusal, "the budget refuses")["budget"] == "one-of-db"
    run = run_status(usher, users)
    assert "db-0 on node-0: blocked by PDB one-of-db (" in run.stdout


def test_status_filters_by_node_or_pod_name(usher: Usher, users: Users) -> None:
    begin(users, "db-0")
    begin(users, "db-1")
    assert [pod["name"] for pod in shown(usher, users, NODE)["pods"]] == ["db-0", "db-1"]
    assert [pod["name"] for pod in shown(usher, users, "db-1")["pods"]] == ["db-1"]
    assert shown(usher, users, "node/none")["pods"] == []
    run = run_status(usher, users, "none")
    assert run.exit_code == 2
    assert f"there is no node 'none', and no pod {users.namespace}/none" in run.stderr


def test_status_of_a_node_covers_all_namespaces(usher: Usher, users: Users) -> None:
    begin(users)
    kubeconfig = str(users.cluster.plane.kubeconfig())
    run = usher("status", NODE, env={"KUBECONFIG": kubeconfig})
    assert f"{users.namespace}/db-0 on {NODE}: waiting for {FIRST} (1 of 2)" in run.stdout
    assert users.namespace not in usher("status", env={"KUBECONFIG": kubeconfig}).stdout


@contextmanager
def watching(users: Users, stdout: Any) -> Iterator[subprocess.Popen[bytes]]:
    kubeconfig = str(users.cluster.plane.kubeconfig())
    command = [sys.executable, "-m", "cli.main", "status", "--watch", "-n", users.namespace]
    environment = os.environ | {"KUBECONFIG": kubeconfig, "TERM": "xterm", "COLUMNS": "80"}
    with subprocess.Popen(command, cwd=ROOT, env=environment, stdout=stdout) as process:
        try:
            yield process
        finally:
            process.kill()


def test_watch_on_a_terminal_updates_the_table_live(users: Users) -> None:
    ours, theirs = pty.openpty()
    seen = b""
    with watching(users, theirs) as process:
        os.close(theirs)

        def sees(text: str) -> None:
            nonlocal seen
            while text.encode() not in seen:
                seen += os.read(ours, 4096)

        sees(f"No evictions in progress in namespace {users.namespace}")
        begin(users)
        sees(f"waiting for {FIRST} (1 of 2)")
        users.report("pod-1-db-0", FIRST, heartbeatTime=now_timestamp(), message="half done")
        sees("half done")
        process.send_signal(signal.SIGINT)
        sees("\x1b[?25h")  # the cursor is back
        assert process.wait() == 130
    os.close(ours)


def test_watch_into_a_pipe_prints_each_change_once(users: Users) -> None:
    with watching(users, subprocess.PIPE) as process:
        assert process.stdout is not None
        lines = (line.decode() for line in process.stdout)
        assert " leader is " in next(lines)
        begin(users)
        turn = next(line for line in lines if FIRST in line)
        assert f" {users.namespace}/db-0 on {NODE}: waiting for {FIRST} (1 of 2); " in turn
        users.withdraw("db-0")
        assert next(line for line in lines if "stays" in line)
        process.send_signal(signal.SIGINT)
        assert process.wait() == 130


def test_status_runs_as_a_kubectl_plugin(users: Users, tmp_path: Path) -> None:
    begin(users)
    plugin = tmp_path / "kubectl-usher"
    program = "import sys; sys.argv[0] = 'kubectl-usher'; import cli.main as m; m.main()"
    plugin.write_text(f'#!/bin/sh\nPYTHONPATH={ROOT} exec {sys.executable} -c "{program}" "$@"\n')
    plugin.chmod(0o755)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
        run = users.cluster.plane.kubectl("usher", "status", "db-0", "-n", users.namespace)
    assert f"waiting for {FIRST}" in run.stdout, run.stderr


def test_missing_permission_is_named_and_the_rest_is_shown(
    usher: Usher, users: Users, cluster: Cluster
) -> None:
    """The documented permissions are enough. Each run but the last lacks one of them."""
    role = yaml.safe_load(role_example("status"))
    begin(users)
    kept: list[Any] = []
    for rule in role["rules"]:
        run = run_status(usher, users, identity=STRANGER)
        for resource in {"evictions", "pods", "resourcequotas", "leases"} & set(rule["resources"]):
            assert f" {resource} of API group" in run.stderr
            assert run.exit_code == (3 if resource == "evictions" else 0)
        assert ("db-0" in run.stdout) == bool(kept)
        kept.append(rule)
        rbac.grant_everywhere(cluster, STRANGER, *kept)
    run = run_status(usher, users, identity=STRANGER)
    scope = f"Showing only the evictions in namespace {users.namespace}.\n"
    assert (run.exit_code, run.stderr) == (0, scope)
    assert f"db-0 on {NODE}" in run.stdout


def test_pause_stops_evictions_and_resume_continues_them(
    usher: Usher, users: Users, controller: Program
) -> None:
    kubeconfig = ("--kubeconfig", str(users.cluster.plane.kubeconfig()))
    run = usher("pause", "--reason", "a storm", *kubeconfig)
    assert "kube-system/usher-controller is paused; undo with 'usher resume'" in run.stdout
    try:
        since = shown(usher, users)["controller"]["paused"]
        assert since["reason"] == "a storm"
        eventually(lambda: controller.line("paused"), "the controller heeds it")
        users.request(users.create_pod("db-0", FIRST), "db-0")
        assert "is already paused" in usher("pause", *kubeconfig).stdout
        content = shown(usher, users)
        assert content["controller"]["paused"] == since
        assert [pod["state"] for pod in content["pods"]] == ["pending"]
        assert " ago: a storm" in run_status(usher, users).stdout
    finally:
        run = usher("resume", *kubeconfig)
    assert run.stdout.endswith("resumed\n")
    users.wait_for("evictions", "pod-1-db-0", lambda e: states(e).get(FIRST) == "Active")
    assert usher("resume", *kubeconfig).stdout.endswith("was not paused\n")
    assert shown(usher, users)["controller"]["paused"] is None


def test_bad_credentials_or_connection_exit_3(
    usher: Usher, cluster: Cluster, tmp_path: Path
) -> None:
    kubeconfig = json.loads(cluster.plane.kubeconfig().read_text())
    for accounts, server, words in (
        ([{"name": "admin", "user": {"token": "old"}}], cluster.plane.url, "(401)"),
        (kubeconfig["users"], "https://127.0.0.1:1", "Is the API server up"),
    ):
        kubeconfig["users"] = accounts
        kubeconfig["clusters"][0]["cluster"]["server"] = server
        (tmp_path / "config").write_text(json.dumps(kubeconfig))
        for command in ("status", "pause"):
            run = usher(command, "--kubeconfig", tmp_path / "config")
            assert run.exit_code == 3
            assert words in run.stderr


def test_pause_and_resume_exit_2_for_a_missing_lease(usher: Usher, cluster: Cluster) -> None:
    for command in ("pause", "resume"):
        kubeconfig = str(cluster.plane.kubeconfig())
        run = usher(command, "--lease", "default/none", "--kubeconfig", kubeconfig)
        assert run.exit_code == 2
        assert "there is no Lease default/none; name the controller's with --lease" in run.stderr
