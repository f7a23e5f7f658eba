"""Field paths, error types and field errors as Kubernetes reports them.

Source of the vocabulary: apimachinery ``pkg/util/validation/field`` (``ErrorType``, ``Path`` and
``Error.ErrorBody``), Kubernetes 1.37.2. Clients compare cause types and field paths literally.
"""

import json
from collections.abc import Iterable
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

import msgspec

from rules.text.times import format_time

# In characters. A longer value would bury the error message.
MAX_SHOWN_VALUE: Final = 200


class ErrorType(StrEnum):
    """The ``reason`` of one cause in ``status.details.causes``."""

    REQUIRED = "FieldValueRequired"
    INVALID = "FieldValueInvalid"
    DUPLICATE = "FieldValueDuplicate"
    NOT_SUPPORTED = "FieldValueNotSupported"
    FORBIDDEN = "FieldValueForbidden"
    TOO_LONG = "FieldValueTooLong"
    TOO_MANY = "FieldValueTooMany"


_PREFIXES: Final = {
    ErrorType.REQUIRED: "Required value",
    ErrorType.INVALID: "Invalid value",
    ErrorType.DUPLICATE: "Duplicate value",
    ErrorType.NOT_SUPPORTED: "Unsupported value",
    ErrorType.FORBIDDEN: "Forbidden",
    ErrorType.TOO_LONG: "Too long",
    ErrorType.TOO_MANY: "Too many",
}


class Path(str):
    """A field path such as ``status.responders[0].startTime``."""

    __slots__ = ()

    def child(self, name: str) -> Path:
        return Path(f"{self}.{name}" if self else name)

    def at(self, position: int) -> Path:
        return Path(f"{self}[{position}]")

    def key(self, key: str) -> Path:
        return Path(f"{self}[{key}]")


class FieldError(msgspec.Struct, frozen=True, gc=False):
    """A validation error on one field.

    ``shown`` is the invalid value formatted for printing, or None. ``detail`` says what is allowed.
    """

    type: ErrorType
    field: Path
    detail: str = ""
    shown: str | None = None

    @property
    def message(self) -> str:
        """The cause's message: error type, value and detail, without the field path."""
        text = f"{_PREFIXES[self.type]}: {self.shown}" if self.shown else _PREFIXES[self.type]
        return f"{text}: {self.detail}" if self.detail else text

    def __str__(self) -> str:
        return f"{self.field}: {self.message}"


def required(field: Path, detail: str = "must be set") -> FieldError:
    return FieldError(ErrorType.REQUIRED, field, detail)


def invalid(field: Path, value: object, detail: str) -> FieldError:
    return FieldError(ErrorType.INVALID, field, detail, format_value(value))


def forbidden(field: Path, detail: str) -> FieldError:
    return FieldError(ErrorType.FORBIDDEN, field, detail)


def duplicate(field: Path, key: str) -> FieldError:
    return FieldError(ErrorType.DUPLICATE, field, shown=format_value(key))


def not_supported(field: Path, value: str, supported: Iterable[str]) -> FieldError:
    listed = ", ".join(format_value(choice) for choice in supported)
    return FieldError(
        ErrorType.NOT_SUPPORTED, field, f"supported values: {listed}", format_value(value)
    )


def too_long(field: Path, limit: int, unit: str) -> FieldError:
    return FieldError(ErrorType.TOO_LONG, field, f"may not be more than {limit} {unit}")


def too_many(field: Path, count: int, limit: int) -> FieldError:
    return FieldError(ErrorType.TOO_MANY, field, f"must have at most {limit} items", str(count))


def format_value(value: object) -> str:
    """Format ``value`` as JSON, truncated to :data:`MAX_SHOWN_VALUE` characters."""
    if isinstance(value, datetime):
        value = format_time(value)
    text = str(value) if type(value) is int else _as_json(value)
    return text if len(text) <= MAX_SHOWN_VALUE else f"{text[:MAX_SHOWN_VALUE]}…"


def _json_default(value: object) -> Any:
    if isinstance(value, datetime):
        return format_time(value)
    if isinstance(value, msgspec.Struct):
        return msgspec.to_builtins(value)
    return str(value)


_as_json: Final = json.JSONEncoder(ensure_ascii=False, default=_json_default).encode
