"""Evictions on a real API server, from the request to the end."""

import pytest

from rules.model.api import EVICTOR
from rules.model.lifecycle.request_metadata import DEADLINE_ANNOTATION
from tests.controller.program import (
    NODE,
    Program,
    Users,
    cluster,
    controller,
    now_timestamp,
    reasons,
    states,
    users,
)
from tests.controller.rights import RESPONDERS
from tests.e2e.api import Object
from tests.e2e.guarded import ONCALL
from tests.e2e.times import ago
from tests.e2e.usher import WEBHOOK
from tests.e2e.waiting import eventually

__all__ = ["cluster", "controller", "users"]
pytestmark = pytest.mark.e2e

FIRST, SECOND = "db.acme.io/failover", "mesh.example.com/drain"
BUDGET, GUARDED = "three-of-web", {"app": "web"}


def test_pod_is_evicted(users: Users) -> None:
    pod = users.create_pod("web-0")
    users.request(pod, "drain")
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodDeleted")
    assert states(ended) == {EVICTOR: "Completed"}
    labels = ended["metadata"]["labels"]
    assert labels == {EVICTOR: "responder", "drain.acme.io/drain": "requester"}
    assert [owner["name"] for owner in ended["metadata"]["ownerReferences"]] == ["drain"]
    users.wait_for_reason("evictionrequests", "drain", "PodDeleted")
    assert users.get("pods", "web-0") is None


def test_responders_take_turns(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST, SECOND)
    users.request(pod, "drain")
    users.wait_for("evictions", "pod-1-web-0", lambda e: states(e).get(FIRST) == "Active")
    users.report("pod-1-web-0", FIRST, completionTime=now_timestamp())
    users.wait_for("evictions", "pod-1-web-0", lambda e: states(e)[SECOND] == "Active")
    assert users.get("pods", "web-0") is not None
    users.report(
        "pod-1-web-0", SECOND, heartbeatTime=now_timestamp(), completionTime=now_timestamp()
    )
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodDeleted")
    assert states(ended) == {FIRST: "Completed", SECOND: "Completed", EVICTOR: "Completed"}


def test_responder_cannot_report_for_another_responder(users: Users) -> None:
    """The guards deny in front of all of these tests."""
    users.request(users.create_pod("web-0", FIRST), "drain")
    found = users.wait_for("evictions", "pod-1-web-0", lambda e: states(e).get(FIRST) == "Active")
    for report in found["status"]["responders"]:
        if report["name"] == FIRST:
            report["completionTime"] = now_timestamp()
    path = users.path("evictions", "pod-1-web-0", "status")
    answer = users.cluster.api("PUT", path, found, identity=RESPONDERS[SECOND])
    assert (answer.code, WEBHOOK in answer.message) == (403, True), answer.message
    assert f"may not respond as '{FIRST}'" in answer.message


def test_deleting_the_pod_interrupts_the_active_responder(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST)
    users.request(pod, "drain")
    users.wait_for("evictions", "pod-1-web-0", lambda e: states(e).get(FIRST) == "Active")
    users.delete("pods", "web-0")
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodDeleted")
    assert states(ended) == {FIRST: "Interrupted", EVICTOR: "Inactive"}


def test_responder_without_a_heartbeat_is_skipped(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST)
    users.request(pod, "drain")
    found = users.wait_for("evictions", "pod-1-web-0", lambda e: states(e).get(FIRST) == "Active")
    # Admission rejects such an old timestamp, so write it directly to etcd.
    for report in found["status"]["responders"]:
        if report["name"] == FIRST:
            report["startTime"] = ago(minutes=21)
    users.cluster.etcd.put("evictions", found)
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodDeleted")
    assert states(ended) == {FIRST: "Interrupted", EVICTOR: "Completed"}


def test_evictor_reports_expected_completion_of_a_slow_deletion(users: Users) -> None:
    # A pod stays until its kubelet confirms the end, and this one never will.
    pod = users.create_pod("web-0", node="unreachable")
    users.request(pod, "drain")

    def expects(eviction: Object) -> bool:
        reports = eviction.get("status", {}).get("responders", [])
        return any("expectedCompletionTime" in report for report in reports)

    told = users.wait_for("evictions", "pod-1-web-0", expects)
    leaving = users.get("pods", "web-0")
    assert leaving is not None
    (report,) = told["status"]["responders"]
    assert report["expectedCompletionTime"] == leaving["metadata"]["deletionTimestamp"]
    users.call("DELETE", users.path("pods", "web-0") + "?gracePeriodSeconds=0")
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodDeleted")
    assert states(ended) == {EVICTOR: "Completed"}


