"""``expectedCompletionTime`` must be after ``startTime``, in the future, and within 10 years.

Up to 30 seconds of clock skew are tolerated.

Why: requesters plan with the estimate, and one in the past is useless.
Source: pkg/apis/lifecycle/validation, ``ValidateEvictionStatusResponder``.
Admitted: expectedCompletionTime in ten minutes
Refused: expectedCompletionTime an hour ago, or without startTime
"""

from collections.abc import Iterator

from rules.field import FieldError, invalid
from rules.model.api import Eviction
from rules.model.lifecycle import states
from rules.rule import Context, Rule
from rules.text.times import format_time


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    for report in context.changeable_reports:
        value, start = report.new.expected_completion_time, report.new.start_time
        if value is None or value == report.stored.expected_completion_time:
            continue
        latest = context.now + states.MAX_EXPECTED_COMPLETION
        if start is None:
            problem = "may not be set before startTime is set"
        elif value < start:
            problem = "may not be before startTime"
        elif value < context.now - states.CLOCK_SKEW:
            problem = f"may not be in the past (now is {format_time(context.now)})"
        elif value > latest:
            problem = f"must be within 10 years, before {format_time(latest)}"
        else:
            continue
        yield invalid(report.path.child("expectedCompletionTime"), value, problem)


RULE: Rule[Eviction] = Rule(
    name="expected-completion-times",
    doc=__doc__,
    reads=("status.responders", "status.targetResponders"),
    judges=("status.responders.expectedCompletionTime",),
    update_status=_check,
)
