"""The namespaces in which the API server denies evictions while it cannot call the gate.

The chart's admission policies in templates/gate-outage-policies.yaml decide that from the stored
policies. They cannot see a pod's responders, so the leader lists the namespaces of such pods in a
ClusterResponderPolicy of its own: the coverage policy.
"""

from collections.abc import Iterable, Mapping
from typing import Final

from rules.model.policies import (
    AnyPolicy,
    ClusterResponderPolicy,
    ClusterResponderPolicySpec,
    LabelRequirement,
    LabelSelector,
    Operator,
    selector_matches,
)

FAIL_CLOSED_LABEL: Final = "usher.dev/fail-closed"

_COVERAGE_POLICY_SUFFIX: Final = "-coverage"
_SURGE_POLICY_SUFFIX: Final = "-controller-surge"
_NAME_LABEL: Final = "kubernetes.io/metadata.name"
_NO_POD: Final = LabelSelector(
    match_expressions=(
        LabelRequirement("usher.dev/no-pod", Operator.EXISTS.value),
        LabelRequirement("usher.dev/no-pod", Operator.DOES_NOT_EXIST.value),
    )
)


def coverage_policy_name(lease_name: str) -> str:
    return lease_name + _COVERAGE_POLICY_SUFFIX


def coverage_spec(namespaces: Iterable[str]) -> ClusterResponderPolicySpec:
    """Return the coverage policy's spec. It is valid only with at least one namespace."""
    names = LabelRequirement(_NAME_LABEL, Operator.IN.value, tuple(sorted(namespaces)))
    return ClusterResponderPolicySpec(
        pod_selector=_NO_POD, namespace_selector=LabelSelector(match_expressions=(names,))
    )


def is_coverage_policy(policy: AnyPolicy) -> bool:
    """Whether this is the leader's coverage policy, and not a user's.

    Most readers do not know the Lease's name. The pod selector keeps them from ignoring a user's
    policy whose name has the same ending.
    """
    return (
        isinstance(policy, ClusterResponderPolicy)
        and policy.metadata.name.endswith(_COVERAGE_POLICY_SUFFIX)
        and policy.spec.pod_selector == _NO_POD
    )


def listed_namespaces(policy: AnyPolicy) -> frozenset[str]:
    """Return the namespaces of the coverage policy, or none if its spec was edited otherwise."""
    selector = getattr(policy.spec, "namespace_selector", None) or LabelSelector()
    names = frozenset(name for each in selector.match_expressions for name in each.values)
    return names if policy.spec == coverage_spec(names) else frozenset()


def is_managed_by_gke(namespace: str) -> bool:
    """Whether GKE Autopilot takes the namespace out of the gate. No policy covers it."""
    return namespace == "gke-gmp-system" or namespace.startswith("gke-managed-")


def is_lifted(namespace_labels: Mapping[str, str]) -> bool:
    """Whether a namespace has the label that lets its pods go while Usher is down."""
    return namespace_labels.get(FAIL_CLOSED_LABEL) == "false"


def covers(
    policy: AnyPolicy, namespace: str, labels: Mapping[str, str], *, has_waits: bool
) -> bool:
    """Whether a policy covers a gated namespace with these ``labels``, unless it :func:`is_lifted`.

    ``has_waits`` is false if the installation's wait limit is 0.
    """
    has_wait = has_waits and policy.spec.wait is not None
    if not (has_wait or policy.spec.responders or is_coverage_policy(policy)):
        return False
    if not isinstance(policy, ClusterResponderPolicy):
        return policy.metadata.namespace == namespace
    if policy.metadata.name.endswith(_SURGE_POLICY_SUFFIX):
        return False
    return selector_matches(policy.spec.namespace_selector, labels)
