"""The base class of all field constraints."""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from typing import Any, ClassVar

from rules.field import (
    FieldError,
    Path,
)


class Constraint(ABC):
    """A constraint on one field, checked only when the value changes.

    ``value`` and ``old`` are the new and the stored value, or None if unset. ``old`` is also None
    on CREATE and for a new list item.
    """

    rule: ClassVar[str]
    """The rule id in logs, metrics and docs."""
    decisive: ClassVar[bool] = False
    """Whether a failure skips the field's other constraints."""

    @abstractmethod
    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        """Yield an error for each way in which ``value`` violates this constraint."""
