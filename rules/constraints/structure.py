"""Required fields, unions and the keys of a list."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from rules.constraints.base import Constraint
from rules.field import (
    FieldError,
    Path,
    duplicate,
    invalid,
    required,
)


@dataclass(frozen=True, slots=True)
class Required(Constraint):
    """A required field must be present and must not be empty.

    Why: without these fields an object names no target, no requester or no state.
    Source: ``+k8s:required`` in v1alpha1/types.go.
    """

    rule = "required-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if value is None or value == "":
            yield required(path)


@dataclass(frozen=True, slots=True)
class Unique(Constraint):
    """List items must have different keys.

    Why: server-side apply merges these lists by key; a repeated key would make an item unreachable.
    Source: ``+k8s:listType=map`` and ``+k8s:listMapKey`` in v1alpha1/types.go.
    """

    rule = "unique-keys"
    key: str
    """The merge key. It must be one word, so that its Python and JSON names are equal."""

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        for position in duplicate_indexes([getattr(item, self.key) for item in value]):
            yield duplicate(path.at(position), getattr(value[position], self.key))


@dataclass(frozen=True, slots=True)
class ExactlyOneMember(Constraint):
    """Exactly one member of a target must be set.

    Why: an eviction has one target; ``pod`` is the only kind of target today.
    Source: ``+k8s:unionMember`` in v1alpha1/types.go.
    """

    rule = "one-target"
    members: tuple[str, ...]

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if sum(getattr(value, member) is not None for member in self.members) != 1:
            yield invalid(path, "", f"must specify exactly one of: {', '.join(self.members)}")


def duplicate_indexes(keys: Sequence[str]) -> Sequence[int]:
    """The indexes of the keys that duplicate an earlier key."""
    if len(set(keys)) == len(keys):
        return ()
    first: dict[str, int] = {}
    return [index for index, key in enumerate(keys) if first.setdefault(key, index) != index]
