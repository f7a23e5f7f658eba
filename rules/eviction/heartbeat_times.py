"""``heartbeatTime`` must be within 30 seconds of now when set, and may not decrease.

It may not be before ``startTime``.

Why: the 20-minute heartbeat timeout counts from it.
Source: pkg/apis/lifecycle/validation, ``ValidateEvictionStatusResponder``.
Admitted: heartbeatTime now, later than the last one
Refused: heartbeatTime without startTime, an earlier one, or one of five minutes ago
"""

from collections.abc import Iterator

from rules.field import FieldError, invalid, required
from rules.model.api import Eviction
from rules.model.lifecycle import states
from rules.rule import Context, Rule


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    for report in context.changeable_reports:
        value, stored = report.new.heartbeat_time, report.stored.heartbeat_time
        if value == stored:
            continue
        field, start = report.path.child("heartbeatTime"), report.new.start_time
        if value is None:
            yield required(field, "may not be removed once set")
        elif start is None:
            yield invalid(field, value, "may not be set before startTime is set")
        elif stored is not None and value < stored:
            yield invalid(field, value, "may not be decreased")
        elif value < start:
            yield invalid(field, value, "may not be before startTime")
        elif not states.is_within_clock_skew(value, context.now):
            yield invalid(field, value, states.clock_skew_message(context.now))


RULE: Rule[Eviction] = Rule(
    name="heartbeat-times",
    doc=__doc__,
    reads=("status.responders", "status.targetResponders"),
    judges=("status.responders.heartbeatTime",),
    update_status=_check,
)
