"""The annotation usher.dev/eviction-responders must be a JSON list of responders.

Why: in CRD mode this annotation registers the responders. An unreadable one protects nothing.
Source: Usher's own annotation.
Admitted: usher.dev/eviction-responders: '[{"name": "db.acme.io/failover", "priority": 10000}]'
Refused: usher.dev/eviction-responders: 'db.acme.io/failover'
"""

from collections.abc import Iterator

from rules.field import FieldError, invalid
from rules.model.api import RESPONDERS_ANNOTATION, Pod
from rules.pod.responder_lists import responder_lists
from rules.rule import Context, Rule


def _check(new: Pod, *, old: Pod | None, context: Context) -> Iterator[FieldError]:
    _, annotated = responder_lists(new, context.root)
    _, stored = responder_lists(old, context.root)
    if annotated.problem is not None and annotated.problem != stored.problem:
        text = new.metadata.annotations[RESPONDERS_ANNOTATION]
        cause = annotated.problem.removeprefix("must be valid JSON: ")
        detail = "" if cause == "must be a list" else f": {cause}"
        yield invalid(annotated.path, text, f"must be a JSON list{detail}")


RULE: Rule[Pod] = Rule(
    name="readable-annotation",
    doc=__doc__,
    reads=("metadata.annotations",),
    create=_check,
    update=_check,
    update_status=_check,
)
