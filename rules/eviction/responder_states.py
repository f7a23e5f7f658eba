"""Responders run one after another, and at most one is Active.

The first write makes the first responder Active and the rest Inactive. After that, only the Active
responder may move, to Interrupted, Canceled or Completed, and the next becomes Active in the same
write. These three states are final. When TargetEvicted or Failed becomes True, the Active responder
must leave Active and no other starts.

Why: each responder must be able to rely on being the only one that acts on the pod.
Source: pkg/apis/lifecycle/validation, ``ValidateEvictionTargetResponders``.
Admitted: Active, Inactive → Completed, Active
Refused: Active, Inactive → Active, Active; Completed, Active → Active, Inactive
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid
from rules.model.api import Eviction, ResponderState
from rules.model.lifecycle.states import ONLY_ONE_ACTIVE, sort_responders
from rules.rule import Context, Rule

_FIELD = Path("status.targetResponders")
_REORDERED = "this write changes the order of turns, and the states must follow the stored order"


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    if context.progress is None:
        return
    for step in context.progress.steps:
        if step.report is not None and not step.on_course:
            allowed = " or ".join(f"'{state}'" for state in sorted(step.expectation.states))
            reason = _REORDERED if _changes_order(new, old) else step.expectation.reason
            detail = f"must be {allowed}, because {reason}"
            if step.responder.state == ResponderState.ACTIVE and _count_active(new) > 1:
                detail += f"; {ONLY_ONE_ACTIVE}"
            yield invalid(_FIELD.at(step.place).child("state"), step.responder.state, detail)


def _changes_order(new: Eviction, old: Eviction) -> bool:
    """Whether changed priorities give a responder the place, and so the states, of another."""
    after = sort_responders(new.status.target_responders)
    before = sort_responders(old.status.target_responders)
    return any(one.name != other.name for one, other in zip(after, before, strict=False))


def _count_active(eviction: Eviction) -> int:
    return sum(each.state == ResponderState.ACTIVE for each in eviction.status.target_responders)


RULE: Rule[Eviction] = Rule(
    name="responder-states",
    doc=__doc__,
    reads=("status.conditions", "status.responders", "status.targetResponders"),
    standing=True,
    update_status=_check,
)
