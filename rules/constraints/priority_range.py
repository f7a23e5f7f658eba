"""The range of a priority or another number. :mod:`rules.model.api` has the limits."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from rules.constraints.base import Constraint
from rules.field import (
    FieldError,
    Path,
    invalid,
)


@dataclass(frozen=True, slots=True)
class Minimum(Constraint):
    """A number must not be below its minimum.

    Why: generations count from 1 and priorities from 0.
    Source: ``+k8s:minimum`` in v1alpha1/types.go.
    """

    rule = "minimum-values"
    limit: int

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if value < self.limit:
            yield invalid(path, value, f"must be greater than or equal to {self.limit}")


@dataclass(frozen=True, slots=True)
class Maximum(Constraint):
    """A number must not be above its maximum.

    Why: priorities end at 100000, so that every party knows the whole scale.
    Source: ``+k8s:maximum`` in v1alpha1/types.go.
    """

    rule = "maximum-values"
    limit: int

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if value > self.limit:
            yield invalid(path, value, f"must be less than or equal to {self.limit}")
