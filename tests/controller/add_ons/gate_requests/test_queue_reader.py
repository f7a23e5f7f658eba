"""The slot planner's cached decisions belong to one namespace."""

from types import SimpleNamespace

import pytest

from controller.add_ons.gate_requests.queue_reader import QueueReader
from drain.hold.limits import NOT_HELD, WaitDecision
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import BLOCKER_ANNOTATION, QUEUED_ANNOTATION
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from tests.fakes.api_store import START

DECISIONS = {"shop": WaitDecision("a policy holds the pod", START), "copy": NOT_HELD}


def blocked_request(namespace):
    annotations = {
        SLOTS_ANNOTATION: "true",
        QUEUED_ANNOTATION: "2026-07-01T12:00:00Z",
        BLOCKER_ANNOTATION: "a policy holds the pod",
    }
    spec = {"target": {"pod": {"name": "db-0", "uid": "uid"}}, "intent": "Withdrawn"}
    metadata = {"namespace": namespace, "annotations": annotations}
    return decode_model(EvictionRequest, {"metadata": metadata, "spec": spec})


@pytest.mark.parametrize("namespaces", [("copy", "shop"), ("shop", "copy")])
async def test_copied_request_and_original_each_get_their_own_decision(namespaces):
    async def check(key, _uid):
        return DECISIONS[key.namespace]

    waits = SimpleNamespace(check=check, holds=SimpleNamespace(get=lambda *_: None))
    reader = QueueReader(SimpleNamespace(cluster=None, wait_checker=waits), None)
    found = {each: await reader._check_wait(blocked_request(each), {}) for each in namespaces}
    assert found == DECISIONS
