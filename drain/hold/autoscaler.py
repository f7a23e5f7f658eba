"""When Usher pauses a scale-down that it has denied, and how it tells cluster-autoscaler.

The autoscaler gives up on a node after two minutes, and would return every ten. A paused node has
the autoscaler's own annotation instead, and a taint that replaces the one which it then drops.
"""

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from drain.hold.clock import last_call_time, reset_clocks
from drain.hold.limits import WaitDecision
from drain.hold.phases import Attempt, HoldInputs, Source, Step, decide_hold, record_attempt
from drain.time_limits import truncate_keeping_limit
from rules.model.api import EvictionRequest
from rules.model.hold_record import MAX_TEXT, OWNER_ANNOTATION, EvictionHold, Phase
from rules.model.lifecycle.request_metadata import (
    AUTOSCALER_ANNOTATION,
    GATE_REQUESTER,
    wants_eviction,
)
from rules.text.hazards import RESTARTS

SCALE_DOWN_DISABLED: Final = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
PAUSE_TAINT_KEY: Final = "usher.dev/scale-down-paused"
PAUSE_TAINT: Final = {"key": PAUSE_TAINT_KEY, "effect": "PreferNoSchedule"}
"""Sends new pods elsewhere, which would otherwise keep the node forever."""
CHART_VALUE: Final = "controller.annotateHeldNodes"
LONGEST_HANDOVER: Final = timedelta(minutes=2)
"""How long Usher's taint may outlast a pause. The autoscaler does not taint a needed node."""
_SOFT_TAINT_KEY: Final = "DeletionCandidateOfClusterAutoscaler"
_CALLER: Final = "cluster-autoscaler"
_END_OF_PAUSE: Final = "pause"
"""The key under which a record's ``callers`` has the end of a pause."""
_RESUMED: Final = "cluster-autoscaler's scale-down has resumed"


class PodOnNode(NamedTuple):
    """A pod whose record belongs to a running drain."""

    hold: EvictionHold
    inputs: HoldInputs
    requests: Sequence[EvictionRequest] = ()
    """Only the gate's counts."""
    is_node_bound: bool = False
    """Whether it is a DaemonSet pod or a static pod, for which the autoscaler does not wait."""


def is_node_paused(pods: Collection[PodOnNode], now: datetime) -> bool:
    """Decide whether to pause a node's scale-down: only while an attempt could achieve nothing.

    A pod that is free, has responders to run, or is held by a condition that comes and goes needs
    the next attempt. The node is paused again once that attempt has evicted the pod. A pod that
    goes last only follows the others.
    """
    running = [pod for pod in pods if pod.inputs.pod is not None]
    if any(map(_has_started_responders, running)):
        return False
    awaited = [pod for pod in running if not pod.is_node_bound]
    if not any(is_scale_down_denied(reset_clocks(pod.hold, now)) for pod in awaited):
        return False
    decisions = (decide_hold(pod.hold, pod.inputs, now) for pod in awaited)
    ahead = [each for each in decisions if not each.goes_last]
    return bool(ahead) and all(each.is_lasting for each in ahead)


def _has_started_responders(pod: PodOnNode) -> bool:
    """Whether its responders work, or have finished, for a call of the autoscaler."""
    if pod.hold.status.workload.last and pod.inputs.has_surge_ended:
        return False
    return any(
        pod.hold.status.autoscaler or AUTOSCALER_ANNOTATION in request.metadata.annotations
        for request in pod.requests
        if request.spec.requester == GATE_REQUESTER and wants_eviction(request)
    )


def keeps_taint(
    annotations: Mapping[str, str], taint_keys: Collection[str], since_pause: timedelta
) -> bool:
    """Whether Usher's taint stays after a pause, until the autoscaler has put its own back.

    Without either taint, the next pod of a Job could take the node and pause it again.
    """
    is_expected = SCALE_DOWN_DISABLED not in annotations and since_pause < LONGEST_HANDOVER
    return is_expected and _SOFT_TAINT_KEY not in taint_keys


def is_set_by_others(annotations: Mapping[str, str]) -> bool:
    """Whether someone else has set or changed the node's :data:`SCALE_DOWN_DISABLED`."""
    value = annotations.get(SCALE_DOWN_DISABLED)
    return value is not None and (value != "true" or OWNER_ANNOTATION not in annotations)


def is_scale_down_denied(hold: EvictionHold) -> bool:
    """Whether a policy has denied the autoscaler's call, in a drain that is running or paused."""
    return hold.is_waiting and (hold.status.autoscaler or hold.status.deferred)


def record_pause(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> EvictionHold:
    """Record the node's pause as a call. Return ``hold`` itself if no write is needed."""
    if inputs.pod is None or not is_scale_down_denied(reset_clocks(hold, now)):
        return end_pause(hold, inputs, now)
    return record_attempt(hold, Attempt(Step.HOLD, inputs, _CALLER, Source.PAUSE), now)


def end_pause(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> EvictionHold:
    """The caller's silence counts from here, and only a new denied call starts another pause."""
    if not hold.status.deferred:
        return hold
    now = now.replace(microsecond=0)
    ended, decision = last_call_time(hold.status, now), decide_hold(hold, inputs, now)
    hold = reset_clocks(hold, now)
    if hold.is_waiting and hold.status.clocks.policies:
        reason = f"{_RESUMED}: {decision.message}" if inputs.pod else _RESUMED
        hold = hold.with_status(
            reason=truncate_keeping_limit(reason, MAX_TEXT), limit_time=decision.shown_limit
        )
    return hold.with_status(
        deferred=False,
        autoscaler=False,
        cordoned=False,
        last_call_time=ended,
        callers=hold.status.callers | {_END_OF_PAUSE: ended},
    )


def scale_down_remedy(
    hold: EvictionHold, decision: WaitDecision, *, can_pause: bool, is_managed: bool = False
) -> str:
    """Return what helps if the autoscaler keeps spending attempts on a held pod, or "".

    ``is_managed`` says that a platform is known to run the autoscaler, and to set its flags.
    """
    is_recent = hold.status.phase in (Phase.WAITING, Phase.ABANDONED)
    if not (is_recent and hold.status.autoscaler and decision.holds):
        return ""
    if decision.goes_last:  # the pod that it waits for has the remedy
        return ""
    if decision.awaits_workload and not hold.status.workload.problem:
        return ""  # the leader has yet to answer, and most pods then go at once
    if decision.is_lasting:
        return "" if can_pause else f"set Usher's chart value {CHART_VALUE}=true"
    remedy = (
        f"lower the policy's atMost, or use nodes that are not scaled down {RESTARTS}; "
        "Usher disables no scale-down for a label, an annotation, until.httpGet or keepAvailable"
    )
    if is_managed:
        return remedy
    return (
        f"{remedy}. If you run the autoscaler yourself, you can instead raise its "
        "--max-drain-parallelism, so that other nodes need not wait, and its "
        "--max-pod-eviction-time, so that one attempt can find the pod free"
    )
