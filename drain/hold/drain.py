"""Decide whether a drain is still running. One that is given up sends no signal: its calls stop.

The calls are stored on the gate's EvictionRequest while the pod has one, and else on its record.
"""

from datetime import datetime, timedelta
from enum import StrEnum
from typing import NamedTuple

from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest
from rules.model.lifecycle.request_metadata import AUTOSCALER_ANNOTATION, CORDONED_NODE_ANNOTATION
from rules.text.times import format_duration


class WithdrawalCause(StrEnum):
    """Why Usher stops evicting a pod for a caller. The values are metric labels."""

    SILENCE = "silence"
    """No call arrived in time."""
    UNCORDONED = "uncordoned"
    PREEMPTED = "preempted"
    """Its caller stopped retrying, and another caller needs its slot."""
    REFUSED = "refused"
    """Its responders have made the pod unready, and a PDB refuses to evict it."""


class Drain(NamedTuple):
    """What the stored calls say about their drain."""

    last_call: datetime
    has_cordoned: bool
    is_autoscaler: bool

    @property
    def ends_with_uncordon(self) -> bool:
        """cluster-autoscaler uncordons the node between its attempts."""
        return self.has_cordoned and not self.is_autoscaler


def drain_of_request(request: EvictionRequest, last_call: datetime) -> Drain:
    annotations = request.metadata.annotations
    has_cordoned = bool(annotations.get(CORDONED_NODE_ANNOTATION))
    return Drain(last_call, has_cordoned, AUTOSCALER_ANNOTATION in annotations)


def give_up_cause(
    drain: Drain, node: NodeDrainState | None, patience: timedelta, now: datetime
) -> WithdrawalCause | None:
    """Return why the drain has been given up, or None while it runs.

    ``node`` is None if it is unknown. With a ``patience`` of zero, no drain is ever given up.
    """
    if not patience:
        return None
    if now - drain.last_call >= patience:
        return WithdrawalCause.SILENCE
    if drain.ends_with_uncordon and node is NodeDrainState.NONE:
        return WithdrawalCause.UNCORDONED
    return None


def describe_withdrawal(cause: WithdrawalCause, node: str, patience: timedelta) -> str:
    match cause:
        case WithdrawalCause.SILENCE:
            return f"the caller has not retried for {format_duration(patience)}"
        case WithdrawalCause.UNCORDONED:
            return f"node {node} was uncordoned"
        case WithdrawalCause.PREEMPTED:
            return "the caller has stopped retrying, and another pod waits for the same PDB"
    return "a PodDisruptionBudget refuses to evict the pod, which its responders have made unready"
