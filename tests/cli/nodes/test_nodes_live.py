"""``usher nodes`` on real API servers in both modes, with and without a controller."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import pytest
import yaml

from cluster.client import PAGE_SIZE
from controller.add_ons.node_health.planning.zones import Health
from tests.cli.conftest import Run, Usher
from tests.controller.add_ons.node_health.node_bed import REGION, Bed, running_bed
from tests.controller.program import running
from tests.controller.rights import CONTROLLER, NODE_HEALTH, PERMISSIONS, STRANGER
from tests.e2e import rbac
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page, role_example, run_shell
from tools.controlplane import ControlPlane, Mode

pytestmark = pytest.mark.e2e

PAGE_OF_DOCS: Final = page("node-health.md")
READER: Final = "viewer"
"""The user with the documented permissions."""
USER_WITHOUT: Final = {
    "nodes": "responder-a",
    "pods": "responder-b",
    "evictionrequests": "drainer",
    "leases": "oncall",
    "poddisruptionbudgets": STRANGER,
}
"""The missing permission → the user who has all the others."""
NODES: Final = 2
"""Nodes per zone. A zone with one failed node is still in the normal state."""
LEASE: Final = ("--lease", "kube-system/usher-controller")


@pytest.fixture(scope="module", params=[Mode.NATIVE, Mode.CRD_1_34], ids=str)
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    with running_bed(request.param) as cluster:
        Bed(cluster).create_nodes(NODES)
        rbac.grant_everywhere(cluster, CONTROLLER, *PERMISSIONS, *NODE_HEALTH)
        yield cluster


@pytest.fixture
def bed(cluster: Cluster) -> Iterator[Bed]:
    """A new namespace and ready nodes. Afterwards, the nodes are ready again and have no pods."""
    bed = Bed(cluster)
    yield bed
    bed.turn(Health.READY, *bed.nodes())
    path = f"/api/v1/namespaces/{bed.namespace}/pods?gracePeriodSeconds=0"
    assert cluster.api("DELETE", path).ok
    eventually(lambda: not cluster.api("GET", path).body["items"], "its pods are gone")


def shown(usher: Usher, cluster: Cluster, *arguments: str, identity: str = "admin") -> Any:
    run = run_nodes(usher, cluster, *arguments, "-o", "json", identity=identity)
    assert run.exit_code == 0, run.stderr
    return json.loads(run.stdout)


def run_nodes(usher: Usher, cluster: Cluster, *arguments: str, identity: str = "admin") -> Run:
    return usher("nodes", "--kubeconfig", cluster.plane.kubeconfig(identity), *LEASE, *arguments)


def test_zone_states_are_read_from_a_live_cluster(usher: Usher, bed: Bed) -> None:
    for node in bed.nodes("a"):
        for number in range(3):
            bed.create_pod(f"{node}-pod-{number}")
    bed.turn(Health.UNREACHABLE, "a-00")
    bed.turn(Health.NOT_READY, *bed.nodes("b"))
    content = shown(usher, bed.cluster)
    zones = {zone["zone"]: zone for zone in content["zones"]}
    assert {name: (zone["region"], zone["state"]) for name, zone in zones.items()} == {
        "a": (REGION, "normal"),
        "b": (REGION, "full disruption"),
        "c": (REGION, "normal"),
    }
    assert (zones["a"]["next"], zones["a"]["budget"]) == ("a-00", None)
    first = content["evictions"][0]
    assert (first["node"], first["pods"], first["time"]) == ("a-00", 3, content["now"])
    assert content["podsKnown"]
    run = run_nodes(usher, bed.cluster)
    assert f"{REGION}/b  full disruption  2      2 (100%)" in run.stdout
    assert "BUDGET" not in run.stdout
    assert run.stderr == (
        "rate limit state is unknown: there is no Lease kube-system/usher-controller; name the "
        "controller's with --lease, if one runs\n"
    )


def test_pod_blocked_by_a_pdb_is_listed(usher: Usher, bed: Bed) -> None:
    bed.create_budget("db")
    bed.create_pod("a-00-pod-0", labels={"app": "db"})
    bed.turn(Health.UNREACHABLE, "a-00")

    def refused() -> Any:
        return shown(usher, bed.cluster)["refusedByBudgets"]

    (one,) = eventually(refused, "the budget is counted")
    assert (one["name"], one["node"], one["budget"]) == ("a-00-pod-0", "a-00", "db")


def test_timeline_is_simulated_on_a_live_cluster(usher: Usher, bed: Bed, tmp_path: Path) -> None:
    bed.create_pod("c-00-pod-0")
    events = [{"afterSeconds": 30, "nodes": ["c-00"], "state": "not-ready"}]
    Path("outage.yaml").write_text(yaml.safe_dump({"untilSeconds": 60, "events": events}))
    content = shown(usher, bed.cluster, "--simulate", "outage.yaml")
    assert [(each["node"], each["pods"]) for each in content["evictions"]] == [("c-00", 1)]


def test_nodes_command_reads_the_controllers_rate_limit_tokens_from_its_lease(
    usher: Usher, bed: Bed, tmp_path: Path
) -> None:
    """The rate is so low that no token accumulates, so the failed node's pods only wait."""
    slow = ("--node-eviction-rate", "0.000001")
    seen = (*slow, "--lease", "kube-system/nodes-budgets")
    bed.create_pod("a-00-pod-0")
    bed.turn(Health.UNREACHABLE, "a-00")
    with running(
        bed.cluster, tmp_path, "--node-health", "--lease-name", "nodes-budgets", *slow
    ) as program:
        program.wait_for_lead()

        def token_buckets() -> list[float | None]:
            return [zone["budget"] for zone in shown(usher, bed.cluster, *seen)["zones"]]

        eventually(lambda: token_buckets()[0] is not None, "the controller tells its budgets")
        assert all(budget is not None and 0 <= budget < 0.5 for budget in token_buckets())
        run = run_nodes(usher, bed.cluster, *seen)
        assert run.stdout.splitlines()[0].endswith("WAITING  BUDGET")
        assert run.stderr == ""
        assert "Nothing would be evicted" in run.stdout
        # The state is stored for the next leader, so it remains after the controller exits.
        program.terminate()
        eventually(program.has_ended, "the controller ends")
    assert token_buckets()[0] is not None


