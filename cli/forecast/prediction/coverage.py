"""The evictions that the API server denies because the gate has not admitted them."""

from collections.abc import Iterator

from cli.forecast.preflight.check import PreflightContext
from cli.forecast.state import ClusterState
from cluster.installation.registration.outage_policies import Parameter, denying
from cluster.installation.registration.probe import Probe
from cluster.installation.registration.webhooks import GATE_WEBHOOKS
from drain.objects.pod import Pod
from rules.model.hold_record import Phase
from rules.model.policies import AnyPolicy, ClusterResponderPolicy
from rules.policy.coverage import (
    FAIL_CLOSED_LABEL,
    covers,
    is_coverage_policy,
    is_lifted,
    is_managed_by_gke,
)


def is_covered(namespace: str, state: ClusterState) -> bool:
    """Whether all of a namespace's evictions fail unless the gate admits them."""
    is_labeled = is_lifted(state.context.labels_of(namespace))
    return not is_labeled and is_covered_without_label(namespace, state)


def is_covered_without_label(namespace: str, state: ClusterState) -> bool:
    parameters = _denying_parameters(namespace, state)
    reads_coverage = all(each.reads_coverage_policy for each in state.outage_policies or ())
    return any(
        _parameter_of(each) in parameters
        for each in _covering_policies(namespace, state.context)
        if reads_coverage or not is_coverage_policy(each)
    )


def is_denied_unadmitted(pod: Pod, state: ClusterState) -> bool:
    """Whether the gate is down or skips the pod, and an admission policy denies its eviction."""
    namespace = pod.metadata.namespace
    is_down = state.gate.has_failed and not state.may_gate_be_off
    is_skipped = bool(state.outage_policies) and not state.is_admitted_in(namespace)
    if not (is_down or is_skipped) or is_lifted(state.context.labels_of(namespace)):
        return False
    if state.gate.probe is Probe.UNKNOWN_CRD:
        return state.is_called_for(GATE_WEBHOOKS, namespace)
    is_held = _is_held(pod, state.context)
    if is_held and Parameter.HOLD in _denying_parameters(namespace, state):
        return True
    return is_covered_without_label(namespace, state)


def _denying_parameters(namespace: str, state: ClusterState) -> set[Parameter]:
    """Return those of the admission policies that select the namespace, unless it opts out."""
    if state.outage_policies is None:  # assume the chart's defaults
        is_gated = state.is_called_for(GATE_WEBHOOKS, namespace)
        return set(Parameter) if is_gated and not is_managed_by_gke(namespace) else set()
    labels = dict(state.context.labels_of(namespace))
    if is_lifted(labels):
        del labels[FAIL_CLOSED_LABEL]
    policies = denying(state.outage_policies)
    return {each.parameter for each in policies if each.selects(namespace, labels)}


def _covering_policies(namespace: str, context: PreflightContext) -> Iterator[AnyPolicy]:
    labels = context.labels_of(namespace)
    has_waits = bool(context.settings.installation.wait_limit)
    policies = (*(context.policies or ()), *context.coverage_policies)
    return (each for each in policies if covers(each, namespace, labels, has_waits=has_waits))


def _parameter_of(policy: AnyPolicy) -> Parameter:
    is_shared = isinstance(policy, ClusterResponderPolicy)
    return Parameter.CLUSTER_POLICY if is_shared else Parameter.POLICY


def _is_held(pod: Pod, context: PreflightContext) -> bool:
    hold = context.holds.get(pod.metadata.uid)
    if hold is None or hold.is_overridden:
        return False
    return hold.status.phase in (Phase.WAITING, Phase.RESPONDING)
