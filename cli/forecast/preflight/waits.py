"""How long the ``wait`` of a pod's policies can hold it."""

from collections.abc import Sequence
from datetime import timedelta
from typing import NamedTuple

from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.predicted_protection import keeps_available, predict_protection
from drain.hold.clock import reset_clocks
from drain.hold.limits import WaitDecision, longest_wait
from drain.hold.node import NodeState
from drain.hold.phases import HoldInputs, decide_hold
from drain.hold.pod_view import observe_pod, waiting_pod
from drain.objects.pod import Pod
from rules.model.hold_record import ConditionKind, EvictionHold, Protection
from rules.model.policies import (
    SURGE_RESPONDER,
    WAIT_RESPONDER,
    AnyPolicy,
    WaitSpec,
    policy_selects_pod,
)
from rules.policy.conditions.table import conditions_of


class PodWait(NamedTuple):
    policies: tuple[AnyPolicy, ...] = ()
    """The policies that hold the pod now, or may when the drain starts."""
    limit: timedelta = timedelta()
    holds_now: bool = False
    after: str = ""
    """If the pod goes last, the ``namespace/name`` of the pod whose limit it shares."""
    is_tied: bool = False
    """Whether it goes last only because it can return only to its node."""


def selecting_policies(pod: Pod, context: PreflightContext) -> list[AnyPolicy]:
    namespace, labels = pod.metadata.namespace, pod.metadata.labels
    return [
        policy
        for policy in context.policies or ()
        if policy.metadata.namespace in ("", namespace)
        and policy_selects_pod(policy, labels, context.labels_of(namespace))
    ]


def gets_surge(pod: Pod, context: PreflightContext) -> bool:
    """Whether the pod lists the surge responder, or ``keepAvailable`` adds it."""
    if SURGE_RESPONDER in pod.responders:
        return True
    is_kept = any(map(keeps_available, selecting_policies(pod, context)))
    return is_kept and predict_protection(pod, context) is Protection.SURGE


def predict_wait(pod: Pod, context: PreflightContext) -> PodWait:
    """Predict the wait of a drain that starts now or later.

    A condition that can change counts in full, and the others count as they are. A hold that is
    under way counts to its limit.
    """
    cap, now = context.settings.installation.wait_limit, context.now.replace(microsecond=0)
    if not pod.has_started:
        return PodWait()
    selecting = [each for each in selecting_policies(pod, context) if each.spec.wait]
    if not selecting and (context.policies is None or context.has_hidden_policies):
        return PodWait(limit=cap) if WAIT_RESPONDER in pod.responders else PodWait()
    decision = decide_pod_hold(pod, selecting, context)
    if not selecting or (decision.reason and not decision.holds):
        return PodWait()
    is_protected = predict_protection(pod, context) in (Protection.TURNS, Protection.SURGE)
    changing = [each for each in selecting if _can_change(each, is_protected=is_protected)]
    limit = (decision.until or now) - now
    if decision.is_provisional or not decision.holds:
        limit = max(limit, longest_wait(changing, cap))
    policies = (p for p in selecting if p in changing or decide_pod_hold(pod, [p], context).holds)
    return PodWait(tuple(policies), limit, decision.holds) if limit else PodWait()


def _can_change(policy: AnyPolicy, *, is_protected: bool) -> bool:
    return any(
        condition.can_change
        and (is_protected or ConditionKind.AVAILABILITY not in condition.checks)
        for condition, _ in conditions_of(policy.spec.wait or WaitSpec())
    )


def decide_pod_hold(
    pod: Pod, policies: Sequence[AnyPolicy], context: PreflightContext
) -> WaitDecision:
    """Decide as the gate would now, for a pod that has started."""
    settings = context.settings
    if waiting := waiting_pod(observe_pod(pod), policies):
        # Only a leader gives turns. The forecast predicts them from the workload's pods instead.
        waiting = waiting._replace(workload="")
    node = context.node_states.get(pod.spec.node_name, NodeState())
    installation = settings.installation
    inputs = HoldInputs(waiting, node, installation.wait_limit, installation.probes)
    return decide_hold(hold_of(pod, context), inputs, context.now)


def hold_of(pod: Pod, context: PreflightContext) -> EvictionHold:
    """Return the pod's record as the gate would read it now, or an empty one."""
    return reset_clocks(context.holds.get(pod.metadata.uid, EvictionHold()), context.now)
