"""Only controllers may create or delete Evictions, or change their owners or finalizers.

Other clients create an EvictionRequest. ``controller-fields`` defines the controllers. The garbage
collector and the namespace controller may update and delete Evictions. Once an Eviction is being
deleted, any user with update permission may remove its finalizers. A responder must add no
finalizer: its watch shows the deletion.

Why: deleting an Eviction restarts all of its responders, and creating one can take a name or evict
a pod without a request. A missing owner gets it garbage-collected; a finalizer keeps it forever.
Source: Usher's own guard.
Admitted: an Eviction created by system:kube-controller-manager; one deleted with its namespace
Refused: an Eviction created or deleted by an editor of the namespace
Example:
    # metadata.name: Forbidden: Evictions may be created by controllers only, and 'jane' is not one;
    # to have a pod evicted, create an EvictionRequest
    apiVersion: lifecycle.k8s.io/v1alpha1
    kind: EvictionRequest
    metadata: {name: resize-db-0, namespace: db}
    spec:
      requester: jane.acme.io/resize
      intent: Eviction
      target:
        pod:
          name: db-0
          uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, forbidden
from rules.model.api import Eviction
from rules.model.facts import USER_LOOKUP, Lookup
from rules.model.request import Operation
from rules.rule import Context, DenialReason, Rule
from rules.rule_parts.callers import only_controllers
from rules.rule_parts.ownership import changed_ownership

_NAME = Path("metadata.name")
_UPDATE_REMEDIES = {
    "metadata.ownerReferences": (
        "if it should be, list it under 'controllers' in the configuration of usher serve"
    ),
    "metadata.finalizers": (
        "a responder must add no finalizer, and can watch for the Eviction's deletion instead"
    ),
}
_REMEDIES = {
    Operation.CREATE: "to have a pod evicted, create an EvictionRequest",
    Operation.DELETE: "to have an eviction canceled, withdraw every EvictionRequest for the pod",
}


def _lookups(new: Eviction, *, old: Eviction | None, context: Context) -> Iterator[Lookup]:
    if any(_protected_fields(new, old, context)):
        yield USER_LOOKUP


def _check(new: Eviction, *, old: Eviction | None, context: Context) -> Iterator[FieldError]:
    caller = context.caller
    if caller.is_superuser or caller.is_controller:
        return
    if caller.is_collector and context.operation != Operation.CREATE:
        return
    for field in _protected_fields(new, old, context):
        if context.operation == Operation.UPDATE:
            what, remedy = "may be changed", _UPDATE_REMEDIES[field]
        else:
            what = f"Evictions may be {context.operation.lower()}d"
            remedy = _REMEDIES[context.operation]
        yield forbidden(field, f"{what} {only_controllers(context.user, remedy)}")


def _protected_fields(new: Eviction, old: Eviction | None, context: Context) -> Iterator[Path]:
    """Yield the changed fields that only controllers may write; the name on create and delete."""
    if old is None:
        yield _NAME
    elif context.operation == Operation.UPDATE:
        yield from changed_ownership(new.metadata, old.metadata)
    elif old.metadata.deletion_timestamp is None:
        yield _NAME


RULE: Rule[Eviction] = Rule(
    name="controller-objects",
    doc=__doc__,
    reads=("metadata.ownerReferences", "metadata.finalizers", "metadata.deletionTimestamp"),
    judges=("metadata.ownerReferences", "metadata.finalizers"),
    create=_check,
    update=_check,
    delete=_check,
    asks=_lookups,
    guard=True,
    outcome=DenialReason.FORBIDDEN,
)
