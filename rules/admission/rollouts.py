"""Warns of an admitted change to a pod template or a policy whose pods will violate a rule.

An update is not judged for the responders that it leaves unchanged, but each new pod is. So a
rollout can remove a pod that nothing replaces. And a new pod's warnings go to its controller, where
no person reads them.
"""

from collections.abc import Mapping
from typing import Any, Final

from msgspec.structs import replace

from rules.admission.status import not_among
from rules.catalog import GUARDS
from rules.evaluate import EnforcementPolicy, Violation, evaluate
from rules.field import Path
from rules.model.decode import DecodeError, Encoded, decode
from rules.model.policies import ResponderPolicy
from rules.model.request import Operation, Request
from rules.rule import Enforcement

# The webhook does not know the selectors of its registration, which can exclude only the pods.
_CONSEQUENCE: Final = (
    "new pods from this template will be denied unless they are exempt from validation, "
    "so correct it"
)
_POLICY_CONSEQUENCE: Final = "new pods that this policy selects will be denied, so correct it"


def rollout_warnings(
    request: Request, policy: EnforcementPolicy, new: Encoded, old: Encoded
) -> list[Violation]:
    """Return a warning for each cause that denies or warns of an admitted update's new pods.

    ``new`` and ``old`` are the whole objects, because ``request`` has only a part of the template.
    """
    if request.subresource or request.operation != Operation.UPDATE:
        return []
    if not (request.root or _changes_selector(request)):
        return []
    # A controller creates the pods, so the writer's break-glass group does not count.
    creation = request._replace(
        operation=Operation.CREATE, old_object=None, user=None, has_controller=True
    )
    verdict = evaluate(creation, policy)
    if not verdict.violations or (request.root and _has_same_template(new, old, request.root)):
        return []
    if request.root:
        denied = [_as_warning(each, _CONSEQUENCE) for each in verdict.denied]
    else:  # Any other violation makes the policy invalid, so it adds nothing.
        denied = [
            _as_warning(each, _POLICY_CONSEQUENCE) for each in verdict.denied if each.rule in GUARDS
        ]
    warned = verdict.violations_by_enforcement(Enforcement.WARN)
    return [*denied, *not_among(evaluate(request, policy).violations, warned)]


def _changes_selector(request: Request) -> bool:
    new, old = request.object, request.old_object
    if not (isinstance(new, ResponderPolicy) and isinstance(old, ResponderPolicy)):
        return False
    return new.spec.pod_selector != old.spec.pod_selector


def _has_same_template(new: Encoded, old: Encoded, root: Path) -> bool:
    try:
        return _template(new, root) == _template(old, root)
    except DecodeError:  # such as a huge number, which no API server sends
        return False


def _template(workload: Encoded, root: Path) -> object:
    value: object = decode(dict[str, Any], workload)
    for name in root.split("."):
        value = value.get(name) if isinstance(value, Mapping) else None
    return value


def _as_warning(violation: Violation, consequence: str) -> Violation:
    detail = "; ".join(filter(None, (violation.error.detail, consequence)))
    error = replace(violation.error, detail=detail)
    return replace(violation, error=error, enforcement=Enforcement.WARN)
