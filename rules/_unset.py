"""Defaults that tell an absent field from one that its author left empty, but compare equal."""

from enum import StrEnum
from typing import Any, Final


class _Text(StrEnum):
    UNSET = ""


class _Items(tuple[Any, ...]):
    __slots__ = ()


class _Labels(dict[str, str]): ...


UNSET_TEXT: Final[str] = _Text.UNSET
UNSET_ITEMS: Final[tuple[Any, ...]] = _Items()
UNSET_LABELS: Final[dict[str, str]] = _Labels()
UNSET_FLAG: Final[Any] = 0


def is_left_empty(value: object) -> bool:
    """Whether a field with one of these defaults was written as false, "", [] or {}."""
    return not value and type(value) in (bool, str, tuple, dict)
