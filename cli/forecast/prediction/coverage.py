"""The namespaces in which the API server denies evictions while it cannot call the gate.

The chart's admission policies in templates/gate-coverage.yaml decide that.
"""

from typing import Final

from cli.forecast.preflight.check import PreflightContext
from rules.model.policies import AnyPolicy, ClusterResponderPolicy, selector_matches

_FAIL_CLOSED_LABEL: Final = "usher.dev/fail-closed"
_SURGE_POLICY_SUFFIX: Final = "-controller-surge"


def is_covered_by_policy(namespace: str, context: PreflightContext) -> bool:
    if context.labels_of(namespace).get(_FAIL_CLOSED_LABEL) == "false":
        return False
    return any(_covers(policy, namespace, context) for policy in context.policies or ())


def _covers(policy: AnyPolicy, namespace: str, context: PreflightContext) -> bool:
    has_wait = policy.spec.wait is not None and bool(context.settings.wait_limit)
    if not (has_wait or policy.spec.responders):
        return False
    if not isinstance(policy, ClusterResponderPolicy):
        return policy.metadata.namespace == namespace
    if policy.metadata.name.endswith(_SURGE_POLICY_SUFFIX):
        return False
    return selector_matches(policy.spec.namespace_selector, context.labels_of(namespace))
