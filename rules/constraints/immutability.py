"""Fields that an update may not change, remove or lower."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from rules.constraints.base import Constraint
from rules.field import (
    FieldError,
    Path,
    format_value,
    invalid,
)


@dataclass(frozen=True, slots=True)
class Immutable(Constraint):
    """An immutable field may not change after the object was created.

    Why: an eviction is about one pod, and a request belongs to one requester, for its whole life.
    To evict another pod create another EvictionRequest.
    Source: ``+k8s:immutable`` in v1alpha1/types.go.
    """

    rule = "immutable-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if updating:
            yield invalid(path, value, "field is immutable")


@dataclass(frozen=True, slots=True)
class SetOnce(Constraint):
    """A set-once field may not be changed or removed after it is set.

    Why: other clients act on a responder's priority, start time and completion time.
    Source: ``+k8s:update=NoModify`` and ``+k8s:update=NoUnset`` in v1alpha1/types.go.
    """

    rule = "set-once-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if old is not None:
            yield invalid(
                path, value, f"may not be changed or removed once set (is {format_value(old)})"
            )


@dataclass(frozen=True, slots=True)
class NeverUnset(Constraint):
    """``observedGeneration`` may not be removed once it is set.

    Why: without it, requesters cannot tell a stale status from a current one.
    Source: ``+k8s:update=NoUnset`` in v1alpha1/types.go.
    """

    rule = "kept-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if old is not None and value is None:
            yield invalid(path, value, f"may not be removed once set (is {format_value(old)})")


@dataclass(frozen=True, slots=True)
class NeverDecreases(Constraint):
    """``observedGeneration`` may not decrease.

    Why: a lower generation would mean that a stale status replaces a newer one.
    Source: ``+k8s:monotonic`` in v1alpha1/types.go.
    """

    rule = "growing-fields"

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if old is not None and value < old:
            yield invalid(path, value, f"may not be decreased from {old}")
