"""Validates a policy's fields and selectors, for admission and for stored policies."""

from collections.abc import Iterator

from rules.field import FieldError, Path, forbidden, invalid, required
from rules.model.field_validation import validate_fields
from rules.model.policies import (
    COMPARING,
    AnyPolicy,
    LabelRequirement,
    LabelSelector,
    Operator,
    ResponderPolicySpec,
)
from rules.policy.stored import UnreadableSpec
from rules.text import formats


def selectors_of(spec: ResponderPolicySpec) -> dict[Path, LabelSelector]:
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


def field_and_selector_errors(spec: ResponderPolicySpec) -> Iterator[FieldError]:
    if isinstance(spec, UnreadableSpec):
        yield from spec.errors
    yield from (each.error for each in validate_fields(Path("spec"), spec, None, updating=False))
    for path, selector in selectors_of(spec).items():
        yield from validate_selector(path, selector)


def is_invalid_policy(policy: AnyPolicy) -> bool:
    return any(field_and_selector_errors(policy.spec))
