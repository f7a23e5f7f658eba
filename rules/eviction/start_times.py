"""An Active responder must have a ``startTime``, which must be within 30 seconds of now when set.

Why: until the first heartbeat, the heartbeat timeout counts from it.
Source: pkg/apis/lifecycle/validation, ``ValidateEvictionStatusResponder``.
Admitted: startTime now, in the write that makes the responder Active
Refused: an Active responder without startTime; startTime five minutes ago
"""

from collections.abc import Iterator

from rules.field import FieldError, invalid, required
from rules.model.api import Eviction
from rules.model.lifecycle import states
from rules.rule import Context, Rule


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    for report in context.changeable_reports:
        value, stored = report.new.start_time, report.stored.start_time
        if stored is not None:
            continue  # set-once-fields reports any change
        if value is None and report.active:
            yield required(report.path.child("startTime"), "must be set for an active responder")
        if value is not None and not states.is_within_clock_skew(value, context.now):
            problem = states.clock_skew_message(context.now)
            yield invalid(report.path.child("startTime"), value, problem)


RULE: Rule[Eviction] = Rule(
    name="start-times",
    doc=__doc__,
    reads=("status.responders", "status.targetResponders"),
    standing=True,
    update_status=_check,
)
