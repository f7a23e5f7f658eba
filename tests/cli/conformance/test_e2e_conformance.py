"""``usher conformance`` on real API servers passes correct responders and explains faulty ones."""

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final

import pytest
import yaml

from cli.conformance.requirements import ProtocolRequirement
from cli.conformance.scenario_run import NOTHING_TO_STOP
from tests.cli.conformance.faulty_responders import WATCHING
from tests.cli.conftest import Run
from tests.controller.program import prepared_cluster, running
from tests.controller.rights import STRANGER
from tests.e2e import rbac
from tests.e2e.cluster import Cluster
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.examples.responding import NAME, Database, responding
from tests.examples.shell import blocks, page, role_example
from tools.controlplane import Mode
from tools.controlplane.process import ChildProcess

pytestmark = pytest.mark.e2e

_FAULTY_RESPONDERS: Final = Path(__file__).with_name("faulty_responders.py")
_ROOT: Final = Path(__file__).parents[3]
_SELECTOR: Final = "app=db"
_PAGE: Final = page("responders.md")
_timeless: Final = partial(re.compile(r"\d+ s\)").sub, "")


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with prepared_cluster(Mode.CRD_1_34) as cluster:
        yield cluster


@pytest.fixture
def database(cluster: Cluster, tmp_path: Path) -> Iterator[Database]:
    """Two pods in a namespace that the webhook validates. No controller runs.

    The user who runs the command has the documented permissions, and is listed as a controller.
    """
    role = role_example("conformance")
    rbac.grant_everywhere(cluster, STRANGER, *yaml.safe_load(role)["rules"])
    database = Database(cluster, tmp_path)
    for name in ("db-0", "db-1"):
        database.create_pod(name, labels={"app": "db"})
    yield database
    assert database.list("evictions") == []
    assert len(database.list("pods")) == 2


@contextmanager
def start_conformance(database: Database, *flags: str) -> Iterator[subprocess.Popen[str]]:
    """Start the command."""
    kubeconfig = str(database.cluster.plane.kubeconfig(STRANGER))
    command = [*usher_command(), "conformance", "--kubeconfig", kubeconfig]
    command += ["-n", database.namespace, "--responder", NAME, "-l", _SELECTOR, "--settle", "2s"]
    pipe = subprocess.PIPE
    with subprocess.Popen(
        [*command, *flags], cwd=_ROOT, stdout=pipe, stderr=pipe, text=True
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def ended(process: subprocess.Popen[str]) -> Run:
    """Wait for the command, and return its exit code and output."""
    stdout, stderr = process.communicate()
    return Run(process.returncode, stdout, stderr)


def run_conformance(database: Database, *flags: str) -> Run:
    with start_conformance(database, *flags) as process:
        return ended(process)


def faults(run: Run) -> dict[str, set[str]]:
    """Return the violated requirements of each scenario that ran."""
    assert run.stdout, run.stderr
    return {
        scenario["name"]: {fault["sentence"] for fault in scenario["faults"]}
        for scenario in json.loads(run.stdout)["scenarios"]
        if not scenario["skipped"]
    }


@contextmanager
def faulty_responder(database: Database, kind: str) -> Iterator[None]:
    """Run a faulty responder that is allowed to write anything."""
    log = database.folder / "wrong.log"
    process = ChildProcess(f"the {kind} responder", log)
    kubeconfig = str(database.cluster.plane.kubeconfig())
    process.start(
        [sys.executable, str(_FAULTY_RESPONDERS), kind, kubeconfig, database.namespace], os.environ
    )
    try:
        eventually(lambda: WATCHING in log.read_text(), f"the {kind} responder watches")
        yield
        process.ensure_alive()
    finally:
        process.stop(patience=0)


def test_example_responder_passes(database: Database) -> None:
    """As the page shows it, and restarted in mid-turn."""
    (steps,) = [block for block in blocks(_PAGE, "sh") if "usher conformance" in block]
    assert f"usher conformance --responder {NAME} --selector {_SELECTOR} -n db " in steps
    asked, done = database.folder / "restart", database.folder / "restarted"
    restart = f"touch {asked}; until test -e {done}; do sleep 0.1; done"
    with start_conformance(database, "--restart", restart) as process:
        with responding(database, "sleep 5"):
            eventually(lambda: asked.exists() or process.poll(), "it is to be restarted")
        with responding(database, "sleep 5"):
            done.touch()
            run = ended(process)
    assert run.exit_code == 0, run.stdout + run.stderr
    assert "5 scenarios: 5 passed, 0 failed, 0 skipped" in run.stdout
    (shown,) = [block for block in blocks(_PAGE, "text") if "scenarios" in block]
    printed, told = (set(_timeless(text).splitlines()) for text in (run.stdout, shown))
    without_restart = {line for line in told if "skipped" in line}
    assert told - printed == without_restart


def test_responder_without_heartbeats_fails(database: Database) -> None:
    run = run_conformance(database, "-o", "json", "--life", "3s")
    assert (run.exit_code, faults(run)) == (1, {"turn": {ProtocolRequirement.LIFE}})


def test_responder_that_writes_another_responders_entry_fails(database: Database) -> None:
    with faulty_responder(database, "helpful"):
        run = run_conformance(database, "--life", "10s")
    assert run.exit_code == 1
    assert "failed   turn: Waits for its turn" in run.stdout
    assert "a write changed the entry of conformance.usher.dev/first" in run.stdout
    assert f'docs/responders.md: "{ProtocolRequirement.OWN_ENTRY}"' in run.stdout


def test_responder_that_ignores_cancellation_fails(database: Database) -> None:
    with faulty_responder(database, "tenacious"):
        run = run_conformance(database, "-o", "json", "--life", "10s")
    assert run.exit_code == 1
    found = faults(run)
    assert (found["turn"], found["canceled"]) == (set(), {ProtocolRequirement.CANCELED})


@pytest.mark.exhaustive
@pytest.mark.parametrize("kind", ["deleting", "silently-deleting"])
def test_cancellation_scenario_is_skipped_if_the_responder_deletes_the_pod(
    database: Database, kind: str
) -> None:
    with faulty_responder(database, kind):
        run = run_conformance(database, "-o", "json", "--turn", "5s")
    scenarios = {each["name"]: each for each in json.loads(run.stdout)["scenarios"]}
    assert scenarios["canceled"]["skipped"] == NOTHING_TO_STOP
    for name in ("db-0", "db-1"):
        database.create_pod(name)


def test_ctrl_c_leaves_nothing_behind(database: Database) -> None:
    with start_conformance(database) as process:
        eventually(lambda: database.list("evictions"), "an eviction begins")
        process.send_signal(signal.SIGINT)
        assert ended(process).exit_code == 130


def test_active_controller_exits_2_and_suggests_a_pause(database: Database, tmp_path: Path) -> None:
    with running(database.cluster, tmp_path, "--lease-name", "conformance") as controller:
        controller.wait_for_lead()
        run = run_conformance(database, "--lease", "kube-system/conformance")
        controller.terminate()  # release the Lease, or later tests would find a leader
        eventually(controller.has_ended, "the controller ends")
    assert run.exit_code == 2
    assert "is active and would evict the pods: run 'usher pause'" in run.stderr


def test_selector_without_running_pods_exits_2(database: Database) -> None:
    run = run_conformance(database, "-l", "app=none")
    assert run.exit_code == 2
    assert "needs 1 running pod(s) matching 'app=none'" in run.stderr
