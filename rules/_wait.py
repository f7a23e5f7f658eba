"""Decide whether the ``wait`` of its policies holds a pod.

The gate, the controller and the commands all use this planner. Its only state is the time at which
the hold started; see :func:`rules._holds.wait_start_time`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from types import MappingProxyType
from typing import Final, NamedTuple, TypeAlias

from rules._durations import policy_duration
from rules._wait_annotations import holding_annotations
from rules._wait_windows import next_open_time
from rules.facts import PodToEvict
from rules.field import FieldError
from rules.field_validation import validate_fields
from rules.policies import AnyPolicy, HttpGet, LabelSelector, WaitSpec, selector_matches
from rules.policy.wait import WAIT_FIELD, validate_wait
from rules.times import add_duration, format_duration, format_time

DEFAULT_WAIT_LIMIT: Final = timedelta(hours=24)
"""The default of the administrator's cap on ``atMost``."""
NOT_PROBED: Final = "no recent answer"
PROBES_OFF: Final = "probes are off; see the chart value controller.waitProbes"

_Condition: TypeAlias = tuple[str, datetime | None]
"""An unmet condition as text, and the time at which it will be met if that is known."""


class WaitingPod(NamedTuple):
    """A running pod, with the policies that select it."""

    created: datetime
    labels: Mapping[str, str]
    policies: Sequence[AnyPolicy]
    is_node_ready: bool = True
    annotations: Mapping[str, str] = MappingProxyType({})
    start_time: datetime | None = None
    """Its ``status.startTime``."""
    probe_problem: str = NOT_PROBED
    """Why ``until.httpGet`` is not met, or "" if the pod has just answered 200."""


class WaitDecision(NamedTuple):
    """Whether to hold a pod, and the reason to show to users."""

    message: str
    until: datetime | None = None
    """When the hold ends at the latest, as things stand; None releases the pod."""
    start: datetime | None = None
    """When the hold started."""
    limit: datetime | None = None
    """When ``atMost`` ends the hold, or has ended it. None if no condition is unmet."""

    @property
    def holds(self) -> bool:
        return self.until is not None

    @property
    def is_expired(self) -> bool:
        """Whether the pod is released only because the limit has passed."""
        return self.until is None and self.limit is not None

    @property
    def is_limit(self) -> bool:
        """Whether ``until`` is only a limit, and not a time at which the conditions will be met."""
        return self.holds and self.until == self.limit


NOT_HELD: Final = WaitDecision("no policy holds the pod")


def waiting_pod(
    pod: PodToEvict, policies: Sequence[AnyPolicy], probe_problem: str
) -> WaitingPod | None:
    """Return the planner's view of a pod, or None if it is not running."""
    if not pod.is_running:
        return None
    return WaitingPod(
        pod.created,
        pod.labels,
        policies,
        annotations=pod.annotations,
        start_time=pod.start_time,
        probe_problem=probe_problem,
    )


def decide_wait(
    pod: WaitingPod | None, start: datetime, cap: timedelta, now: datetime
) -> WaitDecision:
    """Hold the pod as long as any policy does, so that no policy can weaken another.

    ``pod`` is None if it is not running. ``start`` is the start of the hold, and ``cap`` is the
    administrator's limit on ``atMost``.
    """
    if pod is None:
        return WaitDecision("the pod is not running")
    if not pod.is_node_ready:
        return WaitDecision("the pod's node is not ready")
    return max(
        _policy_decisions(pod, start, cap, now),
        key=lambda decision: decision.until or now,
        default=NOT_HELD,
    )


def hold_to_limit(reason: str, start: datetime, limit: timedelta, now: datetime) -> WaitDecision:
    """Hold the pod for ``reason``, unless the hold has already lasted for ``limit``."""
    deadline = add_duration(start, limit)
    if now >= deadline:
        message = f"stopped waiting at the limit of {format_duration(limit)} ({reason})"
        return WaitDecision(message, None, start, deadline)
    message = f"{reason}; waiting until {format_time(deadline)} at most"
    return WaitDecision(message, deadline, start, deadline)


