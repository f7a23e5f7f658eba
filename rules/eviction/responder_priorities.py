"""Priorities 0 to 999 are reserved for Kubernetes, and the default evictor must have 100.

Why: the evictor must come last. Other responders use 1000 to 100000, and the pod's own controller
should use 10000.
Source: pkg/apis/lifecycle/validation, ``ValidateTargetResponder``.
Admitted: {name: db.acme.io/failover, priority: 10000}
Refused: {name: db.acme.io/failover, priority: 999}
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid
from rules.model.api import Eviction
from rules.model.lifecycle.priorities import priority_problem
from rules.rule import Context, Rule

_FIELD = Path("status.targetResponders")


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    if context.progress is None:
        return
    for step in context.progress.steps:
        if step.report is not None and (problem := priority_problem(step.responder)):
            yield invalid(_FIELD.at(step.place).child("priority"), step.responder.priority, problem)


RULE: Rule[Eviction] = Rule(
    name="responder-priorities",
    doc=__doc__,
    reads=("status.conditions", "status.responders", "status.targetResponders"),
    standing=True,
    update_status=_check,
)
