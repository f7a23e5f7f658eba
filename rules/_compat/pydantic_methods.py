"""The pydantic methods that the API models had in the first release; see ``rules/_compat/``."""

from collections.abc import Mapping
from copy import deepcopy
from typing import Any

from msgspec import structs, to_builtins

from rules._model_parts.field_validation import fields_of
from rules.api import ApiType
from rules.decode import decode_model


def _model_validate(model: type[ApiType], obj: Any) -> ApiType:
    """Decode a mapping with camelCase or snake_case keys. Raises DecodeError, a ValueError."""
    return decode_model(model, _with_json_names(model, obj))


model_validate: Any = classmethod(_model_validate)


def _with_json_names(model: type[ApiType] | None, value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [_with_json_names(model, item) for item in value]
    if model is None or not isinstance(value, Mapping):
        return value
    return {
        field.name: _with_json_names(field.model, value[key])
        for field in fields_of(model)
        for key in (field.attribute, field.name)
        if key in value
    }


def model_copy(
    self: ApiType, *, update: Mapping[str, Any] | None = None, deep: bool = False
) -> ApiType:
    """Return a copy with the attributes in ``update`` replaced."""
    return structs.replace(deepcopy(self) if deep else self, **(update or {}))


def model_dump(
    self: ApiType,
    *,
    mode: str = "python",
    by_alias: bool = False,
    exclude_unset: bool = False,
    exclude_defaults: bool = False,
    exclude_none: bool = False,
) -> Any:
    """Return the fields as a dict. A field that has its default value counts as unset."""

    def is_kept(field: structs.FieldInfo, value: Any) -> bool:
        factory = field.default_factory
        default = factory() if callable(factory) else field.default
        is_excluded = (exclude_unset or exclude_defaults) and value == default
        return not (is_excluded or (exclude_none and value is None))

    def dump(value: Any) -> Any:
        if isinstance(value, tuple):
            items = map(dump, value)
            return list(items) if mode == "json" else tuple(items)
        if not isinstance(value, ApiType):
            return to_builtins(value) if mode == "json" else deepcopy(value)
        return {
            field.encode_name if by_alias else field.name: dump(item)
            for field, item in zip(structs.fields(value), structs.astuple(value), strict=True)
            if is_kept(field, item)
        }

    return dump(self)
