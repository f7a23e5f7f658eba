"""Recognize an Eviction or a request that has failed at its deadline."""

from datetime import datetime

from controller.eviction.planning import conditions
from rules.model.api import ConditionType, Eviction, EvictionRequest
from rules.model.lifecycle.states import condition_of
from rules.text.times import ZERO


def deadline_failure_time(item: Eviction | EvictionRequest) -> datetime | None:
    """Return when ``item`` failed with DeadlineExceeded, or None if it has not."""
    failed = condition_of(item.status.conditions, ConditionType.FAILED)
    if failed is None or failed.reason != conditions.DEADLINE_EXCEEDED:
        return None
    return failed.last_transition_time or ZERO
