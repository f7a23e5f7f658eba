"""The gate says so if a request that it cannot use has the name of its own."""

import pytest

from cluster.resources import EVICTION_REQUESTS
from rules.model.api import PodReference
from tests.builders.reviews import NOW, POD_UID
from tests.fakes.gate_cluster import FAILOVER, World, call, gated, merged
from tests.webhook.gate.calls import OTHER_UID, hold_message
from tests.webhook.running import eventually
from webhook.gate.writes.request_plan import request_document

INVALID = {"type": "Failed", "status": "True", "reason": "EvictionInvalid", "message": "No pod."}
DELETED = {"deletionTimestamp": "2026-07-01T11:00:00Z", "finalizers": ["acme.io/keep"]}


def stored_request(changes):
    document = request_document("default", PodReference(name="web-0", uid=POD_UID), "jane", NOW)
    document["metadata"] |= {"uid": "stored", "generation": 1}
    document["spec"]["intent"] = "Withdrawn"
    return merged(document, changes)


@pytest.mark.parametrize(
    "spec",
    [
        {"requester": "tenant.acme.io/x"},
        {"target": {"pod": {"name": "web-1", "uid": OTHER_UID}}},
        {"target": {"pod": {"name": "web-1"}}},
    ],
)
def test_request_of_another_is_named_and_left_alone(tmp_path, spec):
    world, theirs = World(), stored_request({"spec": spec})
    world.put_pod(FAILOVER)
    world.put(EVICTION_REQUESTS, theirs)
    with gated(tmp_path, world) as site:
        expected = (
            f"EvictionRequest gate-{POD_UID} exists, and the gate cannot update it; delete it"
        )
        eventually(lambda: expected in call(site).response["status"]["message"])
        eventually(lambda: "create events EvictionGateError" in world.asked)
        assert world.requests() == [theirs]

        world.delete(EVICTION_REQUESTS, theirs)
        eventually(lambda: call(site) and world.requests())
        assert FAILOVER in hold_message(call(site))


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"metadata": DELETED}, "is being deleted, and waits for: acme.io/keep"),
        (
            {"status": {"observedGeneration": 1, "conditions": [INVALID]}},
            "has ended; delete it to try again: No pod.",
        ),
    ],
)
def test_own_request_that_cannot_start_is_named(tmp_path, changes, expected):
    world = World()
    world.put_pod(FAILOVER)
    world.put(EVICTION_REQUESTS, stored_request(changes))
    with gated(tmp_path, world) as site:
        eventually(lambda: expected in call(site).response["status"]["message"])
        assert f"EvictionRequest gate-{POD_UID}" in call(site).response["status"]["message"]
