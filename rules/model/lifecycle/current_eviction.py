"""Selects the current one among a pod's Evictions, and names new Evictions.

Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0.
"""

import re
from collections.abc import Iterable
from datetime import datetime

from rules.model.api import ConditionType, Eviction
from rules.model.lifecycle.states import condition_of, is_condition_true, is_final
from rules.text.formats import MAX_LONG_NAME_BYTES
from rules.text.times import ZERO

_match_name = re.compile(r"([a-z]+)-([0-9]{1,18})-(.*)", re.ASCII | re.DOTALL).fullmatch
"""``<target type>-<counter>-<target name>``; the counter fits 64 bits."""


def has_ended(eviction: Eviction) -> bool:
    """Whether the Eviction's TargetEvicted or Failed condition is True."""
    return is_final(eviction.status.conditions, ())


def relevant_eviction(evictions: Iterable[Eviction]) -> Eviction | None:
    """Select the current Eviction of a pod, if it has any.

    This is the latest that succeeded, else the oldest unfinished one, else the latest that failed.
    """
    evictions = tuple(evictions)
    succeeded = [e for e in evictions if has_succeeded(e)]
    if succeeded:
        return max(succeeded, key=lambda e: _transition_time(e, ConditionType.TARGET_EVICTED))
    active = [e for e in evictions if not has_ended(e)]
    if active:
        return min(active, key=_creation_order)
    # Timestamps have whole seconds, so failures can tie. The newer Eviction then wins.
    newest_first = sorted(evictions, key=_creation_order, reverse=True)
    return max(newest_first, key=lambda e: _transition_time(e, ConditionType.FAILED), default=None)


def relevance_rank(eviction: Eviction) -> tuple[object, ...]:
    """Sort key that puts first what :func:`relevant_eviction` selects."""
    if has_succeeded(eviction):
        return 0, ZERO - _transition_time(eviction, ConditionType.TARGET_EVICTED)
    if not has_ended(eviction):
        return 1, _creation_order(eviction)
    created, _, (_, _, counter), _ = _creation_order(eviction)
    return 2, ZERO - _transition_time(eviction, ConditionType.FAILED), ZERO - created, -counter


def has_succeeded(eviction: Eviction) -> bool:
    return is_condition_true(eviction.status.conditions, ConditionType.TARGET_EVICTED)


def _transition_time(eviction: Eviction, type_: ConditionType) -> datetime:
    condition = condition_of(eviction.status.conditions, type_)
    return condition.last_transition_time or ZERO if condition else ZERO


def _creation_order(eviction: Eviction) -> tuple[datetime, bool, tuple[str, str, int], str]:
    """Sort key for Evictions: creation time, then ``n`` in the name ``pod-<n>-<pod name>``."""
    name = eviction.metadata.name
    found = _match_name(name)
    parts = (found[1], found[3], int(found[2])) if found else ("", "", 0)
    return eviction.metadata.creation_timestamp or ZERO, found is None, parts, name


def new_eviction_name(pod_name: str, taken: frozenset[str]) -> str:
    """Return ``pod-<n>-<pod name>`` with the next free counter, truncated to a valid length."""
    counters = [int(found[2]) for found in map(_match_name, taken) if found and found[1] == "pod"]
    # Truncated names are compared, so pods with a long common prefix share a counter.
    used = [counter for counter in counters if _eviction_name(pod_name, counter) in taken]
    return _eviction_name(pod_name, max(used, default=0) + 1)


def _eviction_name(pod_name: str, counter: int) -> str:
    name = f"pod-{counter}-{pod_name}"
    if len(name) <= MAX_LONG_NAME_BYTES:
        return name
    return name[:MAX_LONG_NAME_BYTES].rstrip("-.")
