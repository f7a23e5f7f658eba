"""Applies the models' field constraints to the values that a write changes.

Unchanged values are skipped (ratcheting), so an object that predates a constraint can still be
updated. List items are compared with the stored item that has the same key.
Source: apimachinery ``pkg/api/validate/each.go`` and the generated validators (1.37.2).
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache, lru_cache
from typing import Annotated, Any, Final, get_args, get_origin

from msgspec import Struct, structs

from rules.constraints import Constraint, Unique
from rules.field import FieldError, Path
from rules.model.api import ApiType

# Most paths are built only to be discarded, and a lookup is cheaper. They hold no user's text.
_child_path: Final = lru_cache(maxsize=1024)(Path.child)
_item_path: Final = lru_cache(maxsize=1024)(Path.at)


class ConstraintViolation(Struct, frozen=True, gc=False):
    rule: str
    error: FieldError


@dataclass(frozen=True, slots=True)
class Field:
    """The constraints of one model field."""

    attribute: str
    name: str
    decisive: tuple[Constraint, ...]
    others: tuple[Constraint, ...]
    key: str | None
    """The merge key of a keyed list; None for other fields."""
    is_list: bool
    model: type[ApiType] | None
    """The model that the field holds, directly, optionally, or as list items."""

    @classmethod
    def from_field_info(cls, info: structs.FieldInfo) -> Field:
        bare, *markers = get_args(info.type) if get_origin(info.type) is Annotated else (info.type,)
        constraints = [marker for marker in markers if isinstance(marker, Constraint)]
        return cls(
            attribute=info.name,
            name=info.encode_name,
            decisive=tuple(each for each in constraints if each.decisive),
            others=tuple(each for each in constraints if not each.decisive),
            key=next((each.key for each in constraints if isinstance(each, Unique)), None),
            is_list=get_origin(bare) is tuple,
            model=nested_model(info.type),
        )

    def validate(
        self, path: Path, value: Any, old: Any, *, updating: bool
    ) -> Iterator[ConstraintViolation]:
        """Validate a changed ``value`` and its nested fields."""
        stopped = False
        for each in self.decisive:
            for error in each.check(path, value, old, updating=updating):
                stopped = True
                yield ConstraintViolation(each.rule, error)
        if stopped or value is None:
            return
        for each in self.others:
            for error in each.check(path, value, old, updating=updating):
                yield ConstraintViolation(each.rule, error)
        if isinstance(value, ApiType):
            yield from validate_fields(path, value, old, updating=updating)
        elif self.key is not None:
            yield from self._validate_items(path, value, old or (), updating=updating)
        elif self.model is not None and _constrained_fields(self.model):
            # Items without a key cannot be matched to stored ones, so all are validated.
            for position, item in enumerate(value):
                yield from validate_fields(
                    _item_path(path, position), item, None, updating=updating
                )

    def _validate_items(
        self, path: Path, items: Any, old: Any, *, updating: bool
    ) -> Iterator[ConstraintViolation]:
        key = self.key or ""
        stored = {getattr(item, key): item for item in reversed(old)}  # the first duplicate wins
        for position, item in enumerate(items):
            previous = stored.get(getattr(item, key))
            if item != previous:
                yield from validate_fields(
                    _item_path(path, position), item, previous, updating=updating
                )


@cache
def fields_of(model: type[ApiType]) -> tuple[Field, ...]:
    """Every field of ``model`` in declaration order."""
    return tuple(map(Field.from_field_info, structs.fields(model)))


@cache
def _constrained_fields(model: type[ApiType]) -> tuple[Field, ...]:
    """The fields of ``model`` that have a constraint at any depth."""
    return tuple(
        field
        for field in fields_of(model)
        if field.decisive or field.others or (field.model and _constrained_fields(field.model))
    )


def nested_model(annotation: Any) -> type[ApiType] | None:
    """The API model class in a type annotation such as ``X | None`` or ``tuple[X, ...]``."""
    if isinstance(annotation, type) and issubclass(annotation, ApiType):
        return annotation
    inner = (nested_model(argument) for argument in getattr(annotation, "__args__", ()))
    return next((model for model in inner if model is not None), None)


def validate_fields(
    path: Path, new: ApiType, old: ApiType | None, *, updating: bool
) -> Iterator[ConstraintViolation]:
    """Yield the constraint violations in the fields of ``new`` that differ from ``old``.

    ``path`` is the field path of ``new``. ``old`` is None on CREATE and for a new list item.
    """
    for field in _constrained_fields(type(new)):
        value = getattr(new, field.attribute)
        previous = getattr(old, field.attribute) if old is not None else None
        if old is None or value != previous:
            yield from field.validate(
                _child_path(path, field.name), value, previous, updating=updating
            )