def longest_wait(policies: Iterable[AnyPolicy], cap: timedelta) -> timedelta:
    """Return the longest hold that ``policies`` allow, whether or not a condition holds now."""
    waits = (policy.spec.wait for policy in policies if policy.spec.wait is not None)
    limits = (cap if _first_error(wait) else policy_duration(wait.at_most) for wait in waits)
    return min(cap, max(limits, default=timedelta()))


def needed_probes(
    pod: WaitingPod, start: datetime, cap: timedelta, now: datetime
) -> tuple[HttpGet, ...]:
    """Return the endpoints whose answers are all that the pod still waits for."""
    if decide_wait(pod._replace(probe_problem=""), start, cap, now).holds:
        return ()
    probes = (
        wait.until.http_get
        for policy in pod.policies
        if (wait := policy.spec.wait) and wait.until and wait.until.http_get
        if now < add_duration(start, longest_wait([policy], cap))
    )
    return tuple(dict.fromkeys(probes))


def _policy_decisions(
    pod: WaitingPod, start: datetime, cap: timedelta, now: datetime
) -> Iterator[WaitDecision]:
    for policy in pod.policies:
        if (wait := policy.spec.wait) is None:
            continue
        name = f"{type(policy).__name__} {policy.metadata.name}"
        if error := _first_error(wait):
            yield hold_to_limit(f"{name} is invalid: {error}", start, cap, now)
        elif condition := _unmet_condition(wait, pod, now):
            text, ends = condition
            reason, at_most = f"{name} holds the pod {text}", policy_duration(wait.at_most)
            limit = add_duration(start, min(at_most, cap))
            if ends and ends <= limit:
                yield WaitDecision(reason, ends, start, limit)
                continue
            if at_most > cap:
                reason += f" (controller.waitLimit caps its atMost at {format_duration(cap)})"
            yield hold_to_limit(reason, start, min(at_most, cap), now)


def _first_error(wait: WaitSpec) -> FieldError | None:
    errors = (each.error for each in validate_fields(WAIT_FIELD, wait, None, updating=False))
    return next(errors, None) or next(validate_wait(wait), None)


def _unmet_condition(wait: WaitSpec, pod: WaitingPod, now: datetime) -> _Condition | None:
    """Return the condition that holds the pod. One without a known end comes first."""
    conditions = (wait.while_, wait.min_age, wait.windows, wait.while_annotated, wait.until)
    if wait.while_ == LabelSelector() or not any(conditions):
        return "until it ends", None
    if wait.while_ and selector_matches(wait.while_, pod.labels):
        return f"while its labels match {_format_selector(wait.while_)}", None
    timed: _Condition | None = None
    if wait.while_annotated:
        for annotation, ends in holding_annotations(pod.annotations, pod.start_time, now):
            if ends is None:
                return f"while it is annotated {annotation}", None
            timed = f"until its annotation {annotation} expires at {format_time(ends)}", ends
    return _unmet_time_condition(wait, pod, timed, now) or _unmet_probe(wait, pod)


def _unmet_time_condition(
    wait: WaitSpec, pod: WaitingPod, annotated: _Condition | None, now: datetime
) -> _Condition | None:
    """Return the condition that ends last: the ``annotated`` one, ``minAge`` or a window."""
    last, ends = annotated, (annotated and annotated[1]) or now
    if (old_enough := add_duration(pod.created, policy_duration(wait.min_age))) > ends:
        ends = old_enough
        last = f"until it is {wait.min_age} old at {format_time(ends)}", ends
    if (opens := next_open_time(wait.windows, ends)) > ends:
        last = f"until a maintenance window opens at {format_time(opens)}", opens
    return last


def _unmet_probe(wait: WaitSpec, pod: WaitingPod) -> _Condition | None:
    if not (wait.until and (probe := wait.until.http_get) and pod.probe_problem):
        return None
    endpoint = f"GET {probe.path or '/'} on port {probe.port}"
    return f"until {endpoint} answers 200 ({pod.probe_problem})", None


def _format_selector(selector: LabelSelector) -> str:
    terms = [f"{key}={value}" for key, value in selector.match_labels.items()]
    for each in selector.match_expressions:
        values = f" ({','.join(each.values)})" if each.values else ""
        terms.append(f"{each.key} {each.operator}{values}")
    return ",".join(terms)
