"""Finds the fields that an update changes, so that unaffected rules can be skipped."""

from functools import cache
from operator import attrgetter
from typing import Any, Final, NamedTuple

from rules.field import Path
from rules.model.api import ApiType
from rules.model.field_validation import fields_of

PARTS: Final = ("metadata", "spec", "status")


class _ComparedField(NamedTuple):
    """A field of metadata, spec or status, with its merge key if it is a keyed list."""

    attribute: str
    path: Path
    key: str | None
    item_fields: tuple[tuple[str, Path], ...]
    """Attribute and path of every field of an item."""


def changed_fields(new: ApiType, old: ApiType, part: str) -> frozenset[str]:
    """The paths of the fields that differ in ``part``: "metadata", "spec" or "status".

    For a keyed list this includes the fields of its items, such as
    ``status.responders.heartbeatTime``.
    """
    new_part, old_part = getattr(new, part), getattr(old, part)
    if new_part == old_part:
        return frozenset()
    changed: set[str] = set()
    for member in _compared_fields(type(new_part), part):  # type: ignore[arg-type]
        value, stored = getattr(new_part, member.attribute), getattr(old_part, member.attribute)
        if value != stored:
            changed.add(member.path)
            if member.key is not None:
                changed.update(_changed_item_fields(member, value, stored))
    return frozenset(changed)


def _changed_item_fields(member: _ComparedField, items: Any, stored: Any) -> list[Path]:
    key = attrgetter(member.key or "")
    if list(map(key, items)) != list(map(key, stored)):
        # Items were added, removed or moved, so any field may differ at a given position.
        return [path for _, path in member.item_fields]
    return [
        path
        for position, item in enumerate(items)
        if item != (stored_item := stored[position])
        for attribute, path in member.item_fields
        if getattr(item, attribute) != getattr(stored_item, attribute)
    ]


@cache
def _compared_fields(part_type: type[ApiType], part: str) -> tuple[_ComparedField, ...]:
    return tuple(
        _ComparedField(
            field.attribute,
            path := Path(part).child(field.name),
            field.key,
            tuple(
                (item.attribute, path.child(item.name))
                for item in (fields_of(field.model) if field.key and field.model else ())
            ),
        )
        for field in fields_of(part_type)
    )
