"""A responder that has not completed may be interrupted only after 20 minutes of silence.

The timeout counts from ``heartbeatTime``, or from ``startTime`` without a heartbeat, and tolerates
30 seconds of clock skew. A write that ends the eviction is exempt.

Why: a responder that sends heartbeats is still working, and its pod is not ready to be evicted.
Source: pkg/apis/lifecycle/validation, ``ValidateTargetResponder``.
Admitted: Active → Interrupted, heartbeatTime 20 minutes ago
Refused: Active → Interrupted, heartbeatTime 5 minutes ago and no completionTime
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, forbidden
from rules.model.api import Eviction, ResponderState
from rules.model.lifecycle import states
from rules.rule import Context, Rule
from rules.text.times import format_time

_FIELD = Path("status.targetResponders")


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    if context.progress is None or context.progress.final:
        return
    for step in context.progress.steps:
        report = step.report
        if report is None or not step.on_course or step.responder.state == ResponderState.ACTIVE:
            continue
        if report.start_time is None or report.completion_time is not None:
            continue
        last = states.last_activity_time(report)
        if last is not None and context.now < states.heartbeat_deadline(last):
            is_inactive = step.responder.state == ResponderState.INACTIVE
            action = "be 'Inactive' with a startTime" if is_inactive else "leave 'Active'"
            yield forbidden(
                _FIELD.at(step.place).child("state"),
                f"may not {action} before {format_time(states.heartbeat_deadline(last))} "
                "unless its entry in status.responders reports a completionTime",
            )


RULE: Rule[Eviction] = Rule(
    name="silence-before-handover",
    doc=__doc__,
    reads=("status.conditions", "status.responders", "status.targetResponders"),
    standing=True,
    update_status=_check,
)
