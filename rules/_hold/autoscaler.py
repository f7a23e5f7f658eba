"""What Usher and cluster-autoscaler tell each other through a node's taints and annotations."""

from collections.abc import Mapping
from typing import Final

from rules._hold.record import EvictionHold, Phase

CANDIDATE_TAINT: Final = "DeletionCandidateOfClusterAutoscaler"
"""The autoscaler sets it on an unneeded node, ``--scale-down-unneeded-time`` before the drain."""
SCALE_DOWN_DISABLED: Final = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
OWNER_ANNOTATION: Final = "usher.dev/scale-down-disabled"
"""Says that Usher set :data:`SCALE_DOWN_DISABLED`, and may remove it."""
CHART_VALUE: Final = "controller.annotateHeldNodes"


def is_set_by_others(annotations: Mapping[str, str]) -> bool:
    """Whether someone else has set or changed the node's :data:`SCALE_DOWN_DISABLED`."""
    value = annotations.get(SCALE_DOWN_DISABLED)
    return value is not None and (value != "true" or OWNER_ANNOTATION not in annotations)


def has_wasted_attempt(hold: EvictionHold) -> bool:
    """Whether the autoscaler has called for a pod that is held by more than a probe."""
    status = hold.status
    is_held = status.phase in (Phase.WAITING, Phase.ABANDONED) and not status.expired
    return status.autoscaler and is_held and status.clocks.start_time is not None
