"""A True TargetEvicted or Failed condition may not change to Unknown.

Why: Kubernetes rejects only a change to False, so a final result could still be erased.
Source: Usher's own guard.
Admitted: TargetEvicted stays True
Refused: TargetEvicted True → Unknown with the same reason
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid
from rules.model.api import ConditionStatus, Eviction
from rules.model.lifecycle import states
from rules.rule import Context, Rule

_FIELD = Path("status.conditions")


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    for position, condition in enumerate(new.status.conditions):
        if (
            condition.status == ConditionStatus.UNKNOWN
            and condition.type in states.FINAL_CONDITIONS
            and states.is_condition_true(old.status.conditions, condition.type)
        ):
            field = _FIELD.at(position).child("status")
            detail = f"condition '{condition.type}' must stay True once it is True"
            yield invalid(field, condition.status, detail)


RULE: Rule[Eviction] = Rule(
    name="condition-finality",
    doc=__doc__,
    reads=("status.conditions",),
    update_status=_check,
    guard=True,
)
