"""The commands of docs/requesters.md work in both modes, with the kubectl of each release."""

import subprocess
from pathlib import Path
from typing import Final

import pytest

from tests.controller.program import Users, controller, prepared_cluster, states, users
from tests.e2e.api import Object
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page, run_shell
from tools.controlplane import Mode

__all__ = ["controller", "users"]
pytestmark = pytest.mark.e2e

FAILOVER: Final = "db.acme.io/failover"
ASK, LOOK, TAKE_BACK = blocks(page("requesters.md"), "sh")


@pytest.fixture(scope="module", params=[Mode.NATIVE, Mode.CRD_1_34, Mode.CRD], ids=str)
def cluster(request):
    with prepared_cluster(request.param, hardened=True) as cluster:
        yield cluster


def typed(users: Users, folder: Path, script: str) -> subprocess.CompletedProcess[str]:
    """Type ``script`` as admin, in the namespace of ``users`` instead of the page's."""
    script = script.replace("namespace: db", f"namespace: {users.namespace}")
    script = script.replace("-n db", f"-n {users.namespace}")
    kubeconfig = str(users.cluster.plane.kubeconfig())
    run = run_shell(
        script, folder, users.cluster.plane.binary("kubectl").parent, KUBECONFIG=kubeconfig
    )
    assert run.returncode == 0, run.stdout + run.stderr
    return run


def test_documented_request_evicts_the_pod(users: Users, tmp_path: Path) -> None:
    users.create_pod("db-0")
    run = typed(users, tmp_path, ASK)
    assert "drain-db-0 condition met" in run.stdout
    assert users.get("pods", "db-0") is None


def test_documented_withdrawal_cancels_the_eviction(users: Users, tmp_path: Path) -> None:
    users.create_pod("db-0", FAILOVER)
    begin, _, _ = ASK.partition("kubectl wait")
    typed(users, tmp_path / "ask", begin)

    def eviction() -> Object:
        return users.eviction("pod-1-db-0")

    eventually(lambda: states(eviction()).get(FAILOVER) == "Active", "the responder has its turn")
    assert "db-0" in typed(users, tmp_path / "look", LOOK).stdout
    withdraw, delete, name = TAKE_BACK.partition("kubectl delete")
    typed(users, tmp_path / "back", withdraw)
    assert states(eviction())[FAILOVER] == "Canceled"
    typed(users, tmp_path / "gone", delete + name)
    assert users.list("evictionrequests") == []
    assert users.get("pods", "db-0") is not None


def test_documented_command_also_applies_a_changed_request(users: Users, tmp_path: Path) -> None:
    users.create_pod("db-0", FAILOVER)
    apply, _, _ = ASK.partition("kubectl wait")
    typed(users, tmp_path / "ask", apply)
    typed(users, tmp_path / "change", apply.replace("intent: Eviction", "intent: Withdrawn"))
    assert users.get("evictionrequests", "drain-db-0")["spec"]["intent"] == "Withdrawn"
