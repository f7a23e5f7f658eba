"""Decodes stored policies and skips those with invalid responders or selectors.

Such a policy can exist only if validation was bypassed. Applying part of it would be unpredictable,
and an invalid responder would get the pods rejected.
"""

from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from rules.model.decode import DecodeError
from rules.model.policies import AnyPolicy
from rules.policy.coverage import is_coverage_policy
from rules.policy.stored import decode_policy
from rules.policy.validation import is_invalid_policy


def read_policies(model: type[AnyPolicy], documents: Iterable[Any]) -> tuple[AnyPolicy, ...]:
    """Decode the valid policies of users among ``documents``, sorted by name."""
    policies: list[AnyPolicy] = []
    for document in documents:
        with suppress(DecodeError):
            policies.append(decode_policy(model, document))
    valid = (each for each in policies if not (is_coverage_policy(each) or is_invalid_policy(each)))
    return tuple(sorted(valid, key=lambda policy: policy.metadata.name))
