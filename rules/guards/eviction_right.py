"""A requester must have permission to evict the target pod.

This is ``create`` on ``pods/eviction``, as for ``kubectl drain``. It is checked for the pod with
the target's UID, or for the target's name if there is no such pod. The check runs when a request is
created, whatever its intent, when a withdrawn request is renewed, and when a request gets new
delete options. Withdrawing needs no such permission.

Why: the controller evicts with its own permissions, so creating a request would otherwise escalate
privileges. Even a withdrawn request adds load on the controller.
Source: Usher's own guard.
Admitted: a request by a user who may create pods/eviction in the namespace
Refused: a request by any other user; one with a permitted pod's name and another pod's UID
Example:
    # spec.target.pod: Forbidden: 'system:serviceaccount:ops:drainer' may not evict pod 'db-0' in
    # namespace 'db'; a Role with this rule grants it: {apiGroups: [""], resources:
    # ["pods/eviction"], resourceNames: ["db-0"], verbs: ["create"]}
    apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata: {name: pod-evictor, namespace: db}
    rules:
      - apiGroups: [""]
        resources: [pods/eviction] # every pod of the namespace, as drainers need it
        verbs: [create]
    ---
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata: {name: pod-evictor, namespace: db}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pod-evictor}
    subjects:
      - {kind: ServiceAccount, name: drainer, namespace: ops}
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, forbidden
from rules.model.api import EvictionRequest, Intent
from rules.model.facts import EvictPermissionLookup, Lookup, TargetLookup, evict_permission
from rules.model.lifecycle.request_metadata import (
    DELETE_OPTIONS_ANNOTATION,
    is_descheduler_request,
    is_queued,
)
from rules.rule import Context, DenialReason, Rule
from rules.rule_parts.callers import describe_user

_FIELD = Path("spec.target.pod")


def _lookups(
    new: EvictionRequest, *, old: EvictionRequest | None, context: Context
) -> Iterator[Lookup]:
    if (lookup := _permission_lookup(new, old, context)) is not None:
        yield lookup


def _check(
    new: EvictionRequest, *, old: EvictionRequest | None, context: Context
) -> Iterator[FieldError]:
    if (lookup := _permission_lookup(new, old, context)) is None:
        return
    access = context.facts.evict_permission(lookup)
    if not access.is_granted:
        permission = evict_permission(access.pod, context.namespace)
        whose = "" if access.pod == lookup.target.name else ", whose UID this is,"
        yield forbidden(
            _FIELD,
            f"{describe_user(context.user)} may not evict pod '{access.pod}'{whose} in namespace "
            f"'{context.namespace}'; a Role with this rule grants it: {permission.rbac_rule}",
        )


def _permission_lookup(
    new: EvictionRequest, old: EvictionRequest | None, context: Context
) -> EvictPermissionLookup | None:
    pod = new.spec.target.pod
    if context.caller.is_superuser or pod is None:
        return None
    if old is not None and not (
        _reactivates_request(new, old) or _has_new_delete_options(new, old)
    ):
        return None
    return EvictPermissionLookup(TargetLookup(context.namespace, pod.name, pod.uid))


def _reactivates_request(new: EvictionRequest, old: EvictionRequest) -> bool:
    """Whether an update activates the EvictionRequest, or lets the controller act on it."""
    is_activated = old.spec.intent == Intent.WITHDRAWN and new.spec.intent != Intent.WITHDRAWN
    # The controller activates queued requests, and evicts the pods of background ones.
    return is_activated or any(
        has(new) and not has(old) for has in (is_queued, is_descheduler_request)
    )


def _has_new_delete_options(new: EvictionRequest, old: EvictionRequest) -> bool:
    """Whether an EvictionRequest gets new delete options, which can shorten the grace period."""
    before, after = (r.metadata.annotations.get(DELETE_OPTIONS_ANNOTATION) for r in (old, new))
    return after not in (None, before) and (new.spec.intent != Intent.WITHDRAWN or is_queued(new))


RULE: Rule[EvictionRequest] = Rule(
    name="eviction-right",
    doc=__doc__,
    reads=(
        "spec.target",
        "spec.intent",
        "spec.requester",
        "metadata.annotations",
        "metadata.deletionTimestamp",
    ),
    judges=("spec.intent", "metadata.annotations"),
    create=_check,
    update=_check,
    asks=_lookups,
    guard=True,
    outcome=DenialReason.FORBIDDEN,
)
