"""Parse kubectl's Lists item by item, so that a dump needs little more memory than its text.

This module only cuts the text. Each piece must be valid by itself, which also proves the cut right.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import Any, Final, NamedTuple

import msgspec
import yaml

from cluster.files.content import as_utf8
from cluster.files.documents import CUT_OFF, Document, UnreadableDocument, load_json, read_documents
from cluster.files.positions import SourcePosition, json_positions
from cluster.files.yaml_values import UNKNOWN_ALIAS, read_yaml
from rules.model.decode import DecodeError

_starts_with_brace: Final = re.compile(rb"\s*\{").match
_is_blank: Final = re.compile(rb"(---)?(\s|#[^\n]*+)*+").fullmatch
_YAML_SEPARATOR: Final = re.compile(rb"\n(?=---\s)")
_YAML_ITEMS: Final = re.compile(rb"^items:[ \t]*\r?\n(?=( *)- )", re.MULTILINE)
_json_offset: Final = re.compile(r" \(byte (\d+)\)\Z").search


class NeedsWholeText(Exception):  # noqa: N818 - a signal, not an error
    """The text has an error, or a feature such as an alias that reaches beyond one piece."""

    def __init__(self, flaw: UnreadableDocument | None = None) -> None:
        super().__init__()
        self.flaw = flaw
        """The error, as far as one piece shows it."""


class _Pieces(NamedTuple):
    """One document of a file."""

    start: int
    head: bytes
    """Its text, with an empty list in place of ``items``."""
    items: Sequence[slice] = ()
    gap: slice = slice(0, 0)
    """The part of the file that ``head`` lacks."""


class _Parsed(NamedTuple):
    value: Any
    places: Callable[[], SourcePosition]


type _Parser = Callable[[bytes, _Cursor], _Parsed]


class _JsonList(msgspec.Struct):
    items: msgspec.Raw = msgspec.Raw()


class _Cursor:
    """Turns ascending offsets into lines and columns, and reads each byte only once."""

    def __init__(self, data: bytes) -> None:
        self._data, self._offset = data, 0
        self.line = self.column = 1

    def move_to(self, offset: int) -> _Cursor:
        passed = self._data[self._offset : offset]
        _, line_break, last_line = passed.rpartition(b"\n")
        self.line += passed.count(b"\n")
        self.column = (1 if line_break else self.column) + len(last_line.decode())
        self._offset = offset
        return self


def read_item_by_item(data: bytes) -> Iterator[Document]:
    """Yield each document, and a List once for each item. Raises NeedsWholeText at any point."""
    try:
        data = as_utf8(data, "strict")
        yield from _read_pieces(data)
    except msgspec.DecodeError as error:
        raise NeedsWholeText(_json_flaw(data, str(error))) from None
    except UnicodeError, RecursionError:
        raise NeedsWholeText from None


def is_cut_list(value: Any) -> bool:
    """Whether a document is the start of a List in kubectl's YAML, which has the kind last."""
    if not isinstance(value, dict) or value.get("apiVersion") != "v1":
        return False
    has_items = isinstance(value.get("items"), list)
    return len(value) == 1 or (has_items and value.get("kind") in (None, "L", "Li", "Lis"))


def _read_pieces(data: bytes) -> Iterator[Document]:
    is_json = _starts_with_brace(data) is not None
    cut, parse = (_cut_json, _parse_json) if is_json else (_cut_yaml, _parse_yaml)
    cursor = _Cursor(data)
    documents = (each for each in cut(data) if not _is_blank(each.head))
    for number, pieces in enumerate(documents, 1):
        head = _parse_head(parse, data, pieces, cursor.move_to(pieces.start), number)
        if not pieces.items or is_cut_list(head.value):
            yield Document(number, head.value, head.places)
            continue
        if not _is_empty_list(head.value):
            raise NeedsWholeText
        for index, span in enumerate(pieces.items):
            text = data[span] if is_json else data[span].replace(b"-", b" ", 1)
            item = _parse_piece(parse, text, cursor.move_to(span.start), number)
            places = partial(_places_in_list, item.places)
            yield Document(number, head.value | {"items": [item.value]}, places, first_item=index)


def _parse_head(
    parse: _Parser, data: bytes, pieces: _Pieces, start: _Cursor, number: int
) -> _Parsed:
    try:
        return _parse_piece(parse, pieces.head, start, number)
    except NeedsWholeText as error:
        flaw, gap = error.flaw, pieces.gap
        if flaw and flaw.line > data.count(b"\n", 0, gap.start):
            error.flaw = replace(flaw, line=flaw.line + data.count(b"\n", gap.start, gap.stop))
        raise


