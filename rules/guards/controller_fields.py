"""Only controllers may change conditions, requesters, targetResponders and observedGeneration.

Controllers are Kubernetes' own, Usher's, and the users in the ``controllers`` setting. This covers
conditions of every type. A responder writes only its own entry in ``status.responders``. Repeating
a stored value, as server-side apply does, is not a change.

Why: in Kubernetes, any user with access to ``evictions/status`` can report a pod as evicted or
advance its responders.
Source: Usher's own guard.
Admitted: TargetEvicted turned True by system:kube-controller-manager
Refused: TargetEvicted turned True by a responder
Example:
    # status.conditions: Forbidden: may be changed by controllers only, and
    # 'system:serviceaccount:db:operator' is not one; if it should be, list it under 'controllers'
    # in the configuration of usher serve
    controllers: ["system:serviceaccount:db:operator"] # in the file of usher serve --config
"""

from collections.abc import Iterator
from typing import Final

from rules.field import FieldError, Path, forbidden
from rules.model.api import Eviction, EvictionRequest
from rules.model.facts import USER_LOOKUP, Lookup
from rules.rule import Context, DenialReason, Rule
from rules.rule_parts.callers import only_controllers

type _Object = Eviction | EvictionRequest
_FIELDS: Final = (
    Path("status.conditions"),
    Path("status.observedGeneration"),
    Path("status.requesters"),
    Path("status.targetResponders"),
)
"""The controller's fields in Evictions and EvictionRequests."""
_REMEDY: Final = "if it should be, list it under 'controllers' in the configuration of usher serve"


def _lookups(new: _Object, *, old: _Object, context: Context) -> Iterator[Lookup]:
    if not context.changed.isdisjoint(_FIELDS):
        yield USER_LOOKUP


def _check(new: _Object, *, old: _Object, context: Context) -> Iterator[FieldError]:
    if context.caller.is_superuser or context.caller.is_controller:
        return
    for field in _FIELDS:
        if field in context.changed:
            yield forbidden(field, f"may be changed {only_controllers(context.user, _REMEDY)}")


RULE: Rule[_Object] = Rule(
    name="controller-fields",
    doc=__doc__,
    reads=_FIELDS,
    update_status=_check,
    asks=_lookups,
    guard=True,
    outcome=DenialReason.FORBIDDEN,
)
