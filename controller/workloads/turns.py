"""Let the pods of a workload take turns, for ``until.httpGet`` and for ``keepAvailable``.

Two replicas can both answer 200, or both find that the workload can spare a pod, and both be right
only until the first of them leaves. So a yes takes one of the workload's places, and the next pod
gets it when that yes has lapsed or its pod has been replaced.

A turn is of use only if a call arrives during it, and a caller may retry after many minutes. So a
pod keeps the turn for as long as its caller has taken to retry, and until another pod needs it.
"""

from bisect import bisect_left
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from rules.model.hold_record import LAPSE_TIME, HoldStatus
from rules.text.times import ZERO

_SHORTEST_TURN: Final = timedelta(seconds=30)
_CALLS_TO_CLAIM: Final = 2
"""After its first call, a pod's caller may be on its way back to the pod that has the turn."""
_REPLACEMENT_TIME: Final = timedelta(minutes=1)
"""How long to wait for a replacement to become ready. After that, the endpoints alone decide."""


class WorkloadState(NamedTuple):
    pods: frozenset[str] = frozenset()
    """The UIDs of its pods."""
    ready: int = 0
    """With 0 throughout, a place is free as soon as its pod is no longer among ``pods``."""
    leaving: str = ""
    """The name of a pod that is terminating, or whose responders have started."""
    places: int = 1
    """How many pods may have a turn at once."""


def last_turn_call(status: HoldStatus, now: datetime) -> datetime:
    """An open request is a call at every moment. A paused scale-down evicts nothing."""
    return now if status.requested else max(status.callers.values(), default=ZERO)


@dataclass(slots=True)
class _Candidate:
    """A pod that needs only a turn."""

    name: str
    answered: datetime
    last_call: datetime
    longest_gap: timedelta = timedelta()
    """The longest time between two of its recorded calls."""
    missed_calls: int = 1
    """Its recorded calls since it last had the turn."""


@dataclass(slots=True)
class _Holder:
    name: str
    since: datetime
    passed: datetime
    ready: int
    """The workload's ready pods at the last yes."""
    gone: datetime | None = None


class _Line:
    """Who has or claims a place at one moment. One pass over a workload asks for every pod."""

    def __init__(
        self, time: datetime, holders: dict[str, _Holder], candidates: Mapping[str, _Candidate]
    ) -> None:
        self.time = time
        self.holders = holders
        self.ranks = {uid: rank for rank, uid in enumerate(holders)}
        """By UID, how many holders have had their turn for longer."""
        gaps = (each.longest_gap for each in candidates.values())
        self.longest_gap = max(gaps, default=timedelta())
        claiming = [uid for uid, each in candidates.items() if each.missed_calls >= _CALLS_TO_CLAIM]
        self._names = [candidates[uid].name for uid in claiming]
        self._positions = {uid: position for position, uid in enumerate(claiming)}
        self._claims = [position for position, uid in enumerate(claiming) if uid not in holders]
        """The positions of the pods that claim a place and have none, in ascending order."""

    def count_ahead_of(self, uid: str) -> int:
        """Count the other holders and the earlier claims. A pod without a claim comes last."""
        claims = bisect_left(self._claims, self._positions.get(uid, len(self._names)))
        return len(self.holders) - (uid in self.holders) + claims

    def first_ahead_of(self, uid: str) -> str:
        """Return the name of the first pod that :meth:`count_ahead_of` has counted."""
        holders = (each.name for other, each in self.holders.items() if other != uid)
        return next(holders, "") or self._names[self._claims[0]]

    def give_turn(self, uid: str, holder: _Holder) -> None:
        position = self._positions.pop(uid, None)
        if position is not None and uid not in self.holders:
            del self._claims[bisect_left(self._claims, position)]
        self.ranks.setdefault(uid, len(self.ranks))
        self.holders[uid] = holder


