"""Predict whether Usher would deny the replacement of a pod that is to be evicted.

The gate may not read workloads, so it assumes that the controller creates the same pod again.
"""

from msgspec import structs

from cluster.caches.policy_cache import PolicyCache
from rules.admission.prediction import (
    NewPod,
    PodDenial,
    has_denying_guard,
    predict_denial,
    without_policy_responders,
)
from rules.evaluate import EnforcementPolicy
from rules.model.api import ObjectMeta, Pod
from rules.model.facts import PodToEvict
from rules.model.policies import AnyPolicy
from rules.rule_parts.mutation import ApiMode
from webhook.gate import messages
from webhook.gate.gathered import EvictionCall
from webhook.gate.pod_webhook import PodWebhookReader


class ReplacementPredictor:
    def __init__(
        self,
        policy: EnforcementPolicy,
        mode: ApiMode,
        policies: PolicyCache,
        webhook: PodWebhookReader,
    ) -> None:
        self._policy = policy
        self._mode = mode
        self._policies = policies
        self._webhook = webhook

    def may_deny_valid_list(self, call: EvictionCall) -> bool:
        """Whether the call can be held for a pod whose own list is valid or empty."""
        return not call.skips_replacement_check and has_denying_guard(self._policy, call.namespace)

    def predict(self, call: EvictionCall, target: PodToEvict) -> PodDenial | None:
        """Return why the rules deny the replacement. This makes no API request."""
        if target.controller is None or call.skips_replacement_check:
            return None
        # A policy's responders are valid, so only a guard can object to them.
        adds_responders = self._policy.installation.pod_policies and self.may_deny_valid_list(call)
        policies = self._policies_with_responders(call.namespace) if adds_responders else []
        if not policies and target.declared == Pod():
            return None
        new = NewPod(
            without_policy_responders(_copy_of(target, call.namespace)),
            policies,
            self._policies.known_labels(call.namespace) or {},
            is_native=self._mode is ApiMode.NATIVE,
        )
        return predict_denial(new, self._policy, call.now)

    async def denial_message(self, call: EvictionCall, target: PodToEvict) -> str:
        """Return "" unless the pod webhook would see the replacement, and deny it."""
        if (denial := self.predict(call, target)) is None:
            return ""
        namespace_labels = self._policies.known_labels(call.namespace)
        if not await self._webhook.is_called_for(target.labels, namespace_labels):
            return ""
        return messages.replacement_denied_message(denial, call.namespace, target)

    def _policies_with_responders(self, namespace: str) -> list[AnyPolicy]:
        lists = filter(None, map(self._policies.known_policies, (namespace, "")))
        return [policy for each in lists for policy in each.valid if policy.spec.responders]


def _copy_of(target: PodToEvict, namespace: str) -> Pod:
    metadata = ObjectMeta(
        namespace=namespace,
        labels=dict(target.labels),
        annotations={**target.annotations, **target.declared.metadata.annotations},
        owner_references=(target.controller,) if target.controller else (),
    )
    group: dict[str, str] | None = {} if target.pod.is_grouped else None
    return Pod(metadata, structs.replace(target.declared.spec, scheduling_group=group))
