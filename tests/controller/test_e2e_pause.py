"""While the Lease has the pause annotation, no leader acts, and no work is lost."""

from pathlib import Path
from typing import Final

import pytest

from cluster.leases.controller_lease import PAUSED
from rules.model.api import EVICTOR
from tests.controller.program import LEASE, Program, Users, cluster, now_timestamp, running, states
from tests.e2e.api import MERGE_PATCH
from tests.e2e.cluster import Cluster
from tests.e2e.times import ago
from tests.e2e.waiting import eventually

__all__ = ["cluster"]
pytestmark = pytest.mark.e2e

FIRST: Final = "db.acme.io/failover"
NEXT: Final = "mesh.example.com/drain"
LABELS: Final = {"app": "needed"}
REASON: Final = "the wrong node is being drained"


def test_pause_survives_a_leader_change(cluster: Cluster, tmp_path: Path) -> None:
    users = Users(cluster)
    with running(cluster, tmp_path) as leader:
        leader.wait_for_lead()
        users.request(users.create_pod("led", FIRST, NEXT), "led")
        users.wait_for("evictions", "pod-1-led", lambda e: states(e).get(FIRST) == "Active")
        needed = users.create_pod("needed", labels=LABELS)
        users.create_budget("needed", LABELS)
        users.request(needed, "needed")
        users.wait_for("evictions", "pod-1-needed", lambda e: "refused" in str(e["status"]))
        pause(cluster, REASON)
        eventually(lambda: leader.line("paused"), "the leader says that it is paused")
        with running(cluster, tmp_path) as standby:
            users.report("pod-1-led", FIRST, completionTime=now_timestamp())
            users.request(users.create_pod("new"), "new")
            assert_no_writes(users, leader)
            assert leader.metric("usher_controller_paused") == 1
            assert leader.ask("/readyz")[0] == 200
            leader.kill()
            standby.wait_for_lead()
            paused = eventually(lambda: standby.line("paused"), "the next leader says so, too")
            assert paused["reason"] == REASON
            assert_no_writes(users, standby)
            heard = backdate_heartbeat(users, "pod-1-needed", EVICTOR)
            pause(cluster, None)
            users.wait_for("evictions", "pod-1-led", lambda e: states(e)[NEXT] == "Active")
            users.wait_for_reason("evictionrequests", "new", "PodDeleted")
            assert standby.metric("usher_controller_paused") == 0
            # The evictor is part of the paused controller, so it could send no heartbeat.
            users.wait_for("evictions", "pod-1-needed", lambda e: heard not in str(e["status"]))
            users.delete("poddisruptionbudgets", "needed")
            ended = users.wait_for_reason("evictions", "pod-1-needed", "PodDeleted")
            assert states(ended) == {EVICTOR: "Completed"}


def pause(cluster: Cluster, reason: str | None) -> None:
    """Pause the leader, or resume it with None."""
    change = {"metadata": {"annotations": {PAUSED: reason}}}
    answer = cluster.api("PATCH", LEASE, change, content_type=MERGE_PATCH)
    assert answer.ok, answer.message


def assert_no_writes(users: Users, program: Program) -> None:
    """The leader renews its Lease, and writes nothing else."""
    written = program.written()
    for _ in range(3):
        wait_for_renewal(users.cluster)
    assert program.written() == written
    assert users.get("evictions", "pod-1-new") is None
    assert users.get("pods", "new") is not None
    assert states(users.eviction("pod-1-led"))[FIRST] == "Active"


def wait_for_renewal(cluster: Cluster) -> None:
    before = cluster.api("GET", LEASE).body["spec"]["renewTime"]
    eventually(lambda: cluster.api("GET", LEASE).body["spec"]["renewTime"] != before, "a renewal")


def backdate_heartbeat(users: Users, name: str, responder: str) -> str:
    """Backdate the heartbeat of ``responder`` beyond its timeout, and return that time."""
    heard = ago(minutes=21)
    eviction = users.eviction(name)
    for report in eviction["status"]["responders"]:
        if report["name"] == responder:
            report |= {"startTime": ago(minutes=22), "heartbeatTime": heard}
    users.cluster.etcd.put("evictions", eviction)
    return heard