def _parse_piece(parse: _Parser, piece: bytes, start: _Cursor, number: int) -> _Parsed:
    try:
        return parse(piece, start)
    except NeedsWholeText, UnicodeError, DecodeError, yaml.YAMLError:
        raise NeedsWholeText(_first_flaw(piece, start.line - 1, number)) from None


def _first_flaw(piece: bytes, lines_before: int, number: int) -> UnreadableDocument | None:
    """Return the first error in a piece. Another piece may have the anchor of its aliases."""
    for part in read_documents("piece", piece, is_dump=True):
        for each in [part] if isinstance(part, UnreadableDocument) else part.problems:
            if each.message != UNKNOWN_ALIAS:
                line = lines_before + each.line
                return UnreadableDocument(number, each.message, line, each.column)
    return None


def _json_flaw(data: bytes, error: str) -> UnreadableDocument:
    """Describe an error of msgspec, which names no offset if it has reached the end."""
    found = _json_offset(error)
    offset = int(found[1]) if found else len(data)
    problem = error[: found.start() if found else None].removeprefix("JSON is malformed: ")
    if "truncated" in problem or (found and offset >= len(data) - 1):
        problem = CUT_OFF
    return UnreadableDocument(1, f"must be valid JSON: {problem}", data.count(b"\n", 0, offset) + 1)


def _is_empty_list(value: Any) -> bool:
    has_no_items = isinstance(value, dict) and value.get("items") == []
    return has_no_items and str(value.get("kind")).endswith("List")


def _places_in_list(item: Callable[[], SourcePosition]) -> SourcePosition:
    place = item()
    items = SourcePosition(place.line, place.column, [place])
    return SourcePosition(place.line, place.column, {"items": items})


def _cut_json(data: bytes) -> Iterator[_Pieces]:
    # Despite its name, decode_lines accepts any white space within and between values.
    values = msgspec.json.Decoder(msgspec.Raw).decode_lines(data)
    for value, whole in zip(values, _find_spans(data, values, 0), strict=True):
        items = msgspec.json.decode(value, type=_JsonList).items
        if bytes(memoryview(items)[:1]) != b"[":
            yield _Pieces(whole.start, data[whole])
            continue
        (array,) = _find_spans(data, [items], whole.start)
        head = data[whole.start : array.start] + b"[]" + data[array.stop : whole.stop]
        spans = _find_spans(data, msgspec.json.decode(items, type=list[msgspec.Raw]), array.start)
        yield _Pieces(whole.start, head, list(spans), array)


def _find_spans(data: bytes, parts: Sequence[msgspec.Raw], offset: int) -> Iterator[slice]:
    """Locate consecutive ``parts`` of ``data``, because a Raw does not tell its offset."""
    for raw in parts:
        part = memoryview(raw)
        start = data.index(part[:1], offset)
        while not data.startswith(part, start):
            start = data.index(part[:1], start + 1)
        offset = start + len(part)
        yield slice(start, offset)


def _parse_json(data: bytes, start: _Cursor) -> _Parsed:
    text = data.decode()
    return _Parsed(load_json(text), partial(json_positions, text, start.line, start.column))


def _cut_yaml(data: bytes) -> Iterator[_Pieces]:
    if not _YAML_ITEMS.search(data):
        raise NeedsWholeText  # which reads one document at a time
    separators = (found.end() for found in _YAML_SEPARATOR.finditer(data))
    for start, end in pairwise([0, *separators, len(data)]):
        if (key := _YAML_ITEMS.search(data, start, end)) is None:
            yield _Pieces(start, data[start:end])
            continue
        bounds = list(_item_bounds(data, key, end))
        head = data[start : key.start()] + b"items: []\n" + data[bounds[-1] : end]
        items = [slice(*each) for each in pairwise(bounds)]
        yield _Pieces(start, head, items, slice(key.end(), bounds[-1]))


def _item_bounds(data: bytes, key: re.Match[bytes], end: int) -> Iterator[int]:
    """Yield where each item's first line starts, and finally where the last item ends."""
    indentation = key[1]
    outer_lines = re.compile(rb"\n( {0,%d}[^\s#]\S?)" % len(indentation))
    for line in outer_lines.finditer(data, key.end() - 1, end):
        yield line.start(1)
        if line[1] != indentation + b"-":
            return
    yield end


def _parse_yaml(data: bytes, start: _Cursor) -> _Parsed:
    match list(read_yaml(data.decode(), start.line - 1)):
        case [document] if not (document.problems or document.expanded):
            return _Parsed(document.value, document.places)
    raise NeedsWholeText