class WorkloadTurn:
    """Which pods of one workload may be evicted."""

    def __init__(self, workload: str) -> None:
        self._workload = workload
        self._state = WorkloadState()
        self._holders: dict[str, _Holder] = {}
        """By UID, in the order in which they got their turns."""
        self._candidates: dict[str, _Candidate] = {}
        """By UID. The pod that has gone longest without the turn is first."""
        self._line: _Line | None = None
        """Derived from the three above. Only :meth:`take` keeps it up to date."""
        self.room_since: datetime | None = None
        """Since when the workload has had a place for a turn."""

    def observe(self, state: WorkloadState, now: datetime) -> None:
        self._state, self._line = state, None
        self.room_since = (self.room_since or now) if state.places > 0 else None
        for uid, candidate in list(self._candidates.items()):
            if uid not in state.pods or now - candidate.answered >= LAPSE_TIME:
                del self._candidates[uid]
        for uid in self._holders.keys() - state.pods:
            self._holders[uid].gone = self._holders[uid].gone or now

    def is_free(self, now: datetime) -> bool:
        """Whether no earlier yes still affects any pod."""
        return not self._line_at(now).holders

    def has_turn(self, uid: str, now: datetime) -> bool:
        return uid in self._line_at(now).holders

    def note_yes(self, name: str, uid: str, last_call: datetime, now: datetime) -> None:
        """Put a pod in line for the turn, or keep it there."""
        self._line = None
        candidate = self._candidates.setdefault(uid, _Candidate(name, now, last_call))
        candidate.answered = now
        if last_call > candidate.last_call:
            candidate.longest_gap = max(candidate.longest_gap, last_call - candidate.last_call)
            candidate.last_call = last_call
            candidate.missed_calls += 1

    def blocker(self, uid: str, now: datetime) -> str:
        """Return why this pod may not go on its answer now, or ""."""
        first = self._state.leaving or self.pod_ahead_of(uid, now)
        return f"pod {first} of {self._workload} goes first" if first else ""

    def pod_ahead_of(self, uid: str, now: datetime) -> str:
        """Return the name of a pod that has or claims the place that this one needs, or ""."""
        line, places = self._line_at(now), self._state.places
        if line.ranks.get(uid, places) < places and not self._is_overdue(uid, now):
            return ""
        return line.first_ahead_of(uid) if line.count_ahead_of(uid) >= max(places, 1) else ""

    def take(self, name: str, uid: str, now: datetime) -> None:
        """Record the yes, already noted, of a pod that has no pod ahead of it."""
        line = self._line_at(now)
        holder = line.holders.get(uid)
        if holder is not None and now - holder.passed < LAPSE_TIME:
            holder.passed, holder.ready = now, self._state.ready
        else:
            holder = _Holder(name, now, now, self._state.ready)
        line.give_turn(uid, holder)
        self._holders = line.holders
        candidate = self._candidates[uid] = self._candidates.pop(uid)
        candidate.missed_calls = 0

    def _line_at(self, now: datetime) -> _Line:
        if self._line is None or self._line.time != now:
            holders = self._holders.items()
            current = {uid: each for uid, each in holders if not self._has_ended(each, now)}
            self._line = _Line(now, current, self._candidates)
        return self._line

    def _has_ended(self, holder: _Holder, now: datetime) -> bool:
        if holder.gone is None:
            return now - holder.passed >= LAPSE_TIME and not self._state.leaving
        return self._state.ready >= holder.ready or now - holder.gone >= _REPLACEMENT_TIME

    def _is_overdue(self, uid: str, now: datetime) -> bool:
        """Whether the caller for a pod that has a turn has had the time to retry.

        A new leader has not seen that caller retry, so it goes by the callers of the other pods.
        """
        candidate = self._candidates.get(uid)
        own_gap = candidate.longest_gap if candidate else None
        gap = own_gap or self._line_at(now).longest_gap
        return now - self._holders[uid].since >= gap + _SHORTEST_TURN
