"""Predicts the webhook's decision on a new pod, with the webhook's own mutation and rules.

The chart publishes the settings that decide it. The gate reports a digest of those that it runs
with, in its answer to the probe of ``usher check``.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from hashlib import sha256
from typing import Final, NamedTuple

from msgspec import json, structs, to_builtins

from rules import catalog
from rules.admission.responders import responders_of
from rules.evaluate import EnforcementPolicy, Violation, evaluate
from rules.field import Path
from rules.model.api import RESPONDERS_ANNOTATION, Pod
from rules.model.decode import decode_model
from rules.model.facts import CLUSTER_POLICIES, Facts, NamespaceLabels, PoliciesLookup
from rules.model.policies import AnyPolicy
from rules.model.request import Operation, Request
from rules.mutations import register_responders
from rules.pod.responder_lists import OWN_RESPONDERS, own_responder_count, responder_lists
from rules.rule import Enforcement
from rules.rule_parts.installation import Installation
from rules.rule_parts.mutation import ApiMode, MutationContext
from rules.rule_parts.patch import compact_json, set_field
from rules.text.hazards import RESTARTS

_GUARDS: Final = tuple(rule for rule in catalog.POD if rule.guard)
_ALL_DENY: Final = {guard.name: Enforcement.DENY for guard in _GUARDS}
STRICTEST: Final = EnforcementPolicy(
    _ALL_DENY, response_budget=0, installation=Installation(pod_policies=True)
)
"""Every installation admits a pod that these settings admit."""


def has_denying_guard(policy: EnforcementPolicy, namespace: str) -> bool:
    """Whether a pod with a valid list of responders can be denied in the namespace."""
    modes = (policy.enforcement_for(each, namespace=namespace) for each in _GUARDS)
    return Enforcement.DENY in modes


def pod_settings_digest(policy: EnforcementPolicy) -> str:
    """Return a digest of the pod guards' settings, which do not fit the gate's answer."""
    modes = [
        (policy.enforcement_for(each), policy.namespace_enforcement.get(each.name, {}))
        for each in _GUARDS
    ]
    settings = [modes, policy.audit_only, policy.response_budget, policy.allowed_responders]
    if grants := policy.responder_grants.by_name:  # without any, the digest equals that of 0.16
        settings.append(grants)
    return sha256(json.encode(settings, order="sorted")).hexdigest()[:12]


class NewPod(NamedTuple):
    """A pod that a controller is about to create, and what the webhook would look up for it."""

    pod: Pod
    policies: Sequence[AnyPolicy] = ()
    """The valid policies of its namespace and then of the cluster, each sorted by name."""
    namespace_labels: Mapping[str, str] = {}
    is_native: bool = False

    @property
    def facts(self) -> Facts:
        namespace = self.pod.metadata.namespace
        return Facts(
            {
                PoliciesLookup(namespace): (),
                CLUSTER_POLICIES: tuple(self.policies),  # the mutation joins both lists
                NamespaceLabels(namespace): self.namespace_labels,
            }
        )


class PodDenial(NamedTuple):
    violation: Violation
    """The first one."""
    additions: str = ""
    """The responders that policies add, if the pod would be admitted without them."""

    @property
    def cause(self) -> str:
        text = f"(rule {self.violation.rule}: {self.violation.error})"
        return f"{text}. Policies add {self.additions}" if self.additions else text

    def remedy(self, namespace: str, *, is_job: bool) -> str:
        """No remedy may remove the pod before its replacement would be admitted."""
        if self.additions:
            remedy = "change those policies before you drain or restart it"
        elif is_job:
            remedy = "let the Job finish, because its pod template cannot be changed"
        else:
            remedy = (
                f"correct its pod template {RESTARTS}, and finish that rollout before you drain"
            )
        if self.violation.rule in catalog.GUARDS:
            value = f"enforceIn.{namespace}.{self.violation.rule}"
            return f"{remedy}. Or set the chart value {value}=warn"
        return remedy


def predict_denial(new: NewPod, policy: EnforcementPolicy, now: datetime) -> PodDenial | None:
    """Return why the webhook would deny the pod's creation, or None if it would admit it."""

    def denied(pod: Pod) -> tuple[Violation, ...]:
        request = Request(Operation.CREATE, now, pod, namespace=pod.metadata.namespace)
        return evaluate(request, policy, new.facts).denied

    adds_responders = policy.installation.pod_policies
    pod, additions = with_policy_responders(new) if adds_responders else (new.pod, "")
    violations = denied(pod)
    if not violations:
        return None
    return PodDenial(violations[0], "" if denied(new.pod) else additions)


def with_policy_responders(new: NewPod) -> tuple[Pod, str]:
    """Return the pod after ``register-responders``, and that mutation's note."""
    if not new.policies:
        return new.pod, ""
    namespace, document = new.pod.metadata.namespace, to_builtins(new.pod)
    mode = ApiMode.NATIVE if new.is_native else ApiMode.CRD
    context = MutationContext(namespace, mode, new.facts)
    change = register_responders.MUTATION.amend(new.pod, document, old=None, setting=context)
    if change is None:
        return new.pod, ""
    document, _ = set_field(document, change.way, change.value)
    own_count = new.pod.metadata.annotations.get(OWN_RESPONDERS, str(len(responders_of(new.pod))))
    document, _ = set_field(document, ("metadata", "annotations", OWN_RESPONDERS), own_count)
    return decode_model(Pod, document), change.note.partition(": ")[2]


def without_policy_responders(pod: Pod) -> Pod:
    """Return a running pod as its controller has asked for it. Policies may have changed since."""
    count = own_responder_count(pod)
    native, annotated = responder_lists(pod, Path())
    if count is None or annotated.problem is not None:
        return pod
    own = compact_json(to_builtins(annotated.responders[:count]))
    annotations = pod.metadata.annotations | {RESPONDERS_ANNOTATION: own}
    return Pod(
        structs.replace(pod.metadata, annotations=annotations),
        structs.replace(pod.spec, eviction_responders=native.responders[:count]),
    )
