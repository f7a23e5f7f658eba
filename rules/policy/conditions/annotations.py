"""The annotations by which a pod asks node autoscalers not to evict it.

Sources: ``IsDoNotDisruptActive`` in Karpenter's pkg/utils/pod, and cluster-autoscaler's
drainability rules. Both projects compare values exactly and ignore invalid ones.
"""

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from math import ceil
from typing import Final

from rules.text.times import add_duration, duration_seconds

DO_NOT_DISRUPT: Final = "karpenter.sh/do-not-disrupt"
"""``true``, or a positive Go duration that counts from the pod's ``status.startTime``."""
SAFE_TO_EVICT: Final = "cluster-autoscaler.kubernetes.io/safe-to-evict"
"""``false`` blocks a scale-down, and ``on-completion`` delays it until the pod ends."""
KARPENTER_MARK: Final = "usher.dev/karpenter-mark"
"""The value that surge has given ``do-not-disrupt``. A space and the pod's own value may follow."""
_MAX_GO_SECONDS: Final = 2**63 / 1e9


def holding_annotations(
    annotations: Mapping[str, str], start_time: datetime | None, now: datetime
) -> Iterator[tuple[str, datetime | None]]:
    """Yield each annotation that protects the pod now, with the time it stops if that is known."""
    if (value := annotations.get(SAFE_TO_EVICT)) in ("false", "on-completion"):
        yield f"{SAFE_TO_EVICT}={value}", None
    value = own_do_not_disrupt(annotations) or ""
    if value == "true":
        yield f"{DO_NOT_DISRUPT}={value}", None
    elif duration := do_not_disrupt_duration(value):
        ends = add_duration(start_time, duration) if start_time else None
        if ends is None or ends > now:
            yield f"{DO_NOT_DISRUPT}={value}", ends


def do_not_disrupt_duration(value: str) -> timedelta | None:
    """Return the duration in a value of ``do-not-disrupt``, if Karpenter accepts it as one."""
    seconds = duration_seconds(value) or 0
    return timedelta(seconds=seconds) if 0 < seconds < _MAX_GO_SECONDS else None


def has_karpenter_mark(annotations: Mapping[str, str]) -> bool:
    """Whether ``do-not-disrupt`` has surge's value. A user may have overwritten or removed that."""
    record = annotations.get(KARPENTER_MARK)
    return record is not None and annotations.get(DO_NOT_DISRUPT) == record.partition(" ")[0]


def own_do_not_disrupt(annotations: Mapping[str, str]) -> str | None:
    """Return the value that ``do-not-disrupt`` would have without surge's mark."""
    if not has_karpenter_mark(annotations):
        return annotations.get(DO_NOT_DISRUPT)
    _, separator, own = annotations[KARPENTER_MARK].partition(" ")
    return own if separator else None


def with_karpenter_mark(own: str | None, duration: timedelta) -> dict[str, str]:
    """Return the annotations that set ``do-not-disrupt`` to ``duration``, and remember ``own``."""
    mark = f"{ceil(duration.total_seconds())}s"
    return {DO_NOT_DISRUPT: mark, KARPENTER_MARK: mark if own is None else f"{mark} {own}"}
