"""Let one pod of a workload at a time go on its endpoint's answer.

Two replicas can both answer 200, and both be right only until the first of them leaves. So a yes
takes the workload's turn, and the next pod is asked when that yes has lapsed or its pod has been
replaced.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from rules._hold.record import PROBE_LIFETIME

LAPSE_TIME: Final = PROBE_LIFETIME + timedelta(seconds=5)
"""How long after a yes the caches show an eviction that was admitted on it."""
_LONGEST_TURN: Final = timedelta(seconds=30)
"""A pod that is not evicted in this time yields to the others. Drain tools retry within 20 s."""
_YIELD_TIME: Final = LAPSE_TIME + timedelta(seconds=5)
_REPLACEMENT_TIME: Final = timedelta(minutes=1)
"""How long to wait for a replacement to become ready. After that, the endpoints alone decide."""


class WorkloadState(NamedTuple):
    pods: frozenset[str] = frozenset()
    """The UIDs of its pods."""
    ready: int = 0
    leaving: str = ""
    """The name of a pod that is terminating, or whose responders have started."""


@dataclass(slots=True)
class _Holder:
    name: str
    uid: str
    since: datetime
    passed: datetime
    ready: int
    """The workload's ready pods at the last yes."""
    gone: datetime | None = None
    is_ahead_of_others: bool = False


class WorkloadTurn:
    """Which pod of one workload may be evicted on its answer."""

    def __init__(self, workload: str) -> None:
        self._workload = workload
        self._state = WorkloadState()
        self._holder: _Holder | None = None

    def observe(self, state: WorkloadState, now: datetime) -> None:
        self._state = state
        if self._holder and self._holder.uid not in state.pods:
            self._holder.gone = self._holder.gone or now

    def is_free(self, now: datetime) -> bool:
        """Whether the last yes no longer affects any pod."""
        if (holder := self._holder) is None:
            return True
        if holder.gone is None:
            return now - holder.passed >= LAPSE_TIME and not self._state.leaving
        return self._state.ready >= holder.ready or now - holder.gone >= _REPLACEMENT_TIME

    def blocker(self, uid: str, now: datetime) -> str:
        """Return why this pod may not be asked now, or ""."""
        holder = self._holder
        if self._state.leaving:
            return f"pod {self._state.leaving} of {self._workload} goes first"
        if holder is not None and holder.uid == uid:
            is_overdue = holder.is_ahead_of_others and holder.passed - holder.since >= _LONGEST_TURN
            must_yield = is_overdue and now - holder.passed < _YIELD_TIME
            return f"another pod of {self._workload} goes first" if must_yield else ""
        if holder is None or self.is_free(now):
            return ""
        holder.is_ahead_of_others = True
        return f"pod {holder.name} of {self._workload} goes first"

    def take(self, name: str, uid: str, now: datetime) -> None:
        """Record a yes of a pod that has no :meth:`blocker`."""
        holder = self._holder
        if holder is not None and holder.uid == uid and now - holder.passed < LAPSE_TIME:
            holder.passed, holder.ready = now, self._state.ready
        else:
            self._holder = _Holder(name, uid, now, now, self._state.ready)