def test_eviction_succeeds_when_the_pod_terminates(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST, node=None, ownerReferences=[_job(users)])
    users.request(pod, "drain")
    users.wait_for("evictions", "pod-1-web-0", lambda e: states(e).get(FIRST) == "Active")
    # Once on a node, the pod of a job runs to its end.
    binding = {"metadata": {"name": "web-0"}, "target": {"kind": "Node", "name": NODE}}
    users.call("POST", users.path("pods", "web-0", "binding"), binding)
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodTerminal")
    assert states(ended) == {FIRST: "Interrupted", EVICTOR: "Inactive"}
    users.wait_for_reason("evictionrequests", "drain", "PodTerminal")
    assert users.get("pods", "web-0") is not None


def _job(users: Users) -> Object:
    """A reference to a job, which is not there to make pods of its own."""
    containers = [{"name": "c", "image": "c"}]
    template = {"spec": {"restartPolicy": "Never", "containers": containers}}
    body = {"metadata": {"name": "backup"}, "spec": {"template": template}}
    job = users.call("POST", users.path("jobs"), body).body
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "name": "backup",
        "uid": job["metadata"]["uid"],
    }


def test_new_request_after_a_cancellation_starts_a_new_eviction(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST)
    users.request(pod, "drain")
    users.wait_for("evictions", "pod-1-web-0", lambda e: states(e).get(FIRST) == "Active")
    users.withdraw("drain")
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "CanceledDueToNoRequesters")
    assert states(ended) == {FIRST: "Canceled", EVICTOR: "Inactive"}
    users.wait_for_reason("evictionrequests", "drain", "CanceledDueToNoRequesters")
    assert users.get("pods", "web-0") is not None
    users.request(pod, "again")
    users.wait_for("evictions", "pod-2-web-0", lambda e: states(e).get(FIRST) == "Active")


def test_request_deadline_fails_the_eviction_and_removing_it_starts_another(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST)
    users.request(pod, "drain")
    users.wait_for("evictions", "pod-1-web-0", lambda e: states(e).get(FIRST) == "Active")
    request = users.path("evictionrequests", "drain")
    users.patch(request, {"metadata": {"annotations": {DEADLINE_ANNOTATION: now_timestamp()}}})
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "DeadlineExceeded")
    assert states(ended) == {FIRST: "Interrupted", EVICTOR: "Inactive"}
    users.wait_for_reason("evictionrequests", "drain", "DeadlineExceeded")
    assert users.get("evictions", "pod-2-web-0") is None
    users.patch(request, {"metadata": {"annotations": {DEADLINE_ANNOTATION: None}}})
    users.wait_for("evictions", "pod-2-web-0", lambda e: states(e).get(FIRST) == "Active")


def test_request_for_a_missing_pod_is_invalid(users: Users) -> None:
    pod = users.create_pod("web-0")
    users.delete("pods", "web-0")
    users.wait_until_gone("pods", "web-0")
    # With the guard `target-exists` set to deny, only a break-glass user can request it.
    users.request(pod, "drain", identity=ONCALL)
    users.wait_for_reason("evictionrequests", "drain", "EvictionInvalid")
    users.create_pod("web-0")
    users.request(pod, "namesake", identity=ONCALL)
    users.wait_for_reason("evictionrequests", "namesake", "EvictionInvalid")
    assert users.list("evictions") == []


def test_many_requesters_share_one_eviction(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST)
    count, most = 103, 100
    for number in range(count):
        users.request(pod, f"drain-{number}")
    users.wait_for("evictions", "pod-1-web-0", lambda e: len(_owners(e)) == most)
    users.wait_for(
        "evictions", "pod-1-web-0", lambda e: len(e.get("status", {}).get("requesters", [])) == most
    )
    assert len(users.list("evictions")) == 1
    users.report("pod-1-web-0", FIRST, completionTime=now_timestamp())
    for number in range(count):
        users.wait_for_reason("evictionrequests", f"drain-{number}", "PodDeleted")


