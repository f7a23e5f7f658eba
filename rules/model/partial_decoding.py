"""Decodes what is readable of an object that has fields of the wrong type or range."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

import msgspec

from rules.field import ErrorType, FieldError, Path, invalid
from rules.model.api import ApiType
from rules.model.decode import DecodeError, Encoded, decode_model, load, read
from rules.model.field_validation import Field, fields_of

FIELD_TYPES: Final = "field-types"
"""The rule that an undecodable field violates."""
_MAX_ITEMS: Final = 100
"""A longer list with an undecodable item is left out as a whole, which bounds the work."""


class UndecodableField(NamedTuple):
    error: FieldError
    value: Any
    """The parsed JSON that was left out."""


def decode_partially[ModelT: ApiType](
    model: type[ModelT], document: Encoded
) -> tuple[ModelT, list[UndecodableField]]:
    """Decode an object without its undecodable fields, and list those.

    Raises DecodeError if ``document`` is not a JSON object that an API server could send.
    """
    if isinstance(document, (bytes, msgspec.Raw)):
        try:
            return read(model, document), []
        except DecodeError:
            document = load(_without_managed_fields(document))
    with suppress(DecodeError):
        return decode_model(model, document), []
    left_out: list[UndecodableField] = []
    readable = _readable_fields(model, decode_model(dict, document), Path(), left_out)
    return decode_model(model, readable), left_out


def _without_managed_fields(data: bytes | msgspec.Raw) -> bytes:
    """A client can nest them deeper than :func:`load` allows."""
    parts = read(dict[str, msgspec.Raw], data)
    with suppress(KeyError, DecodeError):
        metadata = read(dict[str, msgspec.Raw], parts["metadata"])
        del metadata["managedFields"]
        parts["metadata"] = msgspec.Raw(msgspec.json.encode(metadata))
    return msgspec.json.encode(parts)


def _readable_fields(
    model: type[ApiType], document: Mapping[str, Any], root: Path, left_out: list[UndecodableField]
) -> dict[str, Any]:
    readable: dict[str, Any] = {}
    for field in fields_of(model):
        if (value := document.get(field.name)) is None:
            continue
        path = root.child(field.name)
        try:
            decode_model(model, {field.name: value}, root)
        except DecodeError as error:
            if (value := _readable_part(field, value, path, left_out)) is None:
                whole = document[field.name]
                left_out.append(UndecodableField(_field_error(error, path, whole), whole))
                continue
        readable[field.name] = value
    return readable


def _readable_part(field: Field, value: Any, path: Path, left_out: list[UndecodableField]) -> Any:
    """Return the readable fields of a nested object, or of each in a list. Otherwise None."""
    if field.model is None:
        return None
    if not field.is_list:
        is_object = isinstance(value, Mapping)
        return _readable_fields(field.model, value, path, left_out) if is_object else None
    if not isinstance(value, list) or len(value) > _MAX_ITEMS:
        return None
    if not all(isinstance(item, Mapping) for item in value):
        return None
    return [
        _readable_fields(field.model, item, path.at(position), left_out)
        for position, item in enumerate(value)
    ]


def _field_error(error: DecodeError, path: Path, value: Any) -> FieldError:
    if error.path == path and not isinstance(value, Mapping | list):
        return invalid(path, value, error.detail)
    return FieldError(ErrorType.INVALID, error.path, error.detail)
