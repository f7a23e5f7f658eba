"""The gate's view of an eviction's progress, and its messages about that."""

from datetime import timedelta
from typing import Any

import pytest

from rules.model.api import (
    Condition,
    ConditionStatus,
    ConditionType,
    EvictionRequest,
    EvictionRequestSpec,
    EvictionRequestStatus,
    EvictionResponder,
    Intent,
    ObjectMeta,
    PodReference,
    Target,
)
from rules.model.lifecycle.request_metadata import CALL_TIME_ANNOTATION
from rules.model.lifecycle.turns import ActiveResponder
from tests.builders.reviews import NOW, POD_UID
from webhook.gate.decision import ClassifiedPod, EvictionState, PodState
from webhook.gate.messages import held_event_message, skipped_responders_warning, waiting_message
from webhook.gate.progress import (
    GateProgress,
    gate_progress,
    read_gate_request,
)

POD = PodReference(name="web-0", uid=POD_UID)


def request(
    intent: Intent = Intent.EVICTION, observed: int | None = None, **true: str
) -> EvictionRequest:
    """A request of the gate; ``true`` are conditions: type → reason."""
    conditions = tuple(
        Condition(type=ConditionType(kind), status=ConditionStatus.TRUE, reason=reason)
        for kind, reason in true.items()
    )
    return EvictionRequest(
        metadata=ObjectMeta(
            generation=2, annotations={CALL_TIME_ANNOTATION: "2026-07-01T12:00:00Z"}
        ),
        spec=EvictionRequestSpec(target=Target(pod=POD), intent=intent),
        status=EvictionRequestStatus(conditions=conditions, observed_generation=observed),
    )


@pytest.mark.parametrize(
    ("made", "state"),
    [
        (request(), EvictionState.REQUESTED),
        (request(Intent.WITHDRAWN), EvictionState.UNASKED),
        (request(observed=2, Failed="DeadlineExceeded"), EvictionState.FAILED),
        (request(observed=2, Failed="NoFurtherResponder"), EvictionState.FAILED),
        (request(observed=2, Failed="EvictionInvalid"), EvictionState.INVALID),
        (request(observed=2, TargetEvicted="PodDeleted"), EvictionState.SUCCEEDED),
        # Another Eviction comes: the request has been renewed.
        (request(observed=2, Failed="CanceledDueToNoRequesters"), EvictionState.REQUESTED),
        (request(observed=1, Failed="DeadlineExceeded"), EvictionState.REQUESTED),
        (request(Intent.WITHDRAWN, 2, Failed="DeadlineExceeded"), EvictionState.UNASKED),
    ],
)
def test_progress_comes_from_the_request_if_there_is_no_eviction(
    made: EvictionRequest, state: EvictionState
) -> None:
    own = read_gate_request(made)
    assert (own.pod, own.call_time) == (POD, NOW)
    assert gate_progress(None, own).state is state


def test_request_failure_is_ignored_while_the_eviction_cache_is_incomplete() -> None:
    own = read_gate_request(request(observed=2, Failed="DeadlineExceeded"))
    assert gate_progress(None, own, is_complete=False).state is EvictionState.REQUESTED


TURN = ActiveResponder("db.acme.io/failover", 1, 2, start_time=NOW - timedelta(seconds=130))


@pytest.mark.parametrize(
    ("changes", "told"),
    [
        ({}, "(1 of 2), whose turn began 2m10s ago"),
        ({"expected_completion_time": NOW + timedelta(minutes=4)}, "ago, expected to end in 4m"),
        ({"expected_completion_time": NOW - timedelta(minutes=4)}, "ago, expected to end 4m ago"),
        (
            {"silent_until": NOW + timedelta(minutes=17)},
            "ago, no heartbeat yet; times out in 17m",
        ),
        ({"silent_until": NOW + timedelta(minutes=17), "heartbeat_time": NOW}, "2m10s ago"),
        ({"message": "moving\n\x1b[31mon"}, r"2m10s ago: moving\x0a\x1b[31mon"),
        ({"message": "x" * 4000}, "xx…"),
        ({"expected_completion_time": NOW}, "expected to end now"),
        ({"start_time": None}, "(1 of 2)"),
    ],
)
def test_denial_message_names_the_active_responder_and_its_progress(
    changes: dict[str, Any], told: str
) -> None:
    text = waiting_message(TURN._replace(**changes), (), NOW)
    assert text.startswith(
        "Eviction triggered evacuation: waiting for responder db.acme.io/failover (1 of 2)"
    )
    assert text.endswith(told)
    assert len(text) < 500


def test_denial_before_the_first_turn_lists_the_known_responders() -> None:
    responders = (EvictionResponder(name="a.io/b"), EvictionResponder(name="c.io/d"))
    assert waiting_message(None, responders, NOW).endswith("responders to start: a.io/b, c.io/d")
    assert waiting_message(None, (), NOW).endswith("the controller to call the pod's responders")
    assert "a.io/b, c.io/d" in held_event_message([each.name for each in responders])


def test_invalid_eviction_gives_a_warning_with_its_cause() -> None:
    own = read_gate_request(request(observed=2, Failed="EvictionInvalid"))._replace(
        message="No such pod."
    )
    text = skipped_responders_warning(
        "web-0",
        ClassifiedPod(PodState.GUARDED),
        GateProgress(EvictionState.INVALID, None, own),
        NOW,
    )
    assert text == "pod web-0 is evicted without its responders; No such pod."