def test_duplicate_eviction_is_refused(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST)
    users.request(pod, "drain")
    first = users.wait_for("evictions", "pod-1-web-0", lambda e: FIRST in states(e))
    second: Object = {
        "apiVersion": first["apiVersion"],
        "kind": "Eviction",
        "metadata": {"name": "pod-9-web-0"},
        "spec": first["spec"],
    }
    users.call("POST", users.path("evictions"), second)
    users.wait_for_reason("evictions", "pod-9-web-0", "EvictionInvalid")
    assert reasons(users.eviction("pod-1-web-0")) == set()


def test_pod_is_evicted_once_its_pdb_allows_it(users: Users, controller: Program) -> None:
    pod = users.create_pod("web-0", labels=GUARDED)
    users.create_budget(BUDGET, GUARDED)
    before = controller.metric("imperative_eviction_responder_controller_failed_evictions_total")
    users.request(pod, "drain")
    told = users.wait_for("evictions", "pod-1-web-0", lambda e: BUDGET in _message(e))
    assert _message(told).startswith("Attempt 1 to evict the pod was refused: ")
    refusals = [line for line in controller.log() if line.get("budget") == BUDGET]
    assert refusals[0]["pod"] == "web-0"
    after = controller.metric("imperative_eviction_responder_controller_failed_evictions_total")
    assert after > before
    subjects = eventually(lambda: _subjects(users), "Events about Eviction and pod")
    assert subjects == ["Eviction", "Pod"]
    users.create_pod("web-1", labels=GUARDED)
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodDeleted")
    assert states(ended) == {EVICTOR: "Completed"}
    assert users.get("pods", "web-1") is not None


def test_recreated_pod_with_the_same_name_is_not_evicted(users: Users) -> None:
    pod = users.create_pod("web-0", labels=GUARDED)
    users.create_budget(BUDGET, GUARDED)
    users.request(pod, "drain")
    users.wait_for("evictions", "pod-1-web-0", lambda e: BUDGET in _message(e))
    users.delete("pods", "web-0")
    users.wait_until_gone("pods", "web-0")
    namesake = users.create_pod("web-0")
    ended = users.wait_for_reason("evictions", "pod-1-web-0", "PodDeleted")
    assert states(ended) == {EVICTOR: "Completed"}
    users.wait_for_reason("evictionrequests", "drain", "PodDeleted")
    left = users.get("pods", "web-0")
    assert left is not None
    assert left["metadata"]["uid"] == namesake["metadata"]["uid"]
    assert "deletionTimestamp" not in left["metadata"]


def test_eviction_is_garbage_collected_with_its_last_request(users: Users) -> None:
    pod = users.create_pod("web-0", FIRST)
    for name in ("drain", "upgrade"):
        users.request(pod, name)
    users.wait_for("evictions", "pod-1-web-0", lambda e: _owners(e) == {"drain", "upgrade"})
    users.delete("evictionrequests", "drain")
    users.wait_for("evictions", "pod-1-web-0", lambda e: _owners(e) == {"upgrade"})
    users.delete("evictionrequests", "upgrade")
    users.wait_until_gone("evictions", "pod-1-web-0")
    # Once this eviction has finished, the controller has also processed the earlier change.
    users.request(users.create_pod("web-1"), "other")
    users.wait_for_reason("evictionrequests", "other", "PodDeleted")
    assert [eviction["metadata"]["name"] for eviction in users.list("evictions")] == ["pod-1-web-1"]
    assert users.get("pods", "web-0") is not None


def _owners(eviction: Object) -> set[str]:
    return {owner["name"] for owner in eviction["metadata"].get("ownerReferences", [])}


def _message(eviction: Object) -> str:
    """Return the evictor's status message."""
    reports = eviction.get("status", {}).get("responders", [])
    return next((str(r.get("message", "")) for r in reports if r["name"] == EVICTOR), "")


def _subjects(users: Users) -> list[str] | None:
    """What the Events of the namespace are about, once there are two."""
    kinds = [event["involvedObject"]["kind"] for event in users.list("events")]
    return sorted(kinds) if len(kinds) > 1 else None
