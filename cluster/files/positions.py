"""The positions of a document's fields in its text.

Positions form a tree with the same shape as the value. A field is at its key, and a list item is at
its first character.
"""

import json
import re
from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

Step = str | int
"""A mapping key or a list index."""

_PATH_SEGMENT: Final = re.compile(r"\[([^\]]*)\]|([^.\[]+)")
"""The next step of a field path: a key or index in brackets, or a field name."""
_JSON_TOKEN: Final = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"|[{}\[\]]|[^\s{}\[\],:"]+', re.DOTALL)
"""A JSON token other than a comma or colon, which the order of the other tokens implies."""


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
    """Compute the line and column of every field in ``text``, which must be valid JSON."""
    breaks = [found.start() for found in re.finditer("\n", text)]
    root = SourcePosition(first_line, 1)
    parents: list[SourcePosition] = []
    key: SourcePosition | None = None
    name = ""
    for found in _JSON_TOKEN.finditer(text):
        word, offset = found.group(), found.start()
        if word in "}]":
            parents.pop()
            continue
        line = bisect_right(breaks, offset - 1)
        position = SourcePosition(
            first_line + line, offset - (breaks[line - 1] if line else -first_column)
        )
        parent = parents[-1].members if parents else None
        if isinstance(parent, dict) and key is None:
            name, key = json.loads(word), position
            continue
        if isinstance(parent, dict) and key is not None:
            position, key = key, None
            parent[name] = position
        elif isinstance(parent, list):
            parent.append(position)
        else:
            root = position
        if word in "{[":
            position.members = {} if word == "{" else []
            parents.append(position)
    return root
