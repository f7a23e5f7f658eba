"""Load the pickles that a release wrote before a class gained fields."""

from collections.abc import Sequence
from typing import Any, TypeVar

_T = TypeVar("_T")


def loads_older_pickles(cls: type[_T]) -> type[_T]:
    """Give the fields that a pickle lacks their defaults.

    This is for frozen dataclasses with slots, which pickle the values of their fields in order.
    Before Python 3.11.4, ``dataclass`` replaces a ``__setstate__`` in the body of such a class.
    """

    def set_state(self: Any, values: Sequence[Any]) -> None:
        cls.__init__(self, *values)

    cls.__setstate__ = set_state  # type: ignore[attr-defined]
    return cls
