"""The table of wait conditions, and their checks.

Validation, the gate, the controller, the CRD, the warnings and the forecast all read this table.
"""

import re
from collections.abc import Sequence
from datetime import datetime
from typing import Any, Final

from rules._durations import policy_duration
from rules._hold.annotations import holding_annotations
from rules._hold.record import ConditionKind, LastPlace
from rules._hold.windows import next_open_time
from rules._selector_text import format_selector
from rules._wait.condition import Unmet, WaitCondition, WaitingPod
from rules._wait.validation import validate_duration, validate_http_get, validate_windows
from rules.policies import HttpGet, LabelSelector, MaintenanceWindow, WaitSpec, selector_matches
from rules.policy.selectors import validate_selector
from rules.times import add_duration, format_time

UNTIL_IT_ENDS: Final = Unmet("until it ends", is_lasting=True)


def _check_expiring_annotations(_value: object, pod: WaitingPod, now: datetime) -> Unmet | None:
    for name, ends in holding_annotations(pod.annotations, pod.start_time, now):
        if ends is not None:
            return Unmet(f"until its annotation {name} expires at {format_time(ends)}", ends)
    return None


def _check_other_annotations(_value: object, pod: WaitingPod, now: datetime) -> Unmet | None:
    for name, ends in holding_annotations(pod.annotations, pod.start_time, now):
        if ends is None:
            return Unmet(f"while it is annotated {name}")
    return None


def _check_age(min_age: str, pod: WaitingPod, now: datetime) -> Unmet | None:
    if (ends := add_duration(pod.created, policy_duration(min_age))) <= now:
        return None
    return Unmet(f"until it is {min_age} old at {format_time(ends)}", ends, is_lasting=True)


def _check_labels(selector: LabelSelector, pod: WaitingPod, _now: datetime) -> Unmet | None:
    if selector == LabelSelector():
        return UNTIL_IT_ENDS
    if selector_matches(selector, pod.labels):
        return Unmet(f"while its labels match {format_selector(selector)}")
    return None


def _check_windows(
    windows: Sequence[MaintenanceWindow], _pod: WaitingPod, now: datetime
) -> Unmet | None:
    if (ends := next_open_time(windows, now)) <= now:
        return None
    return Unmet(f"until a maintenance window opens at {format_time(ends)}", ends, is_lasting=True)


def _check_probe(probe: HttpGet, pod: WaitingPod, _now: datetime) -> Unmet | None:
    if not pod.probe_problem:
        return None
    endpoint = f"GET {probe.path or '/'} on port {probe.port}"
    return Unmet(f"until {endpoint} answers 200 ({pod.probe_problem})")


def _check_availability(_value: object, pod: WaitingPod, _now: datetime) -> Unmet | None:
    if not pod.turn_problem:
        return None
    if pod.last and pod.must_go_down:
        return Unmet(f"because {pod.workload} goes down without it ({_describe_place(pod.last)})")
    otherwise = f"; otherwise {_describe_place(pod.last)}" if pod.last else ""
    return Unmet(f"to keep {pod.workload} available ({pod.turn_problem}{otherwise})")


def _describe_place(last: LastPlace) -> str:
    awaited = f"pod {last.after}" if last.after else "any pod that a policy holds"
    return f"it goes last on its node, after {awaited}"


CONDITIONS: Final = (
    WaitCondition(
        field="whileAnnotated",
        read=lambda wait: wait.while_annotated,
        description="Hold the pod while its annotation karpenter.sh/do-not-disrupt or "
        "cluster-autoscaler.kubernetes.io/safe-to-evict asks for it.",
        checks={
            ConditionKind.TIME: _check_expiring_annotations,
            ConditionKind.WORK: _check_other_annotations,
        },
        can_change=False,
    ),
    WaitCondition(
        field="minAge",
        read=lambda wait: wait.min_age,
        description="Hold the pod until it is this old, such as 30m.",
        checks={ConditionKind.TIME: _check_age},
        can_change=False,
        validate=validate_duration,
        durations=["minAge"],
    ),
    WaitCondition(
        field="while",
        read=lambda wait: wait.while_,
        description="Hold the pod while its current labels match; {} holds it until it ends.",
        checks={ConditionKind.WORK: _check_labels},
        can_change=True,
        validate=validate_selector,
    ),
    WaitCondition(
        field="windows",
        read=lambda wait: wait.windows,
        description="Hold the pod until one of these maintenance windows is open.",
        checks={ConditionKind.TIME: _check_windows},
        can_change=True,
        validate=validate_windows,
        durations=["windows[].for"],
        when_empty={
            "windows[].days": "the window opens every day",
            "windows[].timeZone": "the window is in UTC",
        },
    ),
    WaitCondition(
        field="until.httpGet",
        read=lambda wait: wait.until and wait.until.http_get,
        description="Hold the pod until this endpoint on its own IP answers 200. The cluster's "
        "administrator must enable probes. Required.",
        checks={ConditionKind.PROBE: _check_probe},
        can_change=True,
        validate=validate_http_get,
        when_empty={"until.httpGet.path": "Usher asks '/'"},
    ),
    WaitCondition(
        field="keepAvailable",
        read=lambda wait: wait.keep_available,
        description="Hold a ready pod while its workload cannot spare it. Without a "
        "PodDisruptionBudget, a quarter of a workload's pods, rounded up, may be unavailable. If "
        "surge is enabled, the only pod of a Deployment is replaced first.",
        checks={ConditionKind.AVAILABILITY: _check_availability},
        can_change=True,
    ),
)
"""Each condition is checked for the time at which the earlier ones of its kind end."""


def conditions_of(wait: WaitSpec) -> list[tuple[WaitCondition, Any]]:
    """Return the conditions that ``wait`` sets, each with its value."""
    return [(each, value) for each in CONDITIONS if (value := each.read(wait))]


def kinds_of(wait: WaitSpec) -> list[ConditionKind]:
    used = {kind for condition, _ in conditions_of(wait) for kind in condition.checks}
    return [kind for kind in ConditionKind if kind in used]


def field_name(path: str) -> str:
    """Return the table's name for a policy's field, such as ``windows[].for``."""
    return re.sub(r"\[\d+\]", "[]", path.removeprefix("spec.wait."))


def is_duration(path: str) -> bool:
    name = field_name(path)
    return name == "atMost" or any(name in each.durations for each in CONDITIONS)
