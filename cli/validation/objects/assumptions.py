"""Say which findings rest on one of the chart's defaults, and not on the cluster's own setting."""

from typing import Final

from rules.guards import response_budget
from rules.rule_parts.installation import Installation

_OPTIONS: Final = {
    "NamespaceExcluded": "gate_exclude_namespace",
    "PodWebhookOff": "pod_policies",
    "ProbesOff": "wait_probes",
    "WaitAboveLimit": "wait_limit",
    response_budget.RULE.name: "response_budget",
}
"""The option that decides each warning, by its reason, and each guard."""
_HINT: Final = " (assuming the chart's default; pass your cluster's settings with --config)"


def name_assumption(message: str, cause: str, installation: Installation) -> str:
    """Complete the message of a finding. ``cause`` is a warning's reason, or a rule's name."""
    return message + _HINT if _OPTIONS.get(cause) in installation.assumed else message
