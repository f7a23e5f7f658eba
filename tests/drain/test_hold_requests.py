"""What a pod's requests and its Eviction mean for its hold, also if Usher 0.3 wrote them."""

import pytest

from drain.hold.autoscaler import is_scale_down_denied
from drain.hold.requests import awaits_responders, first_hold
from drain.hold.workload_answer import record_answer
from rules.model.api import (
    EVICTOR,
    Eviction,
    EvictionRequest,
    EvictionStatus,
    ObjectMeta,
    ResponderStatus,
)
from rules.model.decode import decode_model
from rules.model.hold_record import Clocks
from rules.model.lifecycle.old_hold_format import (
    HELD_LABEL,
    WAIT_REASON_ANNOTATION,
    WAIT_START_ANNOTATION,
)
from rules.model.lifecycle.request_metadata import (
    AUTOSCALER_ANNOTATION,
    CALL_TIME_ANNOTATION,
    CALLER_PREFIX,
    CORDONED_NODE_ANNOTATION,
    DRAIN_REQUESTER,
    GATE_REQUESTER,
    QUEUED_ANNOTATION,
    is_queued,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from rules.model.policies import WAIT_RESPONDER
from rules.text.times import format_time
from tests.builders.availability_holds import SURGED, called, serving
from tests.builders.holds import NEW, at, call, inputs, limit, review
from tests.builders.wait_policies import START

STARTED = {WAIT_START_ANNOTATION: format_time(at(-60))}
CALLED = dict.fromkeys((CALL_TIME_ANNOTATION, f"{CALLER_PREFIX}0"), format_time(at(-1)))
WAITING = STARTED | CALLED | {WAIT_REASON_ANNOTATION: "busy"}
QUEUED = {QUEUED_ANNOTATION: format_time(at(-1)), SLOTS_ANNOTATION: "true"}


def request(annotations, intent="Withdrawn", requester=GATE_REQUESTER, labels=(), **status):
    metadata = {"annotations": annotations, "labels": dict.fromkeys(labels, ""), "generation": 1}
    spec = {"intent": intent, "requester": requester}
    return decode_model(EvictionRequest, {"metadata": metadata, "spec": spec, "status": status})


def first(*requests, eviction=None):
    return first_hold("shop", NEW.spec.pod, "node-1", requests, eviction)


@pytest.mark.parametrize(
    ("old", "phase", "minutes"),
    [
        (request(WAITING, labels=[HELD_LABEL]), "Waiting", 180),
        (request(WAITING), "Released", 180),
        (request(STARTED | QUEUED, labels=[HELD_LABEL]), "Responding", 180),
        (request(STARTED, "Eviction"), "Responding", 180),
        (request(STARTED | QUEUED, requester=DRAIN_REQUESTER), "", 240),
        (request(STARTED), "", 240),
        (request(WAITING, requester="tenant.acme.io/x", labels=[HELD_LABEL]), "", 240),
        (request(STARTED | QUEUED, "Eviction", "tenant.acme.io/x"), "", 240),
    ],
)
def test_clock_of_an_old_release_is_taken_over_only_from_the_gates_open_requests(
    old, phase, minutes
):
    hold = first(old)
    assert hold.status.phase == phase
    assert limit(hold, inputs("busy"), 0) == limit(call(hold, inputs("busy")), inputs("busy"), 9)
    assert limit(hold, inputs("busy"), 0) == minutes


def test_clock_taken_over_from_an_old_request_is_kept_only_while_the_pod_is_busy():
    hold = first(request(WAITING, labels=[HELD_LABEL]))
    assert review(hold, 3, inputs("busy")).status.clocks.start_time == at(-60)
    idle = inputs("busy", busy=False)
    assert review(review(hold, 2, idle), 3, idle).status.clocks == Clocks()
    unselected = review(hold, 3, inputs()).status
    assert (unselected.clocks, unselected.limit_time) == (Clocks(), None)


def test_old_request_pauses_no_scale_down_before_the_autoscaler_calls():
    cordoned = WAITING | {CORDONED_NODE_ANNOTATION: "node-1"}
    assert first(request(cordoned, labels=[HELD_LABEL])).status.cordoned
    hold = first(request(cordoned | {AUTOSCALER_ANNOTATION: "true"}, labels=[HELD_LABEL]))
    assert hold.is_waiting
    assert not is_scale_down_denied(hold)
    assert not hold.status.cordoned  # the autoscaler uncordons between its attempts


@pytest.mark.parametrize(
    ("condition", "generation", "expected"),
    [
        ({"type": "Failed", "reason": "EvictionInvalid"}, 1, False),
        ({"type": "TargetEvicted"}, 1, False),
        ({"type": "Failed", "reason": "EvictionInvalid"}, 2, True),
        ({"type": "Failed", "reason": "CanceledDueToNoRequesters"}, 1, True),
    ],
)
def test_request_that_has_ended_is_not_queued(condition, generation, expected):
    conditions = [condition | {"status": "True"}]
    stored = request(QUEUED, conditions=conditions, observedGeneration=generation)
    assert is_queued(stored) is expected


def held_eviction(created, heartbeat=START):
    status = EvictionStatus(responders=(ResponderStatus(WAIT_RESPONDER, heartbeat_time=heartbeat),))
    return Eviction(metadata=ObjectMeta(creation_timestamp=at(created)), status=status)


def test_clock_starts_at_the_earlier_of_the_old_request_and_the_eviction():
    old = request(WAITING)
    for created, expected in ((-30, 180), (-90, 150)):
        assert limit(first(old, eviction=held_eviction(created)), inputs("busy"), 0) == expected


def test_eviction_that_no_policy_has_held_does_not_backdate_the_clock():
    eviction = held_eviction(-90, heartbeat=None)
    assert limit(first(eviction=eviction), inputs("busy"), 0) == 240


def failed(reason, generation=1):
    condition = {"type": "Failed", "status": "True", "reason": reason}
    return request({}, "Eviction", conditions=[condition], observedGeneration=generation)


@pytest.mark.parametrize(
    ("open_request", "active", "expected"),
    [
        (request(QUEUED), None, True),
        (request({}, "Eviction"), None, True),
        (request({}, "Eviction"), "db.acme.io/failover", True),
        (request({}, "Eviction"), EVICTOR, False),
        (failed("DeadlineExceeded"), None, False),
        (failed("DeadlineExceeded", generation=2), None, True),
        (failed("CanceledDueToNoRequesters"), None, True),
    ],
)
def test_request_awaits_responders_until_they_finish_or_fail(open_request, active, expected):
    status = {
        "targetResponders": [{"name": active, "state": "Active"}],
        "responders": [{"name": active}],
    }
    eviction = active and decode_model(Eviction, {"status": status})
    assert awaits_responders(open_request, eviction) is expected


@pytest.mark.parametrize(("is_requested", "wanted"), [(True, at(10)), (False, None)])
def test_clock_of_a_requested_pod_does_not_wait_for_a_call_to_start_its_surge(is_requested, wanted):
    hold = called(serving()).with_status(requested=is_requested)
    assert record_answer(hold, SURGED, serving(), at(1)).status.limit_time == wanted
