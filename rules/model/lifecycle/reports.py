"""Pairs each entry of ``status.responders`` with its stored version and its state.

:mod:`rules.eviction.active_reports` rejects an entry that may not change. The other rules skip that
entry's timestamps.
"""

from collections.abc import Sequence
from typing import Final

from msgspec import Struct

from rules.field import Path
from rules.model.api import MAX_TARGET_RESPONDERS, EvictionStatus, ResponderState, ResponderStatus

GAVE_UP_PREFIX: Final = "Gave up:"
"""Starts the last message of a responder that completes without having prepared its pod.

The API has no field for that, so this is part of the responder protocol.
"""

_FIELD = Path("status.responders")
_UNSET = ResponderStatus()


class ResponderReport(Struct, frozen=True, gc=False):
    """One entry of an Eviction's ``status.responders``, before and after an update."""

    position: int
    new: ResponderStatus
    stored: ResponderStatus
    """The stored entry, or an empty one."""
    active: bool
    """Whether the responder is Active in this write."""
    changed: bool
    """Whether the write changes or adds the entry."""
    locked: bool
    """Whether the entry changes although its responder is not Active."""

    @property
    def path(self) -> Path:
        return _FIELD.at(self.position)


def responder_lists_match(status: EvictionStatus) -> bool:
    """Whether ``responders`` has exactly one entry for each of ``targetResponders``."""
    names = {report.name for report in status.responders}
    return len(status.responders) == len(status.target_responders) and names.issuperset(
        [responder.name for responder in status.target_responders]
    )


def pair_responder_reports(new: EvictionStatus, old: EvictionStatus) -> Sequence[ResponderReport]:
    """Pair new and old ``status.responders`` entries; [] for missing, duplicate or extra names."""
    names = {report.name for report in new.responders}
    # A report lacks a target only if targetResponders has a duplicate name. unique-keys rejects
    # that; Kubernetes' validator panics on it.
    states = {responder.name: responder.state for responder in new.target_responders}
    count = len(new.responders)
    is_paired = count == len(names) == len(new.target_responders) and names.issuperset(states)
    if not is_paired or count > MAX_TARGET_RESPONDERS:
        return []
    stored = {report.name: report for report in old.responders}
    reports = []
    for index, report in enumerate(new.responders):
        previous = stored.get(report.name)
        active = states.get(report.name) == ResponderState.ACTIVE
        changed = report != previous
        locked = changed and not active and previous is not None
        reports.append(ResponderReport(index, report, previous or _UNSET, active, changed, locked))
    return reports
