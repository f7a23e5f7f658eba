"""A pod that belongs to a PodGroup (``spec.schedulingGroup``) may not have responders.

Why: the pods of a group are scheduled as a unit, and Kubernetes cannot evict just one of them.
Source: core/v1 types.go, ``evictionResponders``.
Admitted: responders without schedulingGroup
Refused: both
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, forbidden
from rules.model.api import Pod
from rules.pod.responder_lists import responder_lists
from rules.rule import Context, Rule


def _check(new: Pod, *, old: Pod | None, context: Context) -> Iterator[FieldError]:
    root = context.root
    if _has_responders_and_group(new, root) and not _has_responders_and_group(old, root):
        detail = "may not be set when the pod has eviction responders"
        yield forbidden(root.child("spec.schedulingGroup"), detail)


def _has_responders_and_group(pod: Pod | None, root: Path) -> bool:
    return (
        pod is not None
        and pod.spec.scheduling_group is not None
        and any(declared.responders for declared in responder_lists(pod, root))
    )


RULE: Rule[Pod] = Rule(
    name="no-scheduling-group",
    doc=__doc__,
    reads=("spec.evictionResponders", "metadata.annotations", "spec.schedulingGroup"),
    create=_check,
    update=_check,
)
