"""Undoes a ServiceAccount's change to a pod's responders, which validation would deny.

An operator that copies annotations to its running pods stops reconciling at a denial, and then
performs no failover. So the rest of its write is admitted, with the stored list.
"""

from typing import Final

from msgspec import to_builtins

from rules.evaluate import EnforcementPolicy, evaluate
from rules.model.api import RESPONDERS_ANNOTATION, Pod
from rules.model.request import STATUS, Request
from rules.mutate import UNCHANGED, AppliedMutation, MutationResult
from rules.pod import fixed_pod_responders, readable_annotation
from rules.pod.responder_lists import responder_lists
from rules.rule_parts.patch import PatchOperation

_SERVICE_ACCOUNT_PREFIX: Final = "system:serviceaccount:"
_RULES: Final = (fixed_pod_responders.RULE.name, readable_annotation.RULE.name)


def keep_stored_responders(request: Request, policy: EnforcementPolicy) -> MutationResult:
    """Return the patch that restores each list whose change ``policy`` denies."""
    new, old, user = request.object, request.old_object, request.user
    if not (isinstance(new, Pod) and isinstance(old, Pod)) or request.root:
        return UNCHANGED
    if user is None or not user.name.startswith(_SERVICE_ACCOUNT_PREFIX):
        return UNCHANGED
    denied = {each.error.field for each in evaluate(request, policy).denied if each.rule in _RULES}
    native, annotated = responder_lists(old, request.root)
    patches: dict[str, PatchOperation] = {}
    # The API server itself discards the spec of a status update.
    if native.path in denied and request.subresource != STATUS:
        stored = to_builtins(native.responders)
        patches[native.path] = PatchOperation("/spec/evictionResponders", stored)
    if annotated.path in denied:
        annotations = _with_stored_annotation(new, old)
        patches[annotated.path] = PatchOperation("/metadata/annotations", annotations)
    if not patches:
        return UNCHANGED
    note = f"kept the stored value of {' and '.join(patches)}"
    applied = AppliedMutation(fixed_pod_responders.RULE.name, note)
    return MutationResult(tuple(patches.values()), (applied,))


def _with_stored_annotation(new: Pod, old: Pod) -> dict[str, str]:
    annotations = dict(new.metadata.annotations)
    if RESPONDERS_ANNOTATION in old.metadata.annotations:
        annotations[RESPONDERS_ANNOTATION] = old.metadata.annotations[RESPONDERS_ANNOTATION]
    else:
        del annotations[RESPONDERS_ANNOTATION]
    return annotations
