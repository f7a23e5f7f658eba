"""The namespaces in which the API server denies evictions while it cannot call the gate."""

from cli.forecast.preflight.check import PreflightContext
from rules.policy.coverage import covers, is_lifted


def is_covered_by_policy(namespace: str, context: PreflightContext) -> bool:
    labels, has_waits = context.labels_of(namespace), bool(context.settings.wait_limit)
    return not is_lifted(labels) and any(
        covers(policy, namespace, labels, has_waits=has_waits) for policy in context.policies or ()
    )
