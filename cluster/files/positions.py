"""The positions of a document's fields in its text.

Positions form a tree with the same shape as the value. A field is at its key, and a list item is at
its first character.
"""

import json
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final, NamedTuple

Step = str | int
"""A mapping key or a list index."""

_PATH_SEGMENT: Final = re.compile(r"\[([^\]]*)\]|([^.\[]+)")
"""The next step of a field path: a key or index in brackets, or a field name."""
_find_token: Final = re.compile(r"[^\s,:]").search
_read_json_value: Final = json.JSONDecoder(parse_int=str, parse_float=str).raw_decode
"""Returns a value and its end. Numbers stay text, because Python rejects very long ones."""


@dataclass(slots=True)
class SourcePosition:
    """The line and column of a value, counted from 1, and the positions of its contents."""

    line: int
    column: int
    members: dict[str, SourcePosition] | list[SourcePosition] | None = None
    text: str | None = None
    """The content of a literal block scalar, or None for other values."""
    text_line: int = 0
    """The line where that text starts."""


NOWHERE: Final = SourcePosition(0, 0)
"""The position of an object that was read from a cluster, not a file."""


def format_field_path(steps: Iterable[Step]) -> str:
    """Format keys and indexes as a field path, such as ``spec.containers[0].name``."""
    parts = (f"[{step}]" if isinstance(step, int) else f".{step}" for step in steps)
    return "".join(parts).removeprefix(".")


def position_of_field(place: SourcePosition, steps: Iterable[Step]) -> SourcePosition:
    """Return the position of the field at the path ``steps``, or of its nearest existing parent."""
    for step in steps:
        members: Any = place.members
        try:
            place = members[step]
        except LookupError, TypeError:
            break
    return place


def locate_field_path(root: SourcePosition, path: str) -> SourcePosition:
    """Return the position of the field ``path``, or of its nearest existing parent.

    ``path`` looks like ``status.responders[0].startTime``. It can lead into an annotation that
    holds JSON in a block scalar.
    """
    position, rest = root, path
    while rest:
        members = position.members or _embedded_json_positions(position)
        rest = rest.removeprefix(".")
        if isinstance(members, dict) and (key := _first_key_of_path(members, rest)):
            position, rest = members[key], rest.removeprefix(key)
            continue
        step = _PATH_SEGMENT.match(rest)
        if step is None:
            break
        child: SourcePosition | None = None
        if isinstance(members, dict):
            child = members.get(step[1] or step[2])
        elif isinstance(members, list) and (step[1] or "").isdecimal():
            child = members[int(step[1])] if int(step[1]) < len(members) else None
        if child is None:
            break
        position, rest = child, rest[step.end() :]
    return position


def _first_key_of_path(members: dict[str, SourcePosition], path: str) -> str:
    """Return the longest key that ``path`` starts with. Keys can contain dots and brackets."""
    ends = [found.start() for found in re.finditer(r"[.\[]|\Z", path)]
    return next((path[:end] for end in reversed(ends) if path[:end] in members), "")


def _embedded_json_positions(
    position: SourcePosition,
) -> dict[str, SourcePosition] | list[SourcePosition] | None:
    if position.text is None:
        return None
    try:
        json.loads(position.text)
    except ValueError, RecursionError:
        return None
    return json_positions(position.text, position.text_line).members


def json_positions(text: str, first_line: int = 1, first_column: int = 1) -> SourcePosition:
    """Return the positions of the fields in ``text``, which must be valid JSON."""
    start = _next_token(text, 0)
    return _JsonPosition(text, _Mark(0, first_line, first_column).moved(text, start), start)


class _Mark(NamedTuple):
    """An offset in a text, with its line and column."""

    offset: int
    line: int
    column: int

    def moved(self, text: str, offset: int) -> _Mark:
        if breaks := text.count("\n", self.offset, offset):
            return _Mark(offset, self.line + breaks, offset - text.rindex("\n", 0, offset))
        return _Mark(offset, self.line, self.column + offset - self.offset)


class _JsonPosition(SourcePosition):
    """Locates its members on first use, because a finding needs only those on its path."""

    def __init__(self, source: str, mark: _Mark, value_start: int) -> None:
        self.line, self.column, self.text, self.text_line = mark.line, mark.column, None, 0
        self._source, self._mark, self._value_start = source, mark, value_start

    @cached_property
    def members(self) -> dict[str, SourcePosition] | list[SourcePosition] | None:  # type: ignore[override]
        match self._source[self._value_start]:
            case "{":
                return dict(self._locate_members(has_keys=True))
            case "[":
                return [position for _, position in self._locate_members(has_keys=False)]
        return None

    def _locate_members(self, *, has_keys: bool) -> Iterator[tuple[str, SourcePosition]]:
        source, mark, key = self._source, self._mark, ""
        offset = _next_token(source, self._value_start + 1)
        while source[offset] not in "}]":
            mark = mark.moved(source, offset)
            if has_keys:
                key, end = _read_json_value(source, offset)
                offset = _next_token(source, end)
            yield key, _JsonPosition(source, mark, offset)
            _, end = _read_json_value(source, offset)
            offset = _next_token(source, end)


def _next_token(text: str, offset: int) -> int:
    found = _find_token(text, offset)
    return found.start() if found else len(text)
