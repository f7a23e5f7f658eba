"""The list of preflight checks, in the order in which they run."""

from typing import Final

from cli._finding import Finding
from cli.preflight.reasons import (
    _operator_budget,
    _paused,
    _recent_eviction,
    _replacement_denied,
    _stranding_budget,
    _upstream_backoff,
    _upstream_ignores_deadline,
    _upstream_skips_wait,
    bare_pod,
    daemon_set_pod,
    ended_pod,
    grouped_pod,
    local_data,
    mirror_pod,
    misplaced_responders,
    several_budgets,
    spent_budget,
    unheard_responders,
    unreadable_responders,
)

REASONS: Final[tuple[Finding, ...]] = (
    ended_pod.REASON,
    daemon_set_pod.REASON,
    mirror_pod.REASON,
    local_data.REASON,
    bare_pod.REASON,
    grouped_pod.REASON,
    _replacement_denied.REASON,
    unreadable_responders.REASON,
    misplaced_responders.REASON,
    several_budgets.REASON,
    spent_budget.REASON,
    _operator_budget.REASON,
    _recent_eviction.REASON,
    _stranding_budget.REASON,
    unheard_responders.REASON,
    _upstream_skips_wait.REASON,
    _upstream_backoff.REASON,
    _upstream_ignores_deadline.REASON,
    _paused.REASON,
)
"""Checks that skip all later ones (``ends_look``) come first."""
