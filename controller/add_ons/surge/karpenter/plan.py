"""Plans the mark that tells Karpenter that a pod needs no room. Pure.

Karpenter looks for room for the pods of a node that it removes, even if their replacements have
taken that room. It leaves out a pod whose ``karpenter.sh/do-not-disrupt`` is active, but it may
then send no eviction call either. So the mark is a duration, which ends unless surge renews it.
Releases before 1.12 know only ``true``, which could pin a node, and ignore the mark.

Sources: ``IsCurrentlyReschedulable`` in pkg/utils/pdb, and ``IsDoNotDisruptActive`` and
``IsEvictable`` in pkg/utils/pod of Karpenter 1.14.1. Since 1.15, its eviction queue checks
``IsEvictable`` before every retry, and not only when it adds the pod.
"""

from collections.abc import Collection, Mapping
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Final

from controller.add_ons.surge.model import ReplacementPhase, Surge
from rules.policy.conditions.annotations import (
    DO_NOT_DISRUPT,
    KARPENTER_MARK,
    do_not_disrupt_duration,
    has_karpenter_mark,
    own_do_not_disrupt,
    with_karpenter_mark,
)
from rules.text.times import add_duration

LIFETIME: Final = timedelta(minutes=5)
_RENEWAL_MARGIN: Final = timedelta(minutes=2)
"""How long before its end a mark is renewed. A takeover by another replica is shorter."""
HANDOVER_TIME: Final = timedelta(seconds=15)
"""How long a mark outlasts surge's turn. Karpenter retries an eviction every 10 seconds."""
_ROUNDING: Final = timedelta(seconds=1)


class Need(Enum):
    """What Karpenter must be told about a pod."""

    NONE = auto()
    RENEWED = auto()
    """The pod has a replacement, and surge is going to remove it."""
    ENDING = auto()
    """The pod has a replacement, but surge has handed over and only an eviction removes it."""


def need_of(uid: str, surge: Surge | None, turns: Collection[str]) -> Need:
    """``turns`` are the UIDs of the pods whose active responder is surge."""
    if surge and uid in surge.pod_uids(ReplacementPhase.ADDING, ReplacementPhase.LEAVING):
        return Need.RENEWED if uid in turns else Need.ENDING
    return Need.NONE


def plan_mark(
    annotations: Mapping[str, str], start_time: datetime | None, need: Need, now: datetime
) -> dict[str, str] | None:
    """Return all annotations that the marker is to own on the pod, or None if nothing changes."""
    own = own_do_not_disrupt(annotations)
    # Without a start time, Karpenter would never let a duration end.
    if need is Need.NONE or start_time is None or own == "true":
        if KARPENTER_MARK not in annotations:
            return None
        return {} if own is None else {DO_NOT_DISRUPT: own}
    end = _end_of(annotations.get(DO_NOT_DISRUPT), start_time)
    if need is Need.RENEWED:
        if end - now > _RENEWAL_MARGIN:
            return None
        return with_karpenter_mark(own, max(now, start_time) + LIFETIME - start_time)
    wanted = max(now + HANDOVER_TIME, _end_of(own, start_time), start_time + HANDOVER_TIME)
    if not has_karpenter_mark(annotations) or end - wanted <= _ROUNDING:
        return None
    return with_karpenter_mark(own, wanted - start_time)


def _end_of(value: str | None, start_time: datetime) -> datetime:
    """Return when a duration in ``do-not-disrupt`` ends. Any other value ends at once."""
    return add_duration(start_time, do_not_disrupt_duration(value or "") or timedelta())
