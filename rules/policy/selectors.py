"""A label selector must have valid keys, values and operators.

In and NotIn need values; Exists and DoesNotExist may not have any.

Why: such a policy would add no responders, and its wait could hold other pods than intended.
Source: apimachinery pkg/apis/meta/v1/validation, ``ValidateLabelSelector``.
Admitted: {matchLabels: {app: web}, matchExpressions: [{key: tier, operator: In, values: [db]}]}
Refused: {matchExpressions: [{key: tier, operator: In}]}
"""

from collections.abc import Iterator

from rules.field import FieldError
from rules.model.policies import (
    AnyPolicy,
)
from rules.policy.validation import selectors_of, validate_selector
from rules.rule import Context, Rule


def _check(new: AnyPolicy, *, old: AnyPolicy | None, context: Context) -> Iterator[FieldError]:
    stored = selectors_of(old.spec) if old is not None else {}
    for path, selector in selectors_of(new.spec).items():
        if selector != stored.get(path):
            yield from validate_selector(path, selector)


RULE: Rule[AnyPolicy] = Rule(
    name="well-formed-selectors",
    doc=__doc__,
    reads=("spec.podSelector", "spec.namespaceSelector"),
    create=_check,
    update=_check,
)
