"""Convert YAML to JSON values with positions, at least as strictly as kubectl.

This works on libyaml's events, because composing its nodes recurses without a bound. An alias
shares the value of its anchor; its expanded size and the nesting depth are counted and limited.
:mod:`cluster.files.plain_yaml` is the fast path for documents that use no special features.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import yaml

from cluster.files._tags import MERGE_TAG, is_custom_tag, parse_tagged_scalar
from cluster.files.positions import SourcePosition, Step, format_field_path
from cluster.files.scalars import parse_yaml_scalar
from rules.decode import MAX_DEPTH

MAX_VALUES: Final = 1_000_000
"""How many values the aliases of a file may expand to. A List of 10,000 pods has fewer."""
_CHARACTERS_PER_VALUE: Final = 32
"""A long string counts as several values, so aliases cannot multiply it beyond about 32 MiB."""
ALIAS_LIMIT: Final = (
    f"aliases must not expand to more than {MAX_VALUES} values or {MAX_DEPTH} levels"
)
DEPTH_LIMIT: Final = f"must not nest deeper than {MAX_DEPTH} levels"
# These name neither the alias nor the tag, which may be a password that lacks its quotes.
_UNKNOWN_ALIAS: Final = "an alias must name an anchor before it; quote a value that starts with '*'"
_CUSTOM_TAG: Final = "must be plain JSON values, without a tag; quote a value that starts with '!'"

MERGE: Final = "<<"
"""Merges the keys of a mapping, or of several, into this one (YAML 1.1 type repository)."""


@dataclass(frozen=True, slots=True)
class DocumentError:
    message: str
    line: int
    column: int
    steps: tuple[Step, ...] = ()
    """The keys and indexes that lead to the value with the error."""

    duplicate_key: str = ""
    overwritten: Any = field(default=None, compare=False)
    """The earlier value of the duplicate key."""
    kubectl_accepts: bool = False
    """Whether kubectl converts the document to JSON anyway."""
    custom_tag: str = ""
    """The tag of the value at ``steps``, which only another tool understands."""

    @property
    def path(self) -> str:
        return format_field_path(self.steps)


@dataclass(frozen=True, slots=True)
class YamlDocument:
    value: Any
    line: int
    """Its first line, counted from 1."""
    places: Callable[[], SourcePosition]
    """Returns the positions of the document and its fields."""
    problems: tuple[DocumentError, ...] = ()
    expanded: int = 0
    """The number of values that its aliases expand to."""


@dataclass(slots=True)
class _OpenMapOrList:
    """A mapping or sequence that is still being parsed."""

    value: Any
    members: Any
    """The positions of its contents: a dict for a mapping, a list for a sequence."""
    place: SourcePosition
    anchor: str | None
    keys: set[str] = field(default_factory=set)
    key: str | None = None
    """The key whose value comes next. None in sequences and when a key comes next."""
    key_place: SourcePosition = field(default_factory=lambda: SourcePosition(0, 0))
    merging: bool = False
    """Whether the value that comes next is to be merged."""
    size: int = 1
    height: int = 0


@dataclass(frozen=True, slots=True)
class _AnchoredValue:
    value: Any
    place: SourcePosition
    size: int
    height: int


class _InvalidDocument(Exception):  # noqa: N818 - a signal, caught where the document begins
    """The document exceeds a limit or cannot be represented as JSON."""


def read_with_positions(
    text: str, lines_before: int = 0, *, nulls: bool = False, as_text: bool = False
) -> Iterator[YamlDocument]:
    """Yield each non-empty document, adding ``lines_before`` to its line numbers.

    ``nulls`` keeps fields that are null, and ``as_text`` leaves scalars as strings. Raises
    yaml.YAMLError at a syntax error, after yielding the documents before it.
    """
    builder: _DocumentBuilder | None = None
    for event in yaml.parse(text, Loader=yaml.CSafeLoader):
        match event:
            case yaml.DocumentStartEvent():
                builder = _DocumentBuilder(lines_before, nulls=nulls, as_text=as_text)
            case yaml.DocumentEndEvent() if builder is not None:
                if builder.value is not None or builder.problems:
                    yield builder.build()
            case yaml.StreamStartEvent() | yaml.StreamEndEvent():
                pass
            case _ if builder is not None:
                builder.add_event(event)


class _DocumentBuilder:
    """Builds one document's JSON value and field positions from YAML parser events."""

    def __init__(self, lines_before: int, *, nulls: bool, as_text: bool) -> None:
        self._as_text = as_text
        self._lines_before = lines_before
        self._nulls = nulls
        self.value: Any = None
        self.place = SourcePosition(1, 1)
        self.problems: list[DocumentError] = []
        self._frames: list[_OpenMapOrList] = []
        self._anchors: dict[str, _AnchoredValue] = {}
        self.expanded = 0
        self._abandoned = False

    def build(self) -> YamlDocument:
        place = self.place
        return YamlDocument(
            self.value, place.line, lambda: place, tuple(self.problems), self.expanded
        )

    def add_event(self, event: yaml.Event) -> None:
        if self._abandoned:
            return
        try:
            self._handle_event(event)
        except _InvalidDocument as error:
            self._report_problem(str(error), self._position_of(event))
            self._abandoned = True
            self.value, self.expanded = None, 0

    def _handle_event(self, event: yaml.Event) -> None:
        match event:
            case yaml.ScalarEvent():
                self._add_scalar(event)
            case yaml.AliasEvent():
                self._add_alias(event)
            case yaml.MappingStartEvent():
                self._start_collection({}, {}, event)
            case yaml.SequenceStartEvent():
                self._start_collection([], [], event)
            case _:
                frame = self._frames.pop()
                self._add_to_parent(
                    frame.value, frame.place, frame.anchor, frame.size, frame.height + 1
                )

    def _start_collection(self, value: Any, members: Any, event: yaml.CollectionStartEvent) -> None:
        place = self._position_of(event)
        self._report_custom_tag(event.tag, place)
        if len(self._frames) >= MAX_DEPTH:
            raise _InvalidDocument(DEPTH_LIMIT)
        if self._expects_key:
            raise _InvalidDocument("a key must be a string; render templates in '{{ }}' first")
        place.members = members
        self._frames.append(_OpenMapOrList(value, members, place, event.anchor))

    @property
    def _expects_key(self) -> bool:
        if not self._frames:
            return False
        frame = self._frames[-1]
        return isinstance(frame.value, dict) and frame.key is None and not frame.merging

    def _add_scalar(self, event: yaml.ScalarEvent) -> None:
        place = self._position_of(event)
        plain = event.implicit[0]
        self._report_custom_tag(event.tag, place)
        if self._expects_key and event.value == MERGE and (plain or event.tag == MERGE_TAG):
            self._frames[-1].merging = True
            return
        value: Any = event.value
        size = 1 + len(value) // _CHARACTERS_PER_VALUE
        if (plain or event.tag) and not (self._as_text and self._frames):
            try:
                value = (
                    parse_tagged_scalar(event.tag, value) if event.tag else parse_yaml_scalar(value)
                )
            except ValueError as error:
                self._report_problem(str(error), place)
        if self._expects_key:
            self._add_key(value, value if isinstance(value, str) else event.value, place)
            if event.anchor is not None:
                self._anchors[event.anchor] = _AnchoredValue(value, place, size, 0)
            return
        if event.style == "|":
            place.text, place.text_line = event.value, place.line + 1
        self._add_to_parent(value, place, event.anchor, size, 0)

    def _add_key(self, value: Any, text: str, place: SourcePosition) -> None:
        frame = self._frames[-1]
        if not isinstance(value, str):
            message = f"the key {text or 'null'} must be a string; put it in quotes"
            self._report_problem(message, place, kubectl_accepts=value is not None)
        if text in frame.keys:
            message = f"the key '{text}' appears twice; remove one"
            self._report_problem(message, place, text, kubectl_accepts=True)
        frame.keys.add(text)
        frame.size += len(text) // _CHARACTERS_PER_VALUE
        frame.key, frame.key_place = text, place

    def _add_alias(self, event: yaml.AliasEvent) -> None:
        place = self._position_of(event)
        anchored = self._anchors.get(event.anchor or "")
        if anchored is None:
            raise _InvalidDocument(_UNKNOWN_ALIAS)
        if self._expects_key and not isinstance(anchored.value, str | int | float):
            raise _InvalidDocument("a key must be a string, not an alias of another value")
        self.expanded += anchored.size
        if self.expanded > MAX_VALUES or len(self._frames) + anchored.height > MAX_DEPTH:
            raise _InvalidDocument(ALIAS_LIMIT)
        if self._expects_key:
            self._add_key(anchored.value, str(anchored.value), place)
            return
        place.members = anchored.place.members
        place.text, place.text_line = anchored.place.text, anchored.place.text_line
        self._add_to_parent(anchored.value, place, None, anchored.size, anchored.height)

    def _add_to_parent(
        self, value: Any, place: SourcePosition, anchor: str | None, size: int, height: int
    ) -> None:
        if anchor is not None:
            self._anchors[anchor] = _AnchoredValue(value, place, size, height)
        if not self._frames:
            self.value, self.place = value, place
            return
        frame = self._frames[-1]
        frame.size += size
        frame.height = max(frame.height, height)
        if frame.merging:
            frame.merging = False
            self._apply_merge_key(frame, value, place)
        elif frame.key is not None:
            key = frame.key_place
            named = SourcePosition(key.line, key.column, place.members, place.text, place.text_line)
            self._set_field(frame, frame.key, value, named)
            frame.key = None
        else:
            frame.value.append(value)
            frame.members.append(place)

    def _apply_merge_key(self, frame: _OpenMapOrList, value: Any, place: SourcePosition) -> None:
        # As kubectl does: keys that follow win over merged ones, merged ones over those before;
        # in a list of mappings the first one wins.
        sources = [(value, place)]
        if isinstance(value, list) and isinstance(place.members, list):
            sources = list(zip(value, place.members, strict=True))[::-1]
        if not all(isinstance(source, dict) for source, _ in sources):
            self._report_problem("'<<' must merge an object or a list of objects", place)
            return
        for source, source_place in sources:
            # The positions also have the null fields, which the value has lost.
            members: Any = source_place.members
            for key, key_place in members.items():
                self._set_field(frame, key, source.get(key), key_place)

    def _set_field(
        self, frame: _OpenMapOrList, key: str, value: Any, place: SourcePosition
    ) -> None:
        frame.members[key] = place
        if value is None and not self._nulls:
            frame.value.pop(key, None)
        else:
            frame.value[key] = value

    def _report_custom_tag(self, tag: str | None, place: SourcePosition) -> None:
        if tag is not None and is_custom_tag(tag):
            of_value = "" if self._expects_key else tag
            self._report_problem(_CUSTOM_TAG, place, kubectl_accepts=True, custom_tag=of_value)

    def _report_problem(
        self,
        message: str,
        place: SourcePosition,
        duplicate_key: str = "",
        *,
        kubectl_accepts: bool = False,
        custom_tag: str = "",
    ) -> None:
        keys = (
            frame.key if isinstance(frame.value, dict) else len(frame.value)
            for frame in self._frames
        )
        steps = tuple(key for key in keys if key is not None)
        overwritten = self._frames[-1].value.get(duplicate_key) if duplicate_key else None
        self.problems.append(
            DocumentError(
                message,
                place.line,
                place.column,
                steps,
                duplicate_key,
                overwritten,
                kubectl_accepts,
                custom_tag,
            )
        )

    def _position_of(self, event: yaml.Event) -> SourcePosition:
        mark: Any = event.start_mark  # libyaml sets it on every event
        return SourcePosition(mark.line + 1 + self._lines_before, mark.column + 1)
