"""A label selector must have valid keys, values and operators.

In and NotIn need values; Exists and DoesNotExist may not have any.

Why: a policy with an invalid selector would be ignored.
Source: apimachinery pkg/apis/meta/v1/validation, ``ValidateLabelSelector``.
Admitted: {matchLabels: {app: web}, matchExpressions: [{key: tier, operator: In, values: [db]}]}
Refused: {matchExpressions: [{key: tier, operator: In}]}
"""

from collections.abc import Iterator

from rules import formats
from rules.field import FieldError, Path, forbidden, invalid, required
from rules.policies import (
    COMPARING,
    AnyPolicy,
    LabelRequirement,
    LabelSelector,
    Operator,
    ResponderPolicySpec,
)
from rules.rule import Context, Rule


def _check(new: AnyPolicy, *, old: AnyPolicy | None, context: Context) -> Iterator[FieldError]:
    stored = _selectors_of(old.spec) if old is not None else {}
    for path, selector in _selectors_of(new.spec).items():
        if selector != stored.get(path):
            yield from validate_selector(path, selector)


def _selectors_of(spec: ResponderPolicySpec) -> dict[Path, LabelSelector]:
    selectors = {
        Path("spec.podSelector"): spec.pod_selector,
        Path("spec.namespaceSelector"): getattr(spec, "namespace_selector", None),
    }
    return {path: selector for path, selector in selectors.items() if selector is not None}


def validate_selector(path: Path, selector: LabelSelector) -> Iterator[FieldError]:
    """Yield errors for a label selector's invalid keys and values."""
    labels = path.child("matchLabels")
    for key, value in selector.match_labels.items():
        if not formats.is_qualified_name(key):
            yield invalid(labels, key, formats.QUALIFIED_NAME_HELP)
        if not formats.is_label_value(value):
            yield invalid(labels.key(key), value, formats.LABEL_VALUE_HELP)
    for position, requirement in enumerate(selector.match_expressions):
        yield from _validate_requirement(path.child("matchExpressions").at(position), requirement)


def _validate_requirement(path: Path, requirement: LabelRequirement) -> Iterator[FieldError]:
    if requirement.key and not formats.is_qualified_name(requirement.key):
        yield invalid(path.child("key"), requirement.key, formats.QUALIFIED_NAME_HELP)
    values = path.child("values")
    compares = requirement.operator in COMPARING
    if compares and not requirement.values:
        yield required(values, f"must be set where operator is '{requirement.operator}'")
    elif not compares and requirement.operator in tuple(Operator) and requirement.values:
        yield forbidden(values, f"may not be set where operator is '{requirement.operator}'")
    for position, value in enumerate(requirement.values):
        if not formats.is_label_value(value):
            yield invalid(values.at(position), value, formats.LABEL_VALUE_HELP)


RULE: Rule[AnyPolicy] = Rule(
    name="well-formed-selectors",
    doc=__doc__,
    reads=("spec.podSelector", "spec.namespaceSelector"),
    create=_check,
    update=_check,
)
