"""Recognize an Eviction or a request that has failed at its deadline."""

from datetime import datetime

from controller.eviction.planning import conditions
from rules._lifecycle.states import condition_of
from rules._text.times import ZERO
from rules.api import ConditionType, Eviction, EvictionRequest


def deadline_failure_time(item: Eviction | EvictionRequest) -> datetime | None:
    """Return when ``item`` failed with DeadlineExceeded, or None if it has not."""
    failed = condition_of(item.status.conditions, ConditionType.FAILED)
    if failed is None or failed.reason != conditions.DEADLINE_EXCEEDED:
        return None
    return failed.last_transition_time or ZERO
