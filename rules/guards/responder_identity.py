"""Changing an entry of ``status.responders`` needs permission for that responder's name.

This is the verb ``respond`` on ``evictionresponders.lifecycle.k8s.io``, for the full name or
``<domain>/*``, in the Eviction's namespace. Only changed entries are checked. Controllers may
initialize entries, set ``startTime`` and respond as the default evictor.

Why: in Kubernetes, any user with access to ``evictions/status`` can complete another responder's
turn or keep it Active forever.
Source: Usher's own guard, modeled on ``signers`` in certificates.k8s.io.
Admitted: a heartbeat of db.acme.io/failover by an account that may respond under that name
Refused: a completionTime of db.acme.io/failover by any other user
Example:
    # status.responders[0]: Forbidden: 'system:serviceaccount:db:operator' may not respond as
    # 'db.acme.io/failover' in namespace 'db'; a Role with this rule grants it: {apiGroups:
    # ["lifecycle.k8s.io"], resources: ["evictionresponders"], resourceNames:
    # ["db.acme.io/failover"], verbs: ["respond"]}
    apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata: {name: failover-responder, namespace: db}
    rules:
      - apiGroups: [lifecycle.k8s.io]
        resources: [evictionresponders]
        resourceNames: [db.acme.io/failover] # or db.acme.io/*, for the whole domain
        verbs: [respond]
    ---
    apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata: {name: failover-responder, namespace: db}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: failover-responder}
    subjects:
      - {kind: ServiceAccount, name: operator, namespace: db}
"""

from collections.abc import Iterator

from msgspec.structs import replace

from rules.field import FieldError, forbidden
from rules.model.api import EVICTOR, Eviction
from rules.model.facts import Lookup, responder_permission
from rules.model.lifecycle.reports import ResponderReport
from rules.rule import Context, DenialReason, Rule
from rules.rule_parts.callers import describe_user


def _lookups(new: Eviction, *, old: Eviction, context: Context) -> Iterator[Lookup]:
    for report in _statuses_to_authorize(context):
        yield responder_permission(report.new.name, context.namespace)


def _check(new: Eviction, *, old: Eviction, context: Context) -> Iterator[FieldError]:
    for report in _statuses_to_authorize(context):
        permission = responder_permission(report.new.name, context.namespace)
        if not context.facts.permits(permission):
            yield forbidden(
                report.path,
                f"{describe_user(context.user)} may not respond as '{report.new.name}' in "
                f"namespace '{context.namespace}'; a Role with this rule grants it: "
                f"{permission.rbac_rule}",
            )


def _statuses_to_authorize(context: Context) -> Iterator[ResponderReport]:
    """Yield the changed ``status.responders`` entries that need the RBAC verb ``respond``."""
    if context.caller.is_superuser:
        return
    for report in context.reports:
        if not report.changed or (report.new.name == EVICTOR and context.caller.is_evictor):
            continue
        if not (context.caller.is_controller and _only_sets_start_time(report)):
            yield report


def _only_sets_start_time(report: ResponderReport) -> bool:
    """Whether a ``status.responders`` entry changes only in ``startTime`` (and name, if new)."""
    new = report.new
    return replace(report.stored, name=new.name, start_time=new.start_time) == new


RULE: Rule[Eviction] = Rule(
    name="responder-identity",
    doc=__doc__,
    reads=("status.responders", "status.targetResponders"),
    judges=("status.responders",),
    update_status=_check,
    asks=_lookups,
    guard=True,
    outcome=DenialReason.FORBIDDEN,
)
