"""Autoscalers behind the gate."""

import pytest

from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, SECOND, Node, bed, cluster, controller, node
from tests.gate.tools import ClusterAutoscaler, Karpenter

__all__ = ["bed", "cluster", "controller", "node"]
pytestmark = pytest.mark.e2e


@pytest.mark.parametrize("tool", [ClusterAutoscaler, Karpenter])
def test_pods_are_evicted_after_their_responders_finish(
    node: Node, tool: type[ClusterAutoscaler | Karpenter]
) -> None:
    node.fill(plain=20, guarded=10)
    driver = tool(node)
    assert not driver.ask()

    def responded() -> bool:
        node.respond()
        return driver.ask()

    eventually(responded, "it has evicted all pods")
    eventually(lambda: node.list("pods") == [], "they are gone")
    node.check_order()


def test_responders_finish_after_the_autoscaler_gives_up_and_its_retry_evicts(node: Node) -> None:
    """It gives up after 2 minutes, and evicts the pods at once when it comes back."""
    node.fill(plain=0, guarded=2)
    assert not ClusterAutoscaler(node).ask()
    for responder in (FIRST, SECOND):
        for pod in ("db-0", "db-1"):
            node.wait_for_turn(pod, responder)
        node.respond()
    for pod in ("db-0", "db-1"):
        node.wait_for_evictor(pod, AWAITING_RETRY_MESSAGE)
    assert node.evictions_called() == {"db-0": 1, "db-1": 1}
    assert ClusterAutoscaler(node).ask()
    node.check_order()


def test_deschedulers_background_eviction_needs_one_call(node: Node) -> None:
    """test_e2e_descheduler.py runs the real program, which has to be compiled."""
    evict_only = {"descheduler.alpha.kubernetes.io/request-evict-only": "true"}
    node.run_pod("db-0", FIRST, annotations=evict_only)
    metadata = {"name": "db-0", "annotations": {"requested-by": "sigs.k8s.io/descheduler"}}
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}

    answer = node.cluster.api("POST", node.path("pods", "db-0", "eviction"), body)

    assert answer.code == 429
    assert "Eviction triggered evacuation" in answer.message
    node.wait_for_turn("db-0")
    node.respond()
    eventually(lambda: node.list("pods") == [], "Usher's evictor evicts the pod")
