"""Decides whether the wait responder still holds a pod, and what it reports.

The only state is the turn's ``startTime`` in the Eviction, so a new leader keeps the same clock.
"""

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from msgspec.structs import replace

from controller.wait.windows import next_open_time
from rules.api import MAX_MESSAGE, ResponderStatus
from rules.field_validation import validate_fields
from rules.policies import AnyPolicy, LabelSelector, WaitSpec, selector_matches
from rules.policy.wait import WAIT_FIELD, validate_wait
from rules.states import HEARTBEAT_DEADLINE
from rules.times import add_duration, format_duration, format_time, parse_duration

_HEARTBEAT_INTERVAL: Final = HEARTBEAT_DEADLINE / 2
_MIN_WRITE_INTERVAL: Final = timedelta(minutes=5)
"""The minimum interval between reports for a held pod, however often its labels change."""


class WaitingPod(NamedTuple):
    created: datetime
    labels: Mapping[str, str]
    policies: Sequence[AnyPolicy]
    is_node_ready: bool = True


class WaitDecision(NamedTuple):
    """Whether to hold a pod, and the reason to show to users."""

    message: str
    until: datetime | None = None
    """When the hold ends at the latest, as things stand; None releases the pod."""


def decide_wait(
    pod: WaitingPod | None, start: datetime, cap: timedelta, now: datetime
) -> WaitDecision:
    """Hold the pod as long as any policy does, so that no policy can weaken another.

    ``pod`` is None if it is not running. ``start`` is the start of the turn, and ``cap`` is the
    administrator's limit on ``atMost``.
    """
    if pod is None:
        return WaitDecision("the pod is not running")
    if not pod.is_node_ready:
        return WaitDecision("the pod's node is not ready")
    return max(
        _policy_decisions(pod, start, cap, now),
        key=lambda decision: decision.until or now,
        default=WaitDecision("no policy holds the pod"),
    )


def hold_pod_until_timeout(
    reason: str, start: datetime, limit: timedelta, now: datetime
) -> WaitDecision:
    """Hold the pod for ``reason``, unless its turn has already lasted for ``limit``."""
    deadline = add_duration(start, limit)
    if now >= deadline:
        return WaitDecision(f"stopped waiting at the limit of {format_duration(limit)} ({reason})")
    return WaitDecision(f"{reason}; waiting until {format_time(deadline)} at most", deadline)


def next_responder_status(
    stored: ResponderStatus, decision: WaitDecision, now: datetime
) -> ResponderStatus | None:
    """Return the wait responder's next status entry, or None if the stored one is recent."""
    message = decision.message[:MAX_MESSAGE]
    if decision.until is None:
        return replace(stored, completion_time=now, message=message)
    interval = _HEARTBEAT_INTERVAL if message == stored.message else _MIN_WRITE_INTERVAL
    if stored.heartbeat_time and now - stored.heartbeat_time < interval:
        return None
    return replace(
        stored, heartbeat_time=now, expected_completion_time=decision.until, message=message
    )


def _policy_decisions(
    pod: WaitingPod, start: datetime, cap: timedelta, now: datetime
) -> Iterator[WaitDecision]:
    for policy in pod.policies:
        if (wait := policy.spec.wait) is None:
            continue
        name = f"{type(policy).__name__} {policy.metadata.name}"
        errors = [each.error for each in validate_fields(WAIT_FIELD, wait, None, updating=False)]
        if errors := errors or list(validate_wait(wait)):
            yield hold_pod_until_timeout(f"{name} is invalid: {errors[0]}", start, cap, now)
        elif condition := _unmet_wait_condition(wait, pod, now):
            text, ends = condition
            reason, limit = f"{name} holds the pod {text}", min(_parse_timedelta(wait.at_most), cap)
            if ends and ends <= add_duration(start, limit):
                yield WaitDecision(reason, ends)
            else:
                yield hold_pod_until_timeout(reason, start, limit, now)


def _unmet_wait_condition(
    wait: WaitSpec, pod: WaitingPod, now: datetime
) -> tuple[str, datetime | None] | None:
    """Describe the condition that holds the pod, with the time it ends if that is known."""
    if wait.while_ == LabelSelector() or not (wait.while_ or wait.min_age or wait.windows):
        return "until it ends", None
    if wait.while_ and selector_matches(wait.while_, pod.labels):
        return f"while its labels match {_format_selector(wait.while_)}", None
    old_enough = max(now, pod.created + _parse_timedelta(wait.min_age))
    opens = next_open_time(wait.windows, old_enough)
    if opens > old_enough:
        return f"until a maintenance window opens at {format_time(opens)}", opens
    if old_enough > now:
        return f"until it is {wait.min_age} old at {format_time(old_enough)}", old_enough
    return None


def _parse_timedelta(text: str) -> timedelta:
    return timedelta(seconds=round(parse_duration(text)))


def _format_selector(selector: LabelSelector) -> str:
    terms = [f"{key}={value}" for key, value in selector.match_labels.items()]
    for each in selector.match_expressions:
        values = f" ({','.join(each.values)})" if each.values else ""
        terms.append(f"{each.key} {each.operator}{values}")
    return ",".join(terms)
