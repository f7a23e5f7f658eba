"""The maximum length of a list. :mod:`rules.model.api` has each list's limit."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from rules.constraints.base import Constraint
from rules.field import (
    FieldError,
    Path,
    too_many,
)


@dataclass(frozen=True, slots=True)
class MaxItems(Constraint):
    """A list must not have more items than its limit.

    Why: every party reads whole objects; the limits keep them small. When ``requesters`` overflows,
    drop those with intent 'Withdrawn' first.
    Source: ``+k8s:maxItems`` in v1alpha1/types.go.
    """

    rule = "max-items"
    decisive = True
    limit: int

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if len(value) > self.limit:
            yield too_many(path, len(value), self.limit)
