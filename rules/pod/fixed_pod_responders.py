"""A pod's responders can only be set when it is created.

This includes writes to ``pods/status``, which can change annotations. A denial would stop an
operator, so ``/mutate`` undoes such a change by a ServiceAccount and admits the rest of its write.

Why: a running eviction has already copied the list. Change the pod template instead
(restarts the pods).
Source: core/v1 types.go, ``evictionResponders``. Kubernetes reports the error on ``spec``.
Admitted: a pod created with responders
Refused: a responder added to a pod that exists
"""

from collections.abc import Iterator
from typing import Final

from rules.field import FieldError, invalid
from rules.model.api import Pod
from rules.pod.responder_lists import responder_lists
from rules.rule import Context, Rule

_FIELD_DETAIL: Final = "field is immutable"
_ANNOTATION_DETAIL: Final = (
    f"{_FIELD_DETAIL}; if a mutating webhook sets this annotation, limit that webhook to CREATE"
)


def _check(new: Pod, *, old: Pod, context: Context) -> Iterator[FieldError]:
    if context.root:
        return  # the template of a workload may change
    for declared, stored, detail in zip(
        responder_lists(new, context.root),
        responder_lists(old, context.root),
        (_FIELD_DETAIL, _ANNOTATION_DETAIL),
        strict=True,
    ):
        if declared.problem is None and declared.responders != stored.responders:
            yield invalid(declared.path, list(declared.responders), detail)


RULE: Rule[Pod] = Rule(
    name="fixed-pod-responders",
    doc=__doc__,
    reads=("spec.evictionResponders", "metadata.annotations"),
    update=_check,
    update_status=_check,
)
