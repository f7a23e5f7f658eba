"""JSON output of ``usher status``. Every key is always present, with null for no value."""

from datetime import datetime
from typing import Any

from cli.connection.leadership import Leadership
from cli.status.changes import StatusChange
from cli.status.overview import Overview, PodEviction
from cli.status.remaining import PodOnCordonedNode
from controller.evictor.planning import blocking_pdb_name
from drain.disruption.pdb_counts import clarify_counts
from rules.model.api import EvictionRequest
from rules.model.lifecycle.controller_failure import with_controller_failure
from rules.model.lifecycle.request_metadata import (
    CALLER_ANNOTATION,
    deadline_of,
    last_eviction_call_time,
)
from rules.text.times import ZERO, format_time


def overview_json(overview: Overview) -> dict[str, Any]:
    """Build the object that ``usher status -o json`` prints."""
    leadership = overview.leadership
    return {
        "now": format_time(overview.now),
        "controller": _leadership_json(leadership) if leadership is not None else None,
        "pods": [_pod_json(eviction, overview.now) for eviction in overview.evictions],
        "remaining": [_remaining_pod_json(each) for each in overview.remaining],
        "unknown": list(overview.unknown),
    }


def change_json(change: StatusChange) -> dict[str, Any]:
    """Build one line of ``usher status --watch -o json``."""
    time = {"time": format_time(change.time)}
    outcome = {"state": change.outcome} if change.outcome else {}
    if isinstance(change.about, Leadership):
        return time | {"controller": _leadership_json(change.about)}
    if isinstance(change.about, PodOnCordonedNode):
        return time | {"remaining": _remaining_pod_json(change.about) | outcome}
    return time | {"pod": _pod_json(change.about, change.time) | outcome}


def _leadership_json(leadership: Leadership) -> dict[str, Any]:
    pause = leadership.pause
    return {
        "lease": "/".join(leadership.lease),
        "leader": leadership.leader or None,
        "leaderSince": _format_optional_time(leadership.since),
        "renewTime": _format_optional_time(leadership.heard),
        "stoodDown": leadership.stood_down or None,
        "paused": pause and {"reason": pause.reason, "since": _format_optional_time(pause.since)},
    }


def _pod_json(eviction: PodEviction, now: datetime) -> dict[str, Any]:
    turn, refusal, failure = eviction.turn, eviction.refusal, eviction.failure
    return {
        "namespace": eviction.pod.namespace,
        "name": eviction.pod.name,
        "uid": eviction.uid,
        "node": eviction.node or None,
        "state": eviction.phase.value,
        "cause": with_controller_failure(eviction.cause, eviction.controller_failure) or None,
        "terminating": eviction.is_terminating,
        "since": _format_optional_time(eviction.waiting_since),
        "deadline": _format_optional_time(eviction.deadline),
        "eviction": eviction.eviction and eviction.eviction.metadata.name,
        "requests": [_request_json(request) for request in eviction.requests],
        "responder": turn
        and {
            "name": turn.responder,
            "place": turn.place,
            "total": turn.total,
            "startTime": _format_optional_time(turn.start_time),
            "heartbeatTime": _format_optional_time(turn.heartbeat_time),
            "silentUntil": _format_optional_time(turn.silent_until),
            "expectedCompletionTime": _format_optional_time(turn.expected_completion_time),
            "message": turn.message,
            "absent": bool(eviction.absence(now)),
            "deniedBy": turn.denied_by or None,
        },
        "nextResponder": turn and turn.next_responder,
        "wait": eviction.hold
        and {
            "message": eviction.hold.reason,
            "limit": _format_optional_time(eviction.hold.limit),
            "caller": eviction.hold.caller or None,
            "lastCallTime": _format_optional_time(eviction.hold.last_call_time),
        },
        "refusal": refusal
        and {
            "attempts": refusal.count,
            "time": _format_optional_time(refusal.last_time),
            "budget": blocking_pdb_name(refusal.words),
            "message": clarify_counts(refusal.words),
        },
        "failure": failure and {"reason": failure.reason, "message": failure.message},
    }


def _remaining_pod_json(remaining: PodOnCordonedNode) -> dict[str, Any]:
    return {
        **remaining.pod._asdict(),
        "uid": remaining.uid,
        "node": remaining.node,
        "state": remaining.state,
        "message": remaining.message or None,
    }


def _request_json(request: EvictionRequest) -> dict[str, Any]:
    return {
        "name": request.metadata.name,
        "requester": request.spec.requester,
        "lastCaller": request.metadata.annotations.get(CALLER_ANNOTATION),
        "lastCallTime": _format_optional_time(last_eviction_call_time(request)),
        "deadline": _format_optional_time(deadline_of(request)),
    }


def _format_optional_time(instant: datetime | None) -> str | None:
    return format_time(instant) if instant not in (None, ZERO) else None