def test_pods_already_requested_by_the_controller_are_not_listed(
    usher: Usher, bed: Bed, tmp_path: Path
) -> None:
    bed.create_pod("b-00-pod-0", ["db.acme.io/failover"])
    lease = ("--lease", "kube-system/nodes-own-requests")
    flags = ("--node-health", "--node-eviction-rate", "2", "--lease-name", "nodes-own-requests")
    with running(bed.cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        bed.turn(Health.UNREACHABLE, "b-00")
        eventually(lambda: bed.requests("Eviction"), "the pod is asked to leave")
        content = shown(usher, bed.cluster, *lease)
        assert content["evictions"] == []
        others = shown(usher, bed.cluster, *lease, "--node-health-requester", "a.io/b")
        assert [each["node"] for each in others["evictions"]] == ["b-00"]
        bed.turn(Health.READY, "b-00")
        bed.wait_until_gone()
        # usher pause would report this controller until its Lease expires.
        program.terminate()
        eventually(program.has_ended, "the controller ends")


def test_no_eviction_is_predicted_during_a_pause(usher, bed, tmp_path):
    lease = ("--lease", "kube-system/nodes-paused")
    flags = ("--kubeconfig", bed.cluster.plane.kubeconfig(), *lease)
    bed.create_pod("a-00-pod-0")
    bed.turn(Health.UNREACHABLE, "a-00")
    with running(bed.cluster, tmp_path, "--lease-name", "nodes-paused") as program:
        program.wait_for_lead()
        assert usher("pause", *flags).exit_code == 0
        text = usher("nodes", *flags).stdout
        assert "Usher is paused, and requests nothing" in text
        assert "to evict" not in text
        content = shown(usher, bed.cluster, *lease)
        assert (content["isPaused"], content["evictions"]) == (True, [])
        assert usher("resume", *flags).exit_code == 0
        content = shown(usher, bed.cluster, *lease)
        assert (content["isPaused"], len(content["evictions"])) == (False, 1)
        program.terminate()
        eventually(program.has_ended, "the controller ends")


def test_many_pods_are_read_page_by_page(usher: Usher, bed: Bed) -> None:
    before = shown(usher, bed.cluster)
    assert before["evictions"] == []
    bed.create_pods(PAGE_SIZE + 50, lambda _: ())
    bed.turn(Health.UNREACHABLE, "a-00", "b-00", "c-00")
    content = shown(usher, bed.cluster)
    asked = {each["node"]: each["pods"] for each in content["evictions"]}
    assert asked == {node: len(bed.pods(node)) for node in ("a-00", "b-00", "c-00")}
    assert sum(asked.values()) == (PAGE_SIZE + 50) // 2


# --- rights and failures ------------------------------------------------------------------------


def grant_the_roles_of_the_page(cluster: Cluster) -> None:
    for document in yaml.safe_load_all(role_example("nodes")):
        rules = document["rules"]
        namespace = document["metadata"].get("namespace")
        if namespace is None:
            rbac.grant_everywhere(cluster, READER, *rules)
        else:
            ensure_namespace(cluster, namespace)
            rbac.grant(cluster, namespace, READER, *rules)


def ensure_namespace(cluster: Cluster, name: str) -> None:
    answer = cluster.api("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    assert answer.ok or answer.code == 409, answer.message


def test_documented_permissions_are_sufficient(usher: Usher, bed: Bed) -> None:
    grant_the_roles_of_the_page(bed.cluster)
    kubeconfig = bed.cluster.plane.kubeconfig(READER)
    run = usher("nodes", "--kubeconfig", kubeconfig, "--lease", "usher-system/usher-controller")
    assert run.exit_code == 0, run.stderr
    assert "no Lease usher-system/usher-controller" in run.stderr


def test_documented_command_works_on_a_live_cluster(bed: Bed, tmp_path: Path) -> None:
    (script,) = (block for block in blocks(PAGE_OF_DOCS, "sh") if block.startswith("usher nodes\n"))
    (tmp_path / ".kube").mkdir()
    config = bed.cluster.plane.kubeconfig().read_text()
    (tmp_path / ".kube" / "config").write_text(config)
    run = run_shell(script, tmp_path, HOME=str(tmp_path), KUBECONFIG="")
    assert run.returncode == 0, run.stderr
    assert f"{REGION}/a  normal" in run.stdout


@pytest.mark.parametrize("missing", USER_WITHOUT)
def test_nodes_command_names_a_missing_rbac_permission(
    usher: Usher, bed: Bed, missing: str
) -> None:
    rules = {
        "nodes": {"apiGroups": [""], "resources": ["nodes"], "verbs": ["list"]},
        "pods": {"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]},
        "evictionrequests": {
            "apiGroups": ["lifecycle.k8s.io"],
            "resources": ["evictionrequests"],
            "verbs": ["list"],
        },
        "leases": {
            "apiGroups": ["coordination.k8s.io"],
            "resources": ["leases"],
            "verbs": ["get"],
        },
        "poddisruptionbudgets": {
            "apiGroups": ["policy"],
            "resources": ["poddisruptionbudgets"],
            "verbs": ["list"],
        },
    }
    others = [rule for name, rule in rules.items() if name != missing]
    rbac.grant_everywhere(bed.cluster, USER_WITHOUT[missing], *others)
    run = run_nodes(usher, bed.cluster, identity=USER_WITHOUT[missing])
    verb = rules[missing]["verbs"][0]
    assert f"the permission to {verb} {missing} of API group" in run.stderr
    assert "docs/node-health.md" in run.stderr
    can_go_without = missing in ("leases", "poddisruptionbudgets")
    assert run.exit_code == (0 if can_go_without else 3)
    assert bool(run.stdout) == can_go_without


def test_invalid_credentials_exit_3(usher: Usher, bed: Bed, tmp_path: Path) -> None:
    config = yaml.safe_load(bed.cluster.plane.kubeconfig().read_text())
    config["users"][0]["user"] = {"token": "wrong"}
    path = tmp_path / "wrong"
    path.write_text(yaml.safe_dump(config))
    run = usher("nodes", "--kubeconfig", path)
    assert (run.exit_code, run.stdout) == (3, "")
    assert "Unauthorized" in run.stderr


def test_unreachable_api_server_exits_3(usher: Usher, bed: Bed, tmp_path: Path) -> None:
    config = yaml.safe_load(bed.cluster.plane.kubeconfig().read_text())
    config["clusters"][0]["cluster"]["server"] = "https://127.0.0.1:1"
    path = tmp_path / "away"
    path.write_text(yaml.safe_dump(config))
    run = usher("nodes", "--kubeconfig", path)
    assert (run.exit_code, run.stdout) == (3, "")
    assert "127.0.0.1:1: Connection refused. Is the API server up, and its address" in run.stderr


def test_zones_are_shown_even_if_the_eviction_api_is_not_served(usher: Usher) -> None:
    """The cluster has neither the CRDs nor the native API, and no node at first."""
    with ControlPlane(Mode.CRD_1_34) as plane:
        empty = usher("nodes", "--kubeconfig", plane.kubeconfig())
        assert (empty.exit_code, empty.stdout) == (3, "")
        assert "the cluster has no nodes" in empty.stderr
        plane.request("POST", "/api/v1/nodes", {"metadata": {"name": "n"}})
        run = usher("nodes", "--kubeconfig", plane.kubeconfig())
    assert run.exit_code == 0, run.stderr
    assert "(no zone)  full disruption  1" in run.stdout
    assert "the API lifecycle.k8s.io/v1alpha1 is not served" in run.stderr
    assert "usher crds | kubectl apply" in run.stderr
