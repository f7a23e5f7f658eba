"""``kubectl drain`` behind the gate."""

import re
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest

from rules.text.times import format_time
from tests.controller.rights import CONTROLLER
from tests.e2e.times import now
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page
from tests.gate.scene import FIRST, Node, bed, cluster, controller, node
from tests.gate.tools import KubectlDrain

__all__ = ["bed", "cluster", "controller", "node"]
pytestmark = pytest.mark.e2e


def test_pods_are_evicted_after_their_responders_finish(node: Node, tmp_path: Path) -> None:
    node.fill(plain=20, guarded=10)
    drain = KubectlDrain(node, tmp_path)
    # The user who drains can read which responder the node waits for.
    eventually(partial(drain.count, f"waiting for responder {FIRST} (1 of 2)"), "it is named")
    eventually(lambda: len(node.list("pods")) == 10, "those without responders wait for nobody")
    drain.wait_with(node.respond)
    assert node.list("pods") == []
    node.check_order()
    assert len(node.list("evictionrequests")) == 10


def test_documented_transcript_matches_kubectls_output(node: Node, tmp_path: Path) -> None:
    node.run_pod("web-0")
    node.run_pod("db-0", FIRST)
    drain = KubectlDrain(node, tmp_path)
    node.wait_for_turn("db-0")
    soon = format_time(now() + timedelta(minutes=2))
    telling = {"message": "promoting a replica of db-0", "expectedCompletionTime": soon}
    node.report("pod-1-db-0", FIRST, **telling)
    eventually(partial(drain.count, telling["message"]), "kubectl says what the responder says")
    drain.wait_with(node.respond)
    transcript = next(block for block in blocks(page("drain-tools.md"), "console"))
    told = transcript.replace("shop", node.namespace).replace("node-1", node.name)
    told = told.replace("start.gate.", "gate.")  # this test registers only the validating webhook
    printed = {_timeless(line) for line in drain.text.splitlines()}
    assert {_timeless(line) for line in told.splitlines()[1:]} - printed == set()


def _timeless(line: str) -> str:
    return re.sub(r"\b(\d+[dhms])+\b", "…", line)


def test_recreated_pod_with_the_same_name_gets_its_own_request(node: Node) -> None:
    """A StatefulSet makes pods of the same name again."""
    old = node.run_pod("db-0", FIRST)
    assert node.evict("db-0").code == 429
    node.wait_for_turn("db-0")
    node.delete("pods", "db-0")
    node.wait_until_gone("pods", "db-0")
    new = node.run_pod("db-0", FIRST)
    node.wait_for_reason("evictions", "pod-1-db-0", "PodDeleted")
    eventually(lambda: node.evict("db-0").code == 404, "the retry spares the successor")
    assert node.gate_request(new) is None
    node.patch(f"/api/v1/nodes/{node.name}", {"spec": {"unschedulable": True}})
    assert node.evict("db-0").code == 429
    assert node.gate_request(old) is not None
    eventually(lambda: node.gate_request(new), "the successor is held")
    node.wait_for_turn("db-0", number=2)


def test_eviction_with_another_pods_uid_gets_409_and_starts_nothing(node: Node) -> None:
    node.run_pod("db-0", FIRST)
    other = node.run_pod("db-1")["metadata"]["uid"]
    answer = node.evict("db-0", preconditions={"uid": other})
    assert (answer.code, other in answer.message) == (409, True), answer.message
    assert node.list("evictionrequests") == []
    assert node.get("pods", "db-0") is not None


def test_dry_runs_write_nothing(node: Node, tmp_path: Path) -> None:
    node.fill(plain=1, guarded=1)
    for pod, code in (("web-0", 201), ("db-0", 429)):
        assert node.evict(pod, "?dryRun=All").code == code
        assert node.evict(pod, dryRun=["All"]).code == 201
    text = KubectlDrain(node, tmp_path, "--dry-run=server").wait()
    assert text.count("would be held") == 1
    assert f"pod db-0 would be held: it has the responders {FIRST}" in text
    assert node.written(CONTROLLER) == []
    assert len(node.list("pods")) == 2


def test_drain_with_disable_eviction_bypasses_the_gate(node: Node, tmp_path: Path) -> None:
    node.fill(plain=1, guarded=1)
    KubectlDrain(node, tmp_path, "--disable-eviction").wait()
    assert node.list("pods") == node.list("evictionrequests") == []
