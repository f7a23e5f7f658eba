"""The documented first request, on a real cluster with the example's permissions."""

from pathlib import Path

import pytest

from tests.controller.program import running
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.examples.manifests import rights
from tests.examples.responding import EXAMPLES, NAME, Database
from tests.examples.shell import blocks, page, run_shell

pytestmark = pytest.mark.e2e

ACCOUNT = "system:serviceaccount:usher-system:usher-controller"
STEPS = (
    """
kubectl create namespace db
kubectl apply -f examples/responder-pod-crd.yaml
python examples/responder.py --kubeconfig ~/.kube/config --namespace db \\
  --name db.acme.io/failover --drain 'sh -c "echo promoting a replica of $POD_NAME; sleep 5"' &
"""
    + blocks(page("requesters.md"), "sh")[0]
    + """
kubectl get evictions -n db -l db.acme.io/failover -o yaml
"""
)


@pytest.fixture(scope="module")
def user(cluster: Cluster) -> str:
    """The user that has the documented permissions, and no others."""
    namespace = {"metadata": {"name": "usher-system"}}
    assert cluster.api("POST", "/api/v1/namespaces", namespace).ok
    for document in rights():
        answer = cluster.kubectl("usher-system", "apply", "-f", "-", document=document)
        assert answer.returncode == 0, answer.stderr
    return ACCOUNT


def test_first_request_succeeds_with_the_documented_controller_permissions(
    cluster: Cluster, user: str, tmp_path: Path
) -> None:
    with running(
        cluster, tmp_path / "controller", "--lease-namespace", "usher-system", identity=user
    ) as program:
        program.wait_for_lead()
        _take_first_steps(cluster, tmp_path)
        eventually(lambda: "ResponderCompleted" in _events(cluster), "it is told by Events")
        _check_second_owner(Database(cluster, tmp_path))
        assert [line for line in program.log() if "permission" in line["event"]] == []


def _take_first_steps(cluster: Cluster, folder: Path) -> None:
    """Evict a pod whose responder is examples/responder.py, as admin."""
    script = "trap 'kill $(jobs -p)' EXIT\n" + STEPS
    if cluster.is_native:
        script = script.replace("responder-pod-crd", "responder-pod-native")
    home = folder / "home"
    (home / ".kube").mkdir(parents=True)
    (home / ".kube" / "config").write_bytes(cluster.plane.kubeconfig().read_bytes())
    (folder / "examples").symlink_to(EXAMPLES)
    run = run_shell(
        script, folder, cluster.plane.binary("kubectl").parent, HOME=str(home), KUBECONFIG=""
    )
    assert run.returncode == 0, run.stdout + run.stderr
    assert "Drained: promoting a replica of db-0" in run.stdout


def _check_second_owner(database: Database) -> None:
    """The hardened API server checks the controller's permission to add an owner."""
    pod = database.create_pod("db-0", NAME)
    database.request(pod, "first")
    database.eviction("pod-1-db-0")
    database.request(pod, "second")
    database.wait_for(
        "evictions", "pod-1-db-0", lambda found: len(found["metadata"]["ownerReferences"]) == 2
    )


def _events(cluster: Cluster) -> str:
    return str(cluster.api("GET", "/api/v1/namespaces/db/events").body)
