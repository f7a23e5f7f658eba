"""Each change of an EvictionRequest names its author in one log line and in audit annotations."""

import json

import pytest

from cluster.resources import EVICTION_REQUESTS
from rules.evaluate import EnforcementPolicy
from rules.model.lifecycle.request_metadata import GATE_REQUESTER, QUEUED_ANNOTATION
from tests.builders.reviews import (
    POD_UID,
    creation,
    eviction_request,
    heartbeat,
    refused_creation,
    review,
)
from tests.fakes.gate_cluster import FAILOVER, World, call, gated
from tests.webhook.running import eventually, running

ACTIVE, WITHDRAWN = eviction_request(), eviction_request(intent="Withdrawn")
REQUESTER = ACTIVE["spec"]["requester"]
TRAIL = {
    "user": "jane",
    "request": "drain-web-0",
    "requester": REQUESTER,
    "pod": "web-0",
    "pod-uid": POD_UID,
}


def annotated(request, annotations):
    return request | {"metadata": request["metadata"] | {"annotations": annotations}}


SLOTS = {"usher.dev/slots": "true"}
QUEUED = annotated(WITHDRAWN, SLOTS | {QUEUED_ANNOTATION: "2026-07-01T12:00:00Z"})


def logged(log):
    lines = map(json.loads, log.getvalue().splitlines())
    return [each for each in lines if each["event"].startswith("request ")]


def trail_of(answer):
    annotations = answer.response["auditAnnotations"]
    return {key: annotations[key] for key in ("action", *TRAIL) if key in annotations}


@pytest.mark.parametrize(
    ("document", "action"),
    [
        (creation(), "created"),
        (creation(name=""), "created"),
        (review("CREATE", QUEUED), "created"),
        (review("UPDATE", WITHDRAWN, ACTIVE), "withdrawn"),
        (review("UPDATE", WITHDRAWN, QUEUED), "withdrawn"),
        (review("UPDATE", ACTIVE, WITHDRAWN), "renewed"),
        (review("UPDATE", QUEUED, WITHDRAWN), "renewed"),
        (review("UPDATE", ACTIVE, QUEUED), "renewed"),
        (review("DELETE", None, ACTIVE), "deleted"),
    ],
)
async def test_change_names_user_requester_and_pod(post, log, document, action):
    assert trail_of(await post(document)) == TRAIL | {"action": action}
    (line,) = map(json.loads, log.getvalue().splitlines())
    assert line.pop("timestamp")
    assert line == {
        "event": f"request {action}",
        "level": "info",
        "user": "jane",
        "namespace": "default",
        "name": "drain-web-0",
        "requester": REQUESTER,
        "pod": "web-0",
        "pod_uid": POD_UID,
    }


@pytest.mark.parametrize(
    "document",
    [
        heartbeat(),
        review("UPDATE", ACTIVE, ACTIVE, subresource="status"),
        review("UPDATE", annotated(ACTIVE, {"acme.io/note": "x"}), ACTIVE),
        creation(dryRun=True),
        review("DELETE", None, ACTIVE, dryRun=True),
        refused_creation(),
    ],
    ids=["heartbeat", "status", "annotation", "dry run", "dry-run deletion", "denial"],
)
async def test_write_that_changes_no_intent_leaves_no_trail(post, log, document):
    assert trail_of(await post(document)) == {}
    assert logged(log) == []


def test_invalid_request_that_audit_only_admits_has_a_bounded_trail(tmp_path, log):
    with running(tmp_path, policy=EnforcementPolicy(audit_only=True)) as site:
        answer = site.call(review("CREATE", eviction_request(requester="\x1b" * 9000, target={})))
    trail = trail_of(answer)
    assert (trail["action"], trail["user"], trail["pod"]) == ("created", "jane", "")
    assert trail["requester"].isprintable()
    assert len(trail["requester"].encode()) < 10 * 1024
    assert len(logged(log)) == 1


def test_caller_is_the_author_of_the_gates_request(tmp_path, log):
    world = World()
    world.put_pod(FAILOVER)
    expected = TRAIL | {"request": f"gate-{POD_UID}", "requester": GATE_REQUESTER}
    with gated(tmp_path, world) as site:
        dry_run = call(site, {"dryRun": ["All"]})
        assert trail_of(dry_run) == {}
        assert dry_run.response["auditAnnotations"]["dry-run"] == "true"

        assert eventually(lambda: trail_of(call(site))) == expected | {"action": "created"}
        eventually(lambda: logged(log))
        assert trail_of(call(site)) == {}

        (request,) = world.requests()
        del request["metadata"]["annotations"][QUEUED_ANNOTATION]
        world.put(EVICTION_REQUESTS, request)
        renewal = eventually(lambda: trail_of(call(site, userInfo={"username": "joe"})))
        assert renewal == expected | {"action": "renewed", "user": "joe"}
        eventually(lambda: logged(log)[-1]["user"] == "joe")
    assert {
        (each["event"], each["user"], each["requester"], each["pod"]) for each in logged(log)
    } == {
        ("request created", "jane", GATE_REQUESTER, "web-0"),
        ("request renewed", "joe", GATE_REQUESTER, "web-0"),
    }
