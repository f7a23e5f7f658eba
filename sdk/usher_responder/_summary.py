"""Reduces an Eviction to the few facts that decide about a responder's turn. Pure.

A cluster keeps ended Evictions for a day, and a decoded one takes tens of kilobytes.
"""

import sys
from collections.abc import Hashable, Iterable
from datetime import datetime
from operator import attrgetter
from typing import Final, NamedTuple

from usher_responder.protocol import (
    Document,
    Pod,
    State,
    creation_order,
    ended_at,
    has_condition,
    has_missed_deadline,
    is_withdrawn,
    parse_time,
    pod_of,
    responder_status,
    state_of,
)

DELETED: Final = "the Eviction was deleted"


class Summary(NamedTuple):
    """One Eviction, as one responder sees it."""

    uid: str
    name: str
    pod: Pod
    creation_order: tuple[str, bool]
    state: State
    start_time: datetime | None
    is_completed: bool
    """Whether the Eviction shows the responder's ``completionTime``."""
    end: datetime | None
    is_withdrawn: bool
    has_missed_deadline: bool
    is_evicted: bool
    end_cause: str
    """Why a handler that is still running must stop, or "" while its turn is active."""

    def as_document(self, responder: str) -> Document:
        """Return the fields of the Eviction from which a Turn is created."""
        entry = {"name": responder}
        if self.start_time:
            entry["startTime"] = self.start_time.isoformat()
        return {
            "metadata": {"namespace": self.pod.namespace, "name": self.name, "uid": self.uid},
            "spec": {"target": {"pod": {"name": self.pod.name, "uid": self.pod.uid}}},
            "status": {"responders": [entry]},
        }


class Unreadable(NamedTuple):
    """An Eviction that exists, but whose state is unknown."""

    uid: str
    problem: str


def summarize(eviction: Document, responder: str) -> Summary | Unreadable:
    """Summarize an Eviction, or say why that is impossible."""
    metadata = eviction["metadata"]
    try:
        return _summarize(eviction, responder)
    except Exception as error:  # noqa: BLE001 - no stored object may stop the others' turns
        key = f"{metadata.get('namespace')}/{metadata.get('name')}"
        return Unreadable(metadata.get("uid", key), f"cannot read Eviction {key}: {error!r:.200}")


def _summarize(eviction: Document, responder: str) -> Summary:
    pod, state = pod_of(eviction), state_of(eviction, responder)
    entry, order = responder_status(eviction, responder), creation_order(eviction)
    start = parse_time(entry["startTime"]) if "startTime" in entry else None
    end = ended_at(eviction)
    # The runner hashes and compares these together with those of other Evictions.
    if not all(isinstance(each, str) for each in (*pod, order[0])):
        raise TypeError("the pod's name and UID and the creation time must be strings")
    if any(each and each.tzinfo is None for each in (start, end)):
        raise ValueError("timestamps must have a time zone")
    return Summary(
        uid=eviction["metadata"]["uid"],
        name=eviction["metadata"]["name"],
        pod=pod._replace(namespace=sys.intern(pod.namespace)),
        creation_order=order,
        state=state,
        start_time=start,
        is_completed="completionTime" in entry,
        end=end,
        is_withdrawn=state is State.CANCELED or is_withdrawn(eviction),
        has_missed_deadline=end is not None and has_missed_deadline(eviction),
        is_evicted=has_condition(eviction, "TargetEvicted"),
        end_cause=end_cause(eviction, responder),
    )


def end_cause(eviction: Document, responder: str) -> str:
    """Say why the responder's turn is not active, or return "" if it is."""
    state = state_of(eviction, responder)
    if state is State.ACTIVE:
        return ""
    conditions = (eviction.get("status") or {}).get("conditions") or []
    failures = [each.get("reason") for each in conditions if _is_failure(each)]
    if has_condition(eviction, "TargetEvicted"):
        cause = "the pod has ended or is gone"
    elif state is State.CANCELED or is_withdrawn(eviction):
        cause = "the eviction was withdrawn"
    elif state is State.WAITING:
        cause = "the Eviction no longer shows its start, as after an etcd restore"
    elif "completionTime" in responder_status(eviction, responder):
        cause = "another replica has completed it"
    elif failures:
        cause = sys.intern(f"the Eviction has failed: {failures[0]}")
    else:
        cause = "it was interrupted, as happens after 20 minutes without a heartbeat"
    return cause


def _is_failure(condition: Document) -> bool:
    return bool(condition["type"] == "Failed" and condition["status"] == "True")


def oldest_first(summaries: Iterable[Summary | Unreadable]) -> list[Summary]:
    """Return the readable Evictions in the order of their creation."""
    readable = (each for each in summaries if isinstance(each, Summary))
    return sorted(readable, key=attrgetter("creation_order"))


class Attempt(NamedTuple):
    """One Eviction of a pod."""

    uid: str
    pod: Hashable
    is_turn_finished: bool
    is_evicted: bool


def superseded_attempts(newest_first: Iterable[Attempt]) -> set[str]:
    """Return the UIDs of those after which the pod was evicted, or another turn has finished."""
    superseded: set[str] = set()
    pods: set[Hashable] = set()
    for attempt in newest_first:
        if attempt.pod in pods:
            superseded.add(attempt.uid)
        if attempt.is_turn_finished or attempt.is_evicted:
            pods.add(attempt.pod)
    return superseded


def find_superseded(ordered: list[Summary]) -> set[str]:
    """Return the UIDs of Evictions whose undo hooks must not run because of a later Eviction."""
    return superseded_attempts(
        Attempt(
            each.uid,
            each.pod,
            is_turn_finished=each.state in (State.OVER, State.CANCELED),
            is_evicted=each.is_evicted,
        )
        for each in reversed(ordered)
    )
