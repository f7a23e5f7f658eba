"""A responder whose reports Usher denies, on a real API server and with real drain tools."""

import http.client
import ssl
import uuid
from functools import partial

import pytest

from rules.model.lifecycle.denied_reports import DENIED_REPORT_ANNOTATION, DENIED_REPORT_EVENT
from tests.builders.reviews import encoded, heartbeat
from tests.controller.program import now_timestamp
from tests.controller.rights import RESPONDERS
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, SECOND, bed, cluster, controller, node, webhook
from tests.gate.tools import KubectlDrain, UsherDrain, usher

__all__ = ["bed", "cluster", "controller", "node", "webhook"]
pytestmark = pytest.mark.e2e

EVICTION = "pod-1-db-0"
DENIED = "Usher denied the responder's last report (rule responder-identity)"


def report_without_permission(node, query=""):
    patch = [{"op": "add", "path": "/status/responders/0/heartbeatTime", "value": now_timestamp()}]
    answer = node.cluster.api(
        "PATCH",
        node.path("evictions", EVICTION, "status") + query,
        patch,
        content_type="application/json-patch+json",
        identity=RESPONDERS[SECOND],
    )
    assert "responder-identity" in answer.message


def kinds_with_the_event(node):
    events = (each for each in node.list("events") if each["reason"] == DENIED_REPORT_EVENT)
    return sorted(each["involvedObject"]["kind"] for each in events)


@pytest.mark.parametrize("tool", [KubectlDrain, UsherDrain])
def test_denial_is_shown_until_a_report_is_admitted(node, tmp_path, tool):
    node.run_pod("db-0", FIRST)
    drain = tool(node, tmp_path)
    node.wait_for_turn("db-0")
    report_without_permission(node)
    eventually(partial(drain.count, DENIED), "the drain tool names the guard")
    assert DENIED in usher(node, "status", "-n", node.namespace)
    eventually(lambda: kinds_with_the_event(node) == ["Eviction", "Pod"], "both have the Event")
    (message,) = node.events(DENIED_REPORT_EVENT)
    assert f'resourceNames: ["{FIRST}"], verbs: ["respond"]' in message

    node.report(EVICTION, FIRST, heartbeatTime=now_timestamp())
    assert "denied" not in usher(node, "status", "-n", node.namespace)
    eventually(lambda: DENIED not in node.evict("db-0").message, "the gate drops the denial too")
    drain.wait_with(node.respond)


def test_dry_run_and_review_with_another_uid_leave_no_trace(node, webhook):
    node.run_pod("db-0", FIRST)
    assert node.evict("db-0").code == 429
    node.wait_for_turn("db-0")
    report_without_permission(node, "?dryRun=All")

    review = heartbeat(namespace=node.namespace, name=EVICTION)
    for part in ("object", "oldObject"):
        review["request"][part]["metadata"]["uid"] = str(uuid.UUID(int=1))
    authority = webhook.usher.authority.pem_key_pair.certificate.decode()
    context = ssl.create_default_context(cadata=authority)
    connection = http.client.HTTPSConnection("localhost", webhook.usher.port, context=context)
    connection.request("POST", "/validate", encoded(review), {"Content-Type": "application/json"})
    assert b"responder-identity" in connection.getresponse().read()
    connection.close()

    # Denials are written in order, so the dry run has had its turn by then.
    eventually(lambda: "cannot record a denied report" in str(webhook.usher.log()), "it is refused")
    assert DENIED_REPORT_ANNOTATION not in str(node.get("evictions", EVICTION))
    assert kinds_with_the_event(node) == []
