"""The list of preflight checks, in the order in which they run."""

from typing import Final

from cli.forecast.preflight.check import PreflightCheck
from cli.forecast.preflight.reasons import (
    bare_pod,
    daemon_set_pod,
    ended_pod,
    grouped_pod,
    local_data,
    mirror_pod,
    misplaced_responders,
    operator_budget,
    paused,
    recent_eviction,
    replacement_denied,
    several_budgets,
    spent_budget,
    stranding_budget,
    unheard_responders,
    unreadable_responders,
    upstream_backoff,
    upstream_ignores_deadline,
    upstream_skips_wait,
)

REASONS: Final[tuple[PreflightCheck, ...]] = (
    ended_pod.REASON,
    daemon_set_pod.REASON,
    mirror_pod.REASON,
    local_data.REASON,
    bare_pod.REASON,
    grouped_pod.REASON,
    replacement_denied.REASON,
    unreadable_responders.REASON,
    misplaced_responders.REASON,
    several_budgets.REASON,
    spent_budget.REASON,
    operator_budget.REASON,
    recent_eviction.REASON,
    stranding_budget.REASON,
    unheard_responders.REASON,
    upstream_skips_wait.REASON,
    upstream_backoff.REASON,
    upstream_ignores_deadline.REASON,
    paused.REASON,
)
"""Checks that skip all later ones (``skips_later_checks``) come first."""
