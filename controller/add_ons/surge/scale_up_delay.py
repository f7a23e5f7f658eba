"""Keeps cluster-autoscaler from adding a node for a pod that surge is going to remove. Pure.

The autoscaler looks for room for the pods of a node that it drains, even if their replacements
have taken that room. It adds no node for a pod that is younger than its scale-up delay.
Source: ``currentlyDrainedPods`` and ``filterOutYoungPods`` in cluster-autoscaler 1.33.6.
"""

from collections.abc import Mapping
from typing import Final

SCALE_UP_DELAY: Final = "cluster-autoscaler.kubernetes.io/pod-scale-up-delay"
_CENTURY: Final = "876543h"
"""Go adds up the parts of a duration, so a pod's own delay can follow this and be restored."""


def scale_up_delay(annotations: Mapping[str, str], *, is_marked: bool) -> dict[str, str]:
    """Return the annotation to apply to a pod: a delay that never ends, or else its own."""
    own = annotations.get(SCALE_UP_DELAY, "").removeprefix(_CENTURY)
    delay = _CENTURY + own if is_marked else own
    return {SCALE_UP_DELAY: delay} if delay else {}
