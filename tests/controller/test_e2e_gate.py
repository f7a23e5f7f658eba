"""The gate's requests are withdrawn when the drain stops calling."""

from typing import Final

import pytest

from rules.model.api import PodReference
from rules.model.lifecycle.request_metadata import BACKGROUND_ANNOTATION, CALL_TIME_ANNOTATION
from tests.controller.program import Program, Users, cluster, controller, states, users
from tests.controller.rights import CONTROLLER
from tests.e2e.api import Object
from tests.e2e.times import ago, now
from tests.e2e.waiting import eventually
from webhook.gate.writes.request_plan import request_document

__all__ = ["cluster", "controller", "users"]
pytestmark = pytest.mark.e2e

RESPONDER: Final = "db.acme.io/failover"
METRIC: Final = "usher_controller_gate_evictions_withdrawn_total"


def create_gate_request(users: Users, pod: Object, node: str = "") -> str:
    """Do what the gate does when somebody calls for ``pod``; ``node``: its own, if cordoned."""
    metadata = pod["metadata"]
    reference = PodReference(name=metadata["name"], uid=metadata["uid"])
    document = request_document(users.namespace, reference, "jane", now(), node)
    users.call("POST", users.path("evictionrequests"), document)
    users.wait_for(
        "evictions", f"pod-1-{reference.name}", lambda e: states(e).get(RESPONDER) == "Active"
    )
    return str(document["metadata"]["name"])


def backdate_last_call(users: Users, name: str, **span: float) -> None:
    """Backdate the request's last call time."""
    annotations = {CALL_TIME_ANNOTATION: ago(**span)}
    users.patch(users.path("evictionrequests", name), {"metadata": {"annotations": annotations}})


def intent(users: Users, name: str) -> str:
    request = users.get("evictionrequests", name)
    assert request is not None
    return str(request["spec"]["intent"])


def test_request_is_withdrawn_when_the_drain_stops_retrying(
    users: Users, controller: Program
) -> None:
    before = controller.metric(METRIC)
    patient = users.create_pod("patient", RESPONDER)
    given_up = users.create_pod("given-up", RESPONDER)
    requests = [create_gate_request(users, pod) for pod in (patient, given_up)]
    background = {"metadata": {"annotations": {BACKGROUND_ANNOTATION: "true"}}}
    users.patch(users.path("evictionrequests", requests[0]), background)
    for name in requests:
        backdate_last_call(users, name, minutes=21)
    ended = users.wait_for_reason("evictions", "pod-1-given-up", "CanceledDueToNoRequesters")
    assert states(ended)[RESPONDER] == "Canceled"
    assert controller.metric(METRIC) == before + 1
    eventually(lambda: "EvictionWithdrawn" in events(users, "given-up"), "an Event on the pod")
    # A single call does not mean that the drain has given up.
    assert intent(users, requests[0]) == "Eviction"
    # The next call starts a new eviction.
    backdate_last_call(users, requests[1], minutes=0)
    users.patch(users.path("evictionrequests", requests[1]), {"spec": {"intent": "Eviction"}})
    users.wait_for("evictions", "pod-2-given-up", lambda e: states(e).get(RESPONDER) == "Active")


def test_request_is_withdrawn_when_the_node_is_uncordoned(
    users: Users, controller: Program
) -> None:
    nodes = [f"{users.namespace}-{state}" for state in ("cordoned", "open")]
    for name in nodes:
        body = {"metadata": {"name": name}, "spec": {"unschedulable": True}}
        users.call("POST", "/api/v1/nodes", body)
    pods = [users.create_pod(f"web-{place}", RESPONDER, node=None) for place in range(4)]
    requests = [create_gate_request(users, pod, nodes[place % 2]) for place, pod in enumerate(pods)]
    users.patch(f"/api/v1/nodes/{nodes[1]}", {"spec": {"unschedulable": False}})
    for place in (1, 3):
        name = f"pod-1-web-{place}"
        users.wait_for_reason("evictions", name, "CanceledDueToNoRequesters")
    for name in nodes:
        eventually(lambda name=name: has_read(users, "nodes", name), "a look at the node")
    assert [intent(users, requests[place]) for place in (0, 2)] == ["Eviction"] * 2
    assert controller.line("was uncordoned")


def has_read(users: Users, resource: str, name: str) -> bool:
    """Whether the audit log shows that the controller has read this object."""
    for event in users.cluster.plane.audit_events():
        about = event.get("objectRef", {})
        if (event["verb"], event["user"]["username"]) == ("get", CONTROLLER) and (
            about.get("resource"),
            about.get("name"),
        ) == (resource, name):
            return True
    return False


def events(users: Users, pod: str) -> set[str]:
    """The reasons of the Events on a pod."""
    return {
        event["reason"]
        for event in users.list("events")
        if event["involvedObject"]["kind"] == "Pod" and event["involvedObject"]["name"] == pod
    }
