"""How long the ``wait`` of a pod's policies can hold it."""

from datetime import datetime, timedelta
from typing import NamedTuple

from cli.preflight.check import PreflightContext
from cli.preflight.pods import DrainedPod
from rules._wait import WaitingPod, decide_wait, longest_wait
from rules.policies import WAIT_RESPONDER, AnyPolicy, policy_selects_pod


class PodWait(NamedTuple):
    policies: tuple[AnyPolicy, ...] = ()
    """The policies that hold the pod now, or may when the drain starts."""
    limit: timedelta = timedelta()
    holds_now: bool = False


def selecting_policies(pod: DrainedPod, context: PreflightContext) -> list[AnyPolicy]:
    namespace, labels = pod.metadata.namespace, pod.metadata.labels
    return [
        policy
        for policy in context.policies or ()
        if policy.metadata.namespace in ("", namespace)
        and policy_selects_pod(policy, labels, context.labels_of(namespace))
    ]


def predict_wait(pod: DrainedPod, context: PreflightContext) -> PodWait:
    """Predict the wait of a drain that starts now or later.

    Labels, windows and endpoints count in full, because they change while a pod runs. Its age and
    its annotations count as they are.
    """
    cap, now = context.settings.wait_limit, context.now
    if pod.status.phase != "Running":
        return PodWait()
    if context.policies is None:
        return PodWait(limit=cap) if WAIT_RESPONDER in pod.responders else PodWait()
    found = PodWait()
    for policy in selecting_policies(pod, context):
        if (wait := policy.spec.wait) is None:
            continue
        until = decide_wait(_waiting_pod(pod, policy, now), now, cap, now).until
        can_change = wait.while_ or wait.windows or wait.until
        if limit := longest_wait([policy], cap) if can_change else (until or now) - now:
            holds_now = found.holds_now or until is not None
            found = PodWait((*found.policies, policy), max(found.limit, limit), holds_now)
    return found


def _waiting_pod(pod: DrainedPod, policy: AnyPolicy, now: datetime) -> WaitingPod:
    return WaitingPod(
        pod.metadata.creation_timestamp or now,
        pod.metadata.labels,
        (policy,),
        annotations=pod.metadata.annotations,
        start_time=pod.status.start_time,
    )
