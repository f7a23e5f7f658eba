"""The annotations by which a pod asks node autoscalers not to evict it.

Sources: ``IsDoNotDisruptActive`` in Karpenter's pkg/utils/pod, and cluster-autoscaler's
drainability rules. Both projects compare values exactly and ignore invalid ones.
"""

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from typing import Final

from rules.times import add_duration, parse_duration

DO_NOT_DISRUPT: Final = "karpenter.sh/do-not-disrupt"
"""``true``, or a positive Go duration that counts from the pod's ``status.startTime``."""
SAFE_TO_EVICT: Final = "cluster-autoscaler.kubernetes.io/safe-to-evict"
"""``false`` blocks a scale-down, and ``on-completion`` delays it until the pod ends."""
WAIT_ANNOTATIONS: Final = (DO_NOT_DISRUPT, SAFE_TO_EVICT)
_MAX_GO_SECONDS: Final = 2**63 / 1e9


def holding_annotations(
    annotations: Mapping[str, str], start_time: datetime | None, now: datetime
) -> Iterator[tuple[str, datetime | None]]:
    """Yield each annotation that protects the pod now, with the time it stops if that is known."""
    if (value := annotations.get(SAFE_TO_EVICT)) in ("false", "on-completion"):
        yield f"{SAFE_TO_EVICT}={value}", None
    value = annotations.get(DO_NOT_DISRUPT, "")
    if value == "true":
        yield f"{DO_NOT_DISRUPT}={value}", None
    elif 0 < (seconds := parse_duration(value)) < _MAX_GO_SECONDS:
        ends = add_duration(start_time, timedelta(seconds=seconds)) if start_time else None
        if ends is None or ends > now:
            yield f"{DO_NOT_DISRUPT}={value}", ends
