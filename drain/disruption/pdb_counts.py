"""Explain a PodDisruptionBudget's refusal. Its bare counts can seem to allow the eviction."""

import re
from typing import Final

from rules.text.texts import pluralize

ALWAYS_ALLOW_REMEDY: Final = "set unhealthyPodEvictionPolicy: AlwaysAllow on it"
NO_HEALTHY_POD: Final = "it refuses to evict an unready pod while no pod is healthy"
_API_SERVER_COUNTS: Final = re.compile(
    r"needs ([0-9]{1,9}) healthy pods and has ([0-9]{1,9}) currently"
)


def describe_counts(desired: int, healthy: int) -> str:
    """Say why a PDB with these counts allows no disruption."""
    if healthy > desired:
        return "other evictions have used up its disruptions, or its status is out of date"
    if desired == 0:
        return f"{NO_HEALTHY_POD}; {ALWAYS_ALLOW_REMEDY}"
    has = "none to spare" if healthy == desired else healthy
    return f"it needs {pluralize(desired, 'healthy pod')} and has {has}"


def clarify_counts(message: str) -> str:
    """Replace the counts in the API server's refusal where they do not explain it."""

    def clarify(match: re.Match[str]) -> str:
        desired, healthy = int(match[1]), int(match[2])
        is_clear = desired >= max(healthy, 1)
        return match[0] if is_clear else f"blocks it: {describe_counts(desired, healthy)}"

    return _API_SERVER_COUNTS.sub(clarify, message)
