"""Decodes stored policies and skips those with invalid responders or selectors.

Such a policy can exist only if validation was bypassed. Applying part of it would be unpredictable,
and an invalid responder would get the pods rejected.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from rules.decode import DecodeError, decode_model
from rules.field import FieldError, Path
from rules.field_validation import validate_fields
from rules.policies import AnyPolicy, ResponderPolicySpec
from rules.policy.selectors import _selectors_of, validate_selector


def read_policies(model: type[AnyPolicy], documents: Iterable[Any]) -> tuple[AnyPolicy, ...]:
    """Decode the valid policies among ``documents``, sorted by name."""
    policies: list[AnyPolicy] = []
    for document in documents:
        with suppress(DecodeError):
            policies.append(decode_model(model, document))
    valid = (policy for policy in policies if not _is_invalid_policy(policy))
    return tuple(sorted(valid, key=lambda policy: policy.metadata.name))


def _is_invalid_policy(policy: AnyPolicy) -> bool:
    return any(_field_and_selector_errors(policy.spec))


def _field_and_selector_errors(spec: ResponderPolicySpec) -> Iterator[FieldError]:
    yield from (each.error for each in validate_fields(Path("spec"), spec, None, updating=False))
    for path, selector in _selectors_of(spec).items():
        yield from validate_selector(path, selector)
