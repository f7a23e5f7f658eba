"""``usher drain`` where the gate is on."""

from pathlib import Path

import pytest

from tests.cli.drain.terminal import Terminal
from tests.e2e.api import Object
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, SECOND, Node, bed, cluster, controller, node
from tests.gate.tools import KubectlDrain

__all__ = ["bed", "cluster", "controller", "node"]
pytestmark = pytest.mark.e2e


def _draining(node: Node, *flags: str) -> Terminal:
    """Run ``usher drain`` in a terminal."""
    kubeconfig = str(node.cluster.plane.kubeconfig())
    command = [*usher_command(), "drain", node.name, "--force", *flags]
    return Terminal([*command, "--kubeconfig", kubeconfig], columns=140, rows=40)


def _finish(node: Node, terminal: Terminal) -> None:
    """Let the responders work until the drain has succeeded."""

    def responded() -> bool:
        node.respond()
        return terminal.has_ended()

    eventually(responded, "the drain ends")
    assert terminal.end() == 0, terminal.text


def test_pods_are_evicted_after_their_responders_finish(node: Node) -> None:
    node.fill(plain=20, guarded=10)
    with _draining(node) as terminal:
        terminal.wait_for("20 of 30 pods are gone")
        terminal.wait_for(f"waiting for {FIRST} (1 of 2)")
        _finish(node, terminal)
        assert terminal.text.strip().endswith("30 of 30 pods are gone")
    node.check_order()


def test_usher_drain_and_kubectl_drain_share_one_eviction_per_pod(
    node: Node, tmp_path: Path
) -> None:
    """No responder has to work twice for a pod."""
    node.fill(plain=0, guarded=3)
    kubectl = KubectlDrain(node, tmp_path)
    with _draining(node) as terminal:
        terminal.wait_for(f"waiting for {FIRST} (1 of 2)")
        eventually(lambda: len(node.list("evictionrequests")) == 6, "both have asked")
        _finish(node, terminal)
    kubectl.wait()
    node.check_order()
    assert len(node.list("evictions")) == 3


def test_eviction_continues_when_one_of_two_drains_gives_up(node: Node, tmp_path: Path) -> None:
    """The other drain's request remains, and the responders are not interrupted."""
    pod = node.create_pod("db-0", FIRST, SECOND, node=node.name)
    kubectl = KubectlDrain(node, tmp_path)
    with _draining(node) as terminal:
        terminal.wait_for(f"waiting for {FIRST} (1 of 2)")
        eventually(lambda: node.gate_request(pod), "both have asked")
        kubectl.kill()
        node.let_calls_age(pod)
        eventually(lambda: _intent(node.gate_request(pod)) == "Withdrawn", "the gate takes it back")
        _finish(node, terminal)
    node.check_order()
    assert len(node.list("evictions")) == 1


def _intent(request: Object | None) -> str:
    return str(request["spec"]["intent"]) if request is not None else ""


def test_after_the_deadline_pods_are_evicted(node: Node) -> None:
    """The gate creates its own request, finds that the deadline has passed, and admits the call."""
    node.create_pod("db-0", FIRST, SECOND, node=node.name)
    with _draining(node, "--deadline=3s", "--then-evict") as terminal:
        assert terminal.end() == 0, terminal.text
    assert node.get("pods", "db-0") is None
    turns = [
        (eviction["metadata"]["name"], report["name"])
        for eviction in node.list("evictions")
        for report in eviction.get("status", {}).get("responders", [])
        if "startTime" in report
    ]
    assert turns == [("pod-1-db-0", FIRST)]


def test_deadline_of_usher_drain_does_not_let_kubectl_drain_skip_responders(
    node: Node, tmp_path: Path
) -> None:
    node.run_pod("db-0", FIRST, SECOND)
    kubectl = KubectlDrain(node, tmp_path)
    node.wait_for_turn("db-0")
    with _draining(node, "--deadline=3s") as terminal:
        assert terminal.end() == 1, terminal.text
        assert "before the deadline" in terminal.text
    assert node.evict("db-0").code == 429
    kubectl.wait_with(node.respond)
    node.check_order()
    assert len(node.list("evictions")) == 1


def test_then_evict_skips_responders_beside_a_running_drain(node: Node) -> None:
    node.run_pod("db-0", FIRST)
    eventually(lambda: node.evict("db-0").code == 429 and node.list("evictions"), "a drain runs")
    node.wait_for_turn("db-0")
    with _draining(node, "--deadline=1s", "--then-evict") as terminal:
        assert terminal.end() == 0, terminal.text


def test_primary_stays_until_its_pdb_selects_the_new_primary(node: Node) -> None:
    def set_role(name, role):
        node.patch(node.path("pods", name), {"metadata": {"labels": {"role": role}}})

    node.run_pod("db-0", labels={"role": "primary"})
    node.create_pod("db-1", node=Node(node.cluster).name, labels={"role": "replica"})
    node.create_budget("primary", {"role": "primary"})
    with _draining(node) as terminal:
        eventually(lambda: node.events("EvictionRefused"), "the PDB refuses the primary")
        set_role("db-0", "unhealthy")
        eventually(lambda: "switchover" in str(node.list("evictions")), "the evictor waits")
        assert "deletionTimestamp" not in node.get("pods", "db-0")["metadata"]
        set_role("db-1", "primary")
        assert terminal.end() == 0, terminal.text
