"""The admission policies that deny the evictions which the gate has not admitted. No I/O.

The chart has them in templates/gate-outage-policies.yaml.
"""

from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Final, NamedTuple

from cluster.installation.registration.webhooks import (
    NamedExpression,
    WebhookRule,
    matches_evictions,
)
from rules.model.api import ApiType, ObjectMeta
from rules.model.policies import LabelSelector, selector_matches
from rules.policy.coverage import is_managed_by_gke

_DENIES_ANNOTATION: Final = "usher.dev/denies"
_SKIPS_GKE: Final = "not-managed-by-gke"
_SKIPS_COVERAGE_POLICY: Final = "not-left-by-the-controller"


class Parameter(StrEnum):
    """What makes a policy deny. The value ends the names of the policy and of its binding."""

    HOLD = "-gate"
    POLICY = "-gate-policies"
    CLUSTER_POLICY = "-gate-cluster-policies"


class MatchResources(ApiType):
    namespace_selector: LabelSelector = LabelSelector()
    object_selector: LabelSelector = LabelSelector()
    resource_rules: tuple[WebhookRule, ...] = ()
    exclude_resource_rules: tuple[WebhookRule, ...] = ()

    @property
    def matches_evictions(self) -> bool:
        """Drain tools put no labels on an Eviction. A binding without rules matches everything."""
        is_included = not self.resource_rules or matches_evictions(self.resource_rules)
        is_excluded = matches_evictions(self.exclude_resource_rules)
        return is_included and not is_excluded and selector_matches(self.object_selector, {})


class _PolicySpec(ApiType):
    failure_policy: str = ""
    match_constraints: MatchResources = MatchResources()
    match_conditions: tuple[NamedExpression, ...] = ()
    variables: tuple[NamedExpression, ...] = ()


class AdmissionPolicy(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _PolicySpec = _PolicySpec()


class _BindingSpec(ApiType):
    policy_name: str = ""
    validation_actions: tuple[str, ...] = ()
    match_resources: MatchResources = MatchResources()


class PolicyBinding(ApiType):
    spec: _BindingSpec = _BindingSpec()


class OutagePolicy(NamedTuple):
    """A ValidatingAdmissionPolicy and its binding. None stands for one that does not exist."""

    name: str
    parameter: Parameter
    policy: AdmissionPolicy | None = None
    binding: PolicyBinding | None = None

    @property
    def subject(self) -> str:
        return f"ValidatingAdmissionPolicy/{self.name}"

    @property
    def is_meant_to_deny(self) -> bool | None:
        """What the chart intended. None if the policy is missing, or older than 0.17."""
        intent = self.policy.metadata.annotations.get(_DENIES_ANNOTATION) if self.policy else None
        return None if intent is None else intent == "true"

    @property
    def is_bound(self) -> bool:
        return bool(self.policy and self.binding and self.binding.spec.policy_name == self.name)

    @property
    def is_in_effect(self) -> bool:
        return self.is_bound and all(each.matches_evictions for each in self.scopes)

    @property
    def denies(self) -> bool:
        actions = self.binding.spec.validation_actions if self.binding else ()
        return self.is_in_effect and "Deny" in actions

    @property
    def fails_closed(self) -> bool:
        """Whether it denies while the API server does not know its CRD, whatever the action."""
        return self.is_in_effect and self._spec.failure_policy == "Fail"

    @property
    def scopes(self) -> tuple[MatchResources, MatchResources]:
        """A call must match both."""
        return self._spec.match_constraints, (self.binding or PolicyBinding()).spec.match_resources

    @property
    def expressions(self) -> set[str]:
        """The chart copies the gate's match conditions into these."""
        spec = self._spec
        return {each.normalized for each in (*spec.match_conditions, *spec.variables)}

    @property
    def reads_coverage_policy(self) -> bool:
        """Whether the leader's list of namespaces counts, which needs ``controller.enabled``."""
        return not self._has_condition(_SKIPS_COVERAGE_POLICY)

    def selects(self, namespace: str, labels: Mapping[str, str]) -> bool:
        if self._has_condition(_SKIPS_GKE) and is_managed_by_gke(namespace):
            return False
        return all(selector_matches(each.namespace_selector, labels) for each in self.scopes)

    @property
    def _spec(self) -> _PolicySpec:
        return (self.policy or AdmissionPolicy()).spec

    def _has_condition(self, name: str) -> bool:
        return any(each.name == name for each in self._spec.match_conditions)


def denying(policies: Iterable[OutagePolicy]) -> list[OutagePolicy]:
    return [each for each in policies if each.denies]
