"""Lets a private record extend a released tuple, which may not gain a field."""

from typing import Any, Self


class ExtendedTuple(tuple[Any, ...]):  # noqa: SLOT001 - the further fields are attributes
    """A record whose further fields have a name but no position, as in ``os.stat_result``.

    Released functions can return it, because it unpacks like the released tuple and equals it.
    """

    @classmethod
    def extend(cls, released: tuple[Any, ...], **fields: Any) -> Self:
        record = tuple.__new__(cls, released)
        vars(record).update(fields)
        return record

    def _replace(self, **changes: Any) -> Self:
        return self.extend(super()._replace(**changes), **vars(self))  # type: ignore[misc]

    def __eq__(self, other: object) -> bool:
        has_same_fields = not isinstance(other, ExtendedTuple) or vars(self) == vars(other)
        return has_same_fields and super().__eq__(other) is True

    __ne__ = object.__ne__
    __hash__ = tuple.__hash__
