"""``responders`` must have as many entries as ``targetResponders``, with the same names.

Why: each responder has its state in one list and its report in the other.
Source: pkg/apis/lifecycle/validation, ``ValidateEvictionStatusResponders``.
Admitted: targetResponders [a.io/x, b.io/y], responders [b.io/y, a.io/x]
Refused: targetResponders [a.io/x, b.io/y], responders [a.io/x]
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid
from rules.model.api import Eviction
from rules.model.lifecycle.reports import responder_lists_match
from rules.rule import Context, Rule

_FIELD = Path("status.responders")


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    if not responder_lists_match(new.status):
        names = [report.name for report in new.status.responders]
        wanted = [responder.name for responder in new.status.target_responders]
        listed = ", ".join(wanted) or "none"
        detail = f"must have exactly the names of status.targetResponders: {listed}"
        yield invalid(_FIELD, names, detail)


RULE: Rule[Eviction] = Rule(
    name="matching-responders",
    doc=__doc__,
    reads=("status.responders.name", "status.targetResponders.name"),
    standing=True,
    update_status=_check,
)
