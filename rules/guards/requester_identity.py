"""Creating, changing or deleting an EvictionRequest needs permission for its requester name.

This is the verb ``request`` on ``evictionrequesters.lifecycle.k8s.io``, for the full name or
``<domain>/*``, in the request's namespace. It covers the intent, usher.dev annotations, owner
references and finalizers. Controllers, the garbage collector and the namespace controller may
delete requests and change their owners and finalizers. Controllers may also update a request
annotated ``usher.dev/slots``, or one of ``usher drain`` with ``usher.dev/cordoned-node``.
Once a request is being deleted, any user with update permission may remove its finalizers. Writing
``usher.dev/wait-*`` or ``usher.dev/probe-*`` annotations on the gate's request sets the start of a
pod's ``atMost`` timeout, and needs the permission in all namespaces.

Why: a namespace editor could otherwise impersonate a requester, or cancel a node drain by
withdrawing its request, adding a missing owner or setting a past deadline.
Source: Usher's own guard, modeled on ``signers`` in certificates.k8s.io.
Admitted: intent Withdrawn, set by a user with permission for the requester name
Refused: a withdrawal, an owner reference or a deadline from any other user
Example:
    # spec.requester: Forbidden: 'system:serviceaccount:ops:drainer' may not create a request of
    # 'nodes.acme.io/drain' in namespace 'db'; a Role with this rule grants it: {apiGroups:
    # ["lifecycle.k8s.io"], resources: ["evictionrequesters"], resourceNames:
    # ["nodes.acme.io/drain"], verbs: ["request"]}
    apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata: {name: node-drainer, namespace: db}
    rules:
      - apiGroups: [lifecycle.k8s.io]
        resources: [evictionrequesters]
        resourceNames: [nodes.acme.io/drain] # or nodes.acme.io/*, for the whole domain
        verbs: [request]
    ---
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata: {name: node-drainer, namespace: db}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: node-drainer}
    subjects:
      - {kind: ServiceAccount, name: drainer, namespace: ops}
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, forbidden
from rules.model.api import EvictionRequest
from rules.model.facts import Lookup, Permission, requester_permission
from rules.model.lifecycle.old_hold_format import HOLD_ANNOTATIONS
from rules.model.lifecycle.request_metadata import (
    ANNOTATION_PREFIX,
    is_gate_request,
    node_cordoned_by_command,
)
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from rules.model.request import Operation
from rules.rule import Context, DenialReason, Rule
from rules.rule_parts.callers import describe_user
from rules.rule_parts.ownership import changed_ownership

_FIELD = Path("spec.requester")
_PROTECTED_METADATA = ("metadata.annotations", "metadata.ownerReferences", "metadata.finalizers")
_VERBS = {
    Operation.CREATE: "create a request",
    Operation.UPDATE: "change intent, annotations, owner references or finalizers of a request",
    Operation.DELETE: "delete a request",
}


def _lookups(
    new: EvictionRequest, *, old: EvictionRequest | None, context: Context
) -> Iterator[Lookup]:
    if _needs_permission(new, old, context):
        yield _permission(new, old, context)


def _check(
    new: EvictionRequest, *, old: EvictionRequest | None, context: Context
) -> Iterator[FieldError]:
    if not _needs_permission(new, old, context):
        return
    permission = _permission(new, old, context)
    if context.facts.permits(permission):
        return
    if _writes_old_hold(new, old):
        denied = f"write a hold of Usher 0.3 on a request of '{new.spec.requester}'"
        grant = "a ClusterRoleBinding"
    else:
        verb = _VERBS[context.operation]
        denied = f"{verb} of '{new.spec.requester}' in namespace '{context.namespace}'"
        grant = "a Role"
    yield forbidden(
        _FIELD,
        f"{describe_user(context.user)} may not {denied}; {grant} with this rule grants it: "
        f"{permission.rbac_rule}",
    )


def _permission(new: EvictionRequest, old: EvictionRequest | None, context: Context) -> Permission:
    namespace = "" if _writes_old_hold(new, old) else context.namespace
    return requester_permission(new.spec.requester, namespace)


def _writes_old_hold(new: EvictionRequest, old: EvictionRequest | None) -> bool:
    """Whether the write adds or changes anything that would move into the pod's EvictionHold."""
    if not is_gate_request(new):
        return False
    if new.metadata.annotations.keys().isdisjoint(HOLD_ANNOTATIONS):
        return False
    return old is None or _intent_and_annotations(new) != _intent_and_annotations(old)


def _needs_permission(new: EvictionRequest, old: EvictionRequest | None, context: Context) -> bool:
    caller = context.caller
    is_update = context.operation == Operation.UPDATE
    is_delegated = old is not None and _is_delegated(old)
    if caller.is_superuser or (caller.is_controller and is_delegated):
        return False
    if old is None or (is_update and _intent_and_annotations(new) != _intent_and_annotations(old)):
        return True
    if caller.is_collector or caller.is_controller:
        return False
    if context.operation == Operation.DELETE:
        return old.metadata.deletion_timestamp is None
    return any(changed_ownership(new.metadata, old.metadata))


def _is_delegated(request: EvictionRequest) -> bool:
    """Whether the requester has asked the controller to change the intent."""
    takes_slots = SLOTS_ANNOTATION in request.metadata.annotations
    return takes_slots or bool(node_cordoned_by_command(request))


def _intent_and_annotations(request: EvictionRequest) -> tuple[str, dict[str, str]]:
    annotations = request.metadata.annotations.items()
    ours = {name: value for name, value in annotations if name.startswith(ANNOTATION_PREFIX)}
    return request.spec.intent, ours


RULE: Rule[EvictionRequest] = Rule(
    name="requester-identity",
    doc=__doc__,
    reads=("spec.requester", "spec.intent", *_PROTECTED_METADATA, "metadata.deletionTimestamp"),
    judges=("spec.intent", *_PROTECTED_METADATA),
    create=_check,
    update=_check,
    delete=_check,
    asks=_lookups,
    guard=True,
    outcome=DenialReason.FORBIDDEN,
)
