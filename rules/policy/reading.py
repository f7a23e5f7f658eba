"""Decodes stored policies and skips those with invalid responders or selectors.

Such a policy can exist only if validation was bypassed. Applying part of it would be unpredictable,
and an invalid responder would get the pods rejected.
"""

from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from rules.decode import DecodeError, decode_model
from rules.field import Path
from rules.field_validation import validate_fields
from rules.policies import AnyPolicy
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
    if any(validate_fields(Path("spec"), policy.spec, None, updating=False)):
        return True
    return any(any(validate_selector(*each)) for each in _selectors_of(policy.spec).items())
