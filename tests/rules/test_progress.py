"""The progress classifier."""

import pytest

from rules.model.api import (
    EVICTOR,
    Condition,
    Eviction,
    EvictionStatus,
    ResponderStatus,
    TargetResponder,
)
from rules.model.lifecycle.progress import EvictionStage, classify_eviction

BLOCKED = "Attempt 3 to evict the pod was refused: no\nroom"
DEFERRED = "Not yet, after attempt 12 to evict the pod: migrating"


def active(name, message=None, conditions=()):
    status = EvictionStatus(
        conditions=conditions,
        target_responders=(TargetResponder(name, 100, "Active"),),
        responders=(ResponderStatus(name, message=message),),
    )
    return Eviction(status=status)


def test_new_eviction_has_not_started():
    assert classify_eviction(Eviction()).stage is EvictionStage.NOT_STARTED


@pytest.mark.parametrize(
    ("name", "message", "expected"),
    [
        ("example.com/db", None, (EvictionStage.RESPONDING, 0, "")),
        ("example.com/db", BLOCKED, (EvictionStage.RESPONDING, 0, "")),
        (EVICTOR, None, (EvictionStage.EVICTING, 0, "")),
        (EVICTOR, BLOCKED, (EvictionStage.BLOCKED, 3, "no\nroom")),
        (EVICTOR, DEFERRED, (EvictionStage.DEFERRED, 12, "migrating")),
    ],
)
def test_stage_follows_the_active_responder_and_its_message(name, message, expected):
    progress = classify_eviction(active(name, message))
    assert (progress.stage, progress.attempts, progress.rejection) == expected
    assert progress.turn.responder == name


@pytest.mark.parametrize(
    ("type_", "status", "reason", "stage"),
    [
        ("TargetEvicted", "True", "PodDeleted", EvictionStage.SUCCEEDED),
        ("Failed", "True", "CanceledDueToNoRequesters", EvictionStage.CANCELED),
        ("Failed", "True", "EvictionInvalid", EvictionStage.INVALID),
        ("Failed", "True", "DeadlineExceeded", EvictionStage.FAILED),
        ("Failed", "False", "AwaitingEviction", EvictionStage.BLOCKED),
    ],
)
def test_true_eviction_condition_decides_the_progress_stage_despite_an_active_responder(
    type_, status, reason, stage
):
    condition = Condition(type=type_, status=status, reason=reason)
    progress = classify_eviction(active(EVICTOR, BLOCKED, (condition,)))
    assert progress.stage is stage
    assert (progress.failure == condition) == ((type_, status) == ("Failed", "True"))


def test_stuck_cause_is_read_from_the_evictors_message():
    blocked = classify_eviction(active(EVICTOR, "The caller cannot evict the pod yet: a PDB"))
    assert (blocked.stage, blocked.attempts, blocked.rejection) == (
        EvictionStage.BLOCKED,
        0,
        "a PDB",
    )
    for message in (
        "Waiting for the caller to retry its eviction.",
        "The pod is still terminating after its grace period: node n1 is unreachable.",
    ):
        assert classify_eviction(active(EVICTOR, message)).cause == message
    assert classify_eviction(active(EVICTOR, "The pod is gone.")).cause == ""
