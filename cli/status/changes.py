"""Find what changed between two status updates, ignoring ages and heartbeats."""

from collections.abc import Hashable, Iterator
from datetime import datetime
from typing import NamedTuple

from cli.connection.leadership import Leadership
from cli.status.overview import Overview, PodEviction
from cli.status.remaining import PodOnCordonedNode


class StatusChange(NamedTuple):
    """A change to a pod's eviction or to the controller."""

    time: datetime
    about: PodEviction | Leadership | PodOnCordonedNode
    """The new state, or the last state of a pod that is no longer listed."""
    outcome: str = ""
    """GONE or STAYING for a pod that is no longer listed, otherwise empty."""


GONE = "gone"
STAYING = "staying"
"""The pod still exists, and its eviction is no longer requested."""


def changes(before: Overview | None, after: Overview) -> Iterator[StatusChange]:
    """Yield the changes to evictions and the leader. If ``before`` is None, everything is new."""
    previous = before.leadership if before is not None else None
    if after.leadership and _leader_fingerprint(previous) != _leader_fingerprint(after.leadership):
        yield StatusChange(after.now, after.leadership)
    known = {(each.pod, each.uid): each for each in before.evictions} if before is not None else {}
    then = (before or after).now
    for eviction in after.evictions:
        old = known.pop((eviction.pod, eviction.uid), None)
        if old is None or _pod_fingerprint(old, then) != _pod_fingerprint(eviction, after.now):
            yield StatusChange(after.now, eviction)
    for eviction in known.values():
        yield StatusChange(after.now, eviction, STAYING if eviction.uid in after.present else GONE)
    reported = frozenset(before.remaining if before is not None else ())
    yield from (StatusChange(after.now, each) for each in after.remaining if each not in reported)
    gone = (each for each in sorted(reported) if each.uid not in after.present)
    yield from (StatusChange(after.now, each, GONE) for each in gone)


def _leader_fingerprint(leadership: Leadership | None) -> Hashable:
    return leadership and (leadership.leader, leadership.pause, leadership.stood_down)


def _pod_fingerprint(eviction: PodEviction, now: datetime) -> Hashable:
    turn, refusal, failure = eviction.turn, eviction.refusal, eviction.failure
    return (
        eviction.phase,
        eviction.is_terminating,
        eviction.cause,
        eviction.controller_failure,
        eviction.hold,
        eviction.absence(now),
        eviction.node,
        turn and (turn.responder, turn.message, turn.denied_by),
        refusal and refusal.words,
        failure and failure.message,
        eviction.deadline,
        tuple(request.metadata.uid for request in eviction.requests),
    )
