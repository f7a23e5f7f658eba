"""Once ``targetResponders`` is set, its entries may be reordered but not added or removed.

Why: adding or removing a responder during an eviction would break the order of turns.
Source: pkg/apis/lifecycle/validation, ``ValidateEvictionTargetResponders``.
Admitted: [a.io/x, b.io/y] → [b.io/y, a.io/x]
Refused: [a.io/x, b.io/y] → [a.io/x]; [a.io/x] → [a.io/z]
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid
from rules.model.api import Eviction
from rules.model.lifecycle import states
from rules.rule import Context, Rule

_FIELD = Path("status.targetResponders")


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    stored = old.status.target_responders
    if stored and not states.same_responder_names(new.status.target_responders, stored):
        names = [responder.name for responder in new.status.target_responders]
        kept = ", ".join(responder.name for responder in stored)
        yield invalid(_FIELD, names, f"must keep exactly these names: {kept}")


RULE: Rule[Eviction] = Rule(
    name="fixed-target-responders",
    doc=__doc__,
    reads=("status.targetResponders",),
    update_status=_check,
)
