"""Compare the admission policies on evictions with the gate. No I/O."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from cluster.installation.registration.faults import APPLY, Cause, Fault
from cluster.installation.registration.outage_policies import OutagePolicy, denying
from cluster.installation.registration.probe import GateAnswer, Probe
from cluster.installation.registration.webhooks import (
    ADMITTING_WEBHOOKS,
    GATE_WEBHOOKS,
    Webhook,
    matches_evictions,
)
from rules.model.policies import LabelSelector, selector_matches
from rules.text.texts import and_more

type NamespaceLabels = Mapping[str, Mapping[str, str]]

_MAX_NAMES: Final = 10
_AKS_LABELS: Final = {"control-plane": "true", "kubernetes.azure.com/managedby": "aks"}
_UNPROTECTED: Final = "so this admission policy protects no pod while Usher is down"
_LEFT_OVER: Final = Fault(
    Cause.POLICY_LEFT_OVER,
    "is a leftover admission policy. It can deny evictions, although the gate does not hold pods "
    "or the chart has turned this policy off",
    # An apply does not remove an action that someone else has added.
    f"delete the ValidatingAdmissionPolicyBinding of the same name, and then {APPLY}",
)
_ALIGN: Final = (
    # An apply does not remove a match condition that someone else has added.
    "remove any patch of the gate's MutatingWebhookConfigurations from your manifests, delete "
    f"those two configurations, and then {APPLY}. To exclude evictions from both the gate and the "
    "policy, set the chart value registration.gate.namespaceSelector or "
    "registration.gate.matchConditions instead (docs/outages.md#if-usher-is-healthy)"
)


class Gate(NamedTuple):
    webhooks: Sequence[Webhook]
    """The registered webhooks. All but the gate's are ignored."""
    answer: GateAnswer = GateAnswer()
    may_be_changing: bool = False
    """Whether an upgrade may have changed the policies before the gate."""

    @property
    def holds(self) -> bool | None:
        """None if the gate is registered, and has not answered."""
        if not any(each.name in GATE_WEBHOOKS and each.rules for each in self.webhooks):
            return False
        return self.answer.mode == "hold" if self.answer.probe is Probe.ANSWERED else None

    @property
    def admitting(self) -> list[Webhook]:
        """The mutating webhooks that get evictions. A call to either one is enough."""
        return [
            each
            for each in self.webhooks
            if each.name in ADMITTING_WEBHOOKS
            if matches_evictions(each.rules) and selector_matches(each.object_selector, {})
        ]

    def admits_in(self, labels: Mapping[str, str]) -> bool:
        """Whether it gets the evictions of a namespace, unless a match condition skips them."""
        return any(selector_matches(each.namespace_selector, labels) for each in self.admitting)


def find_policy_faults(
    policies: Sequence[OutagePolicy], gate: Gate, namespaces: NamespaceLabels
) -> dict[str, Fault]:
    """Return the first fault of each policy, by subject. Only ``namespaces`` are compared."""
    holds = gate.holds
    if holds is None and any(each.is_meant_to_deny for each in policies):
        holds = True
    faults = {each.subject: _fault(each, gate, namespaces, holds=holds) for each in policies}
    return {subject: fault for subject, fault in faults.items() if fault}


def has_excess(faults: Mapping[str, Fault]) -> bool:
    return any(each.cause is Cause.POLICY_TOO_WIDE for each in faults.values())


def needs_namespaces(policies: Iterable[OutagePolicy], gate: Gate) -> bool:
    """Whether a policy may be wider than the gate, depending on the namespaces' labels."""
    return not all(
        any(_is_within(policy, webhook) for webhook in gate.admitting)
        for policy in denying(policies)
    )


def is_managed_by_aks(labels: Mapping[str, str]) -> bool:
    """AKS takes such a namespace out of all webhooks. That matters only if a policy covers it."""
    return not _AKS_LABELS.items().isdisjoint(labels.items())


def _is_within(policy: OutagePolicy, webhook: Webhook) -> bool:
    own = {each for scope in policy.scopes for each in _requirements(scope.namespace_selector)}
    has_selector = own.issuperset(_requirements(webhook.namespace_selector))
    return has_selector and not _further_conditions(webhook, policy)


def _requirements(selector: LabelSelector | None) -> Iterator[tuple[str, str, frozenset[str]]]:
    selector = selector or LabelSelector()
    for key, value in selector.match_labels.items():
        yield key, "In", frozenset({value})
    for each in selector.match_expressions:
        yield each.key, each.operator, frozenset(each.values)


def _fault(
    policy: OutagePolicy, gate: Gate, namespaces: NamespaceLabels, *, holds: bool | None
) -> Fault | None:
    should_deny = policy.is_meant_to_deny
    if should_deny is None or (holds is False and not gate.may_be_changing):
        should_deny = holds
    if should_deny is False:
        return _LEFT_OVER if policy.denies or policy.fails_closed else None
    if should_deny and (gap := _describe_gap(policy)):
        # An apply does not remove a selector that someone else has added.
        is_narrowed = policy.is_bound and not policy.is_in_effect
        remedy = f"delete the policy and its binding, and then {APPLY}" if is_narrowed else APPLY
        return Fault(Cause.POLICY_MISSING, gap, remedy)
    if holds is False or not policy.denies:
        return None
    if excess := _describe_excess(policy, gate, namespaces):
        message = (
            f"is an admission policy that matches {excess}. Where it protects pods, those "
            "evictions fail although Usher is healthy"
        )
        return Fault(Cause.POLICY_TOO_WIDE, message, _ALIGN)
    return None


def _describe_gap(policy: OutagePolicy) -> str:
    if policy.policy is None:
        return f"does not exist, {_UNPROTECTED}"
    if not policy.is_bound:
        return f"has no ValidatingAdmissionPolicyBinding, {_UNPROTECTED}"
    if not policy.is_in_effect:
        return f"matches no eviction, {_UNPROTECTED}"
    if not policy.denies:
        return f"has a binding without the action Deny, {_UNPROTECTED}"
    if policy.is_meant_to_deny and not policy.fails_closed:
        return f"lacks failurePolicy Fail, {_UNPROTECTED} and an API server starts"
    return ""


def _describe_excess(policy: OutagePolicy, gate: Gate, namespaces: NamespaceLabels) -> str:
    """Describe the evictions that the policy matches, although no webhook can admit them."""
    admitting = gate.admitting
    unfiltered = [each for each in admitting if not _further_conditions(each, policy)]
    skipped: list[str] = []
    filtered: list[str] = []
    for name, labels in sorted(namespaces.items()):
        is_unmatched = not any(selector_matches(w.namespace_selector, labels) for w in unfiltered)
        if is_unmatched and policy.selects(name, labels):
            (filtered if gate.admits_in(labels) else skipped).append(name)
    if skipped:
        return f"evictions which the gate's mutating webhooks do not get, in {_name(skipped)}"
    if filtered:
        conditions = {name for each in admitting for name in _further_conditions(each, policy)}
        return (
            "evictions which the gate's mutating webhooks may skip by the match condition "
            f"{' or '.join(sorted(conditions))}, in {_name(filtered)}"
        )
    return ""


def _further_conditions(webhook: Webhook, policy: OutagePolicy) -> list[str]:
    own = policy.expressions
    return [each.name for each in webhook.match_conditions if each.normalized not in own]


def _name(namespaces: Sequence[str]) -> str:
    names = and_more(namespaces[:_MAX_NAMES], len(namespaces) - _MAX_NAMES)
    return f"the namespaces {names}" if namespaces[1:] else f"the namespace {names}"
