"""Finds the fields that a policy's author left empty. A decoded policy shows them as absent."""

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from rules.field import Path
from rules.model.api import ApiType
from rules.model.decode import Encoded, decode
from rules.model.field_validation import fields_of
from rules.model.policies import AnyPolicy, ClusterResponderPolicySpec
from rules.policy.stored import decode_policy

_SPEC: Final = Path("spec")


class StoredPolicy(NamedTuple):
    policy: AnyPolicy
    empty_fields: frozenset[Path]


class _SpecOnly(ApiType):
    spec: Any = None


def read_stored_policy(model: type[AnyPolicy], document: Encoded) -> StoredPolicy:
    """Decode a policy, which may be invalid. Raises DecodeError if it is not a JSON object."""
    return StoredPolicy(decode_policy(model, document), find_empty_fields(document))


def find_empty_fields(policy: Encoded) -> frozenset[Path]:
    """Return the fields of a policy's spec that are false, "", [] or {}. Raises DecodeError."""
    return frozenset(_walk(ClusterResponderPolicySpec, decode(_SpecOnly, policy).spec, _SPEC))


def _walk(model: type[ApiType] | None, value: Any, path: Path) -> Iterator[Path]:
    if value is not None and not value:
        yield path
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _walk(model, item, path.at(index))
    elif model is not None and isinstance(value, Mapping):
        for field in fields_of(model):
            yield from _walk(field.model, value.get(field.name), path.child(field.name))
