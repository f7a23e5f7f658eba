"""Drains while a part of Usher is down, and drains that are abandoned."""

import json
from collections.abc import Iterator
from pathlib import Path
from subprocess import CalledProcessError
from uuid import uuid4

import pytest

from rules.model.lifecycle.controller_failure import FAILURE_CONDITION
from tests.controller.program import Program, now_timestamp, reasons, states
from tests.controller.rights import CONTROLLER
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, SECOND, Node, Webhook, bed, cluster, controlled, webhook
from tests.gate.tools import KubectlDrain, UsherDrain, usher
from tools.generate.rendering import NAMESPACE

__all__ = ["bed", "cluster", "webhook"]
pytestmark = pytest.mark.e2e


@pytest.fixture
def node(cluster: Cluster) -> Node:
    """A new node, without a running controller."""
    return Node(cluster)


def test_drain_is_not_held_while_the_webhook_is_down(
    node: Node, webhook: Webhook, tmp_path: Path
) -> None:
    node.fill(plain=2, guarded=2)
    with webhook.away():
        text = KubectlDrain(node, tmp_path).wait()
    assert "will retry" not in text
    assert node.list("pods") == node.list("evictionrequests") == []
    with pytest.raises(AssertionError):  # proves that this check can fail
        node.check_order()


def test_pods_with_responders_wait_while_the_controller_is_down(node: Node, tmp_path: Path) -> None:
    node.fill(plain=2, guarded=2)
    drain = KubectlDrain(node, tmp_path)
    eventually(lambda: drain.count("responders to start") >= 2, "both pods wait")
    with controlled(node.cluster, tmp_path / "first"):
        for pod in ("db-0", "db-1"):
            node.wait_for_turn(pod)
    # A turn that is completed meanwhile still counts.
    node.report("pod-1-db-0", FIRST, completionTime=now_timestamp())
    seen = drain.count("(1 of 2)")
    eventually(lambda: drain.count("(1 of 2)") >= seen + 2, "both go on waiting")
    eventually(lambda: len(node.list("pods")) == 2, "the others have gone")
    with controlled(node.cluster, tmp_path / "second"):
        node.wait_for_turn("db-0", SECOND)
        drain.wait_with(node.respond)
    node.check_order()


def test_while_the_controller_is_paused_pods_wait(node: Node, tmp_path: Path) -> None:
    node.fill(plain=1, guarded=1)
    with controlled(node.cluster, tmp_path / "controller") as controller:
        usher(node, "pause", "--reason", "storage incident")
        eventually(lambda: controller.metric("usher_controller_paused") == 1, "it has heard of it")
        drain = KubectlDrain(node, tmp_path)
        eventually(lambda: drain.count("responders to start") >= 2, "the pod waits")
        assert node.list("evictions") == []
        usher(node, "resume")
        drain.wait_with(node.respond)
    node.check_order()


def test_abandoned_drain_is_withdrawn_and_can_be_started_again(node: Node, tmp_path: Path) -> None:
    pod = node.run_pod("db-0", FIRST, SECOND)
    drain = KubectlDrain(node, tmp_path)
    with controlled(node.cluster, tmp_path / "controller"):
        node.wait_for_turn("db-0")
        drain.kill()
        node.let_calls_age(pod)
        ended = node.wait_for("evictions", "pod-1-db-0", lambda found: reasons(found) != set())
        assert reasons(ended) == {"CanceledDueToNoRequesters"}
        assert states(ended)[FIRST] == "Canceled"
        assert node.get("pods", "db-0") is not None
        # Once more, and to the end.
        again = KubectlDrain(node, tmp_path)
        node.wait_for_turn("db-0", number=2)
        again.wait_with(node.respond)
        assert len(node.list("evictionrequests")) == 1


@pytest.fixture
def rejected_controller(cluster: Cluster, tmp_path: Path) -> Iterator[None]:
    """A controller that may log errors, as it does for each rejected write."""
    flags = ("--lease-namespace", NAMESPACE)
    with Program(cluster, tmp_path, *flags, identity=CONTROLLER).killed_afterwards() as program:
        program.wait_for_lead()
        yield
        program.terminate()
        eventually(program.has_ended, "the controller releases its Lease")


@pytest.mark.usefixtures("rejected_controller")
def test_quota_that_rejects_evictions_is_named_wherever_the_user_waits(
    node: Node, tmp_path: Path
) -> None:
    def set_quota(hard: int) -> None:
        """This cluster has no quota controller to write the status."""
        status = {"hard": {count: str(hard)}, "used": {count: "0"}}
        node.patch(f"{quotas}/objects/status", {"status": status})

    def has_condition() -> bool:
        return FAILURE_CONDITION in str([each["status"] for each in node.list("evictionrequests")])

    def problems() -> list[str]:
        try:
            report = usher(node, "check", "-n", node.namespace, "-o", "json")
        except CalledProcessError as failed:
            report = failed.stdout
        return [each["name"] for each in json.loads(report)["problems"]]

    count, reason = "count/evictions.lifecycle.k8s.io", "exceeded quota: objects"
    quotas = f"/api/v1/namespaces/{node.namespace}/resourcequotas"
    node.call("POST", quotas, {"metadata": {"name": "objects"}, "spec": {"hard": {count: "0"}}})
    set_quota(0)
    node.run_pod("db-0", FIRST)
    assert "eviction-quota" in problems()
    kubectl, own = KubectlDrain(node, tmp_path), UsherDrain(node, tmp_path)
    eventually(lambda: kubectl.count(reason) and own.count(reason), "both drains name the quota")
    assert reason in usher(node, "status", "-n", node.namespace)
    eventually(lambda: reason in str(node.events("EvictionControllerError")), "an Event names it")

    set_quota(1)
    assert "eviction-quota" not in problems()

    def retry() -> bool:
        """Any change of a request spares the test the wait for the controller's retry."""
        for request in node.list("evictionrequests"):
            labels = {"retry": uuid4().hex}
            path = node.path("evictionrequests", request["metadata"]["name"])
            node.patch(path, {"metadata": {"labels": labels}})
        return not has_condition()

    eventually(retry, "the condition is removed")
    own.wait_with(node.respond)
    kubectl.wait()
