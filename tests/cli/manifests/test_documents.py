"""Files are read as kubectl reads them, and hostile input uses bounded resources."""

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cluster.files.documents import (
    MAX_BYTES,
    MAX_UNREADABLE,
    Document,
    UnreadableDocument,
    read_documents,
)
from cluster.files.positions import SourcePosition, locate_field_path
from rules.model.decode import load


def _read(text: str | bytes, name: str = "file.yaml") -> list[Document | UnreadableDocument]:
    return list(read_documents(name, text.encode() if isinstance(text, str) else text))


def _values(text: str | bytes, name: str = "file.yaml") -> list[Any]:
    parts = _read(text, name)
    assert all(isinstance(part, Document) and not part.problems for part in parts), parts
    return [part.value for part in parts if isinstance(part, Document)]


def _unreadable(text: str | bytes, name: str = "file.yaml") -> UnreadableDocument:
    (part,) = (part for part in _read(text, name) if isinstance(part, UnreadableDocument))
    return part


def _problem(text: str) -> tuple[str, int, int]:
    (part,) = _read(text)
    assert isinstance(part, Document)
    (problem,) = part.problems
    return problem.message, problem.line, problem.column


# Written with \u below. Beyond the basic plane that takes surrogates, which YAML does not have;
# and its keys have at most 1024 characters.
_TEXT = st.text(st.characters(max_codepoint=0xFFFF, exclude_categories=["Cs"]), max_size=20)
_JSON = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**63), 2**63) | _TEXT,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(_TEXT, inner, max_size=4),
)


@given(st.lists(_JSON) | st.dictionaries(_TEXT, _JSON))
@pytest.mark.slow
def test_json_means_the_same_when_it_is_read_as_yaml(value: Any) -> None:
    text = json.dumps(value)
    assert _values(f"--- {text}") == [load(text.encode())]


_PARTS = (
    "a:␠ b:␠ -␠ ␠␠ ⏎ x 1 ~ &x␠ *x <<:␠ { } [ ] ,␠ ' \" !!str␠ ---⏎ ...⏎ #c %YAML␠1.1⏎ |⏎ é ?␠ .nan"
)
_YAML = st.lists(
    st.sampled_from([part.replace("␠", " ").replace("⏎", "\n") for part in _PARTS.split()]),
    max_size=12,
)


def _has_positions(value: Any, place: SourcePosition) -> bool:
    members: Any = place.members
    if isinstance(value, dict):
        return all(_has_positions(item, members[key]) for key, item in value.items())
    if isinstance(value, list):
        return all(_has_positions(*pair) for pair in zip(value, members, strict=True))
    return members is None


@settings(max_examples=1000)
@given(_YAML)
def test_any_text_gives_errors_or_values_that_all_have_a_position(parts: list[str]) -> None:
    for part in _read("".join(parts)):
        assert isinstance(part, UnreadableDocument) or _has_positions(part.value, part.position)


_EVERY_LAYOUT = """\
# a comment
block:
  nothing:
  "quoted": 1
  ? explicit
  : key
  literal: |
    [1]
  on-next-line:
    |-
    [2]
  folded: >
    text
items:
- - nested
-   late: é
- |
  text
-
- {é: [1, {}], b: [], pair: [c: d]}
---
  - indented
--- |
 alone
"""


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_positions_are_found_in_every_layout(newline: str) -> None:
    first, *others = _read(_EVERY_LAYOUT.replace("\n", newline))
    expected = {
        "block.nothing": (3, 3),
        "block.quoted": (4, 3),
        "block.explicit": (5, 5),
        "block.literal[0]": (8, 2),
        "block.on-next-line[0]": (11, 2),
        "block.folded": (12, 3),
        "items[0][0]": (15, 5),
        "items[1].late": (16, 5),
        "items[2]": (17, 3),
        "items[4].é[1]": (20, 11),
        "items[4].pair[0].c": (20, 30),
    }
    places = {path: locate_field_path(first.position, path) for path in expected}
    assert {path: (place.line, place.column) for path, place in places.items()} == expected
    assert [(each.value, each.position.line) for each in others] == [
        (["indented"], 22),
        ("alone\n", 23),
    ]


def test_file_is_split_into_documents() -> None:
    assert _values("a: 1\n---\nb: 2\n") == [{"a": 1}, {"b": 2}]


def test_empty_documents_do_not_count() -> None:
    (only,) = _read("---\n---\n# nothing\n---\na: 1\n---\n")
    assert isinstance(only, Document)
    assert (only.number, only.value) == (1, {"a": 1})


@pytest.mark.parametrize("text", ["", "# a comment\n", "---\n"])
def test_empty_or_comment_only_file_has_no_documents(text: str) -> None:
    assert _read(text) == []


def test_nulls_are_absent_except_in_lists() -> None:
    assert _values("a: null\nb: ~\nc:\nd: [null]\ne: {f: null}\n") == [{"d": [None], "e": {}}]


def test_timestamps_stay_strings() -> None:
    assert _values("t: 2026-07-01T12:00:00Z") == [{"t": "2026-07-01T12:00:00Z"}]


def test_str_tag_makes_a_number_a_string() -> None:
    assert _values("a: !!str 12") == [{"a": "12"}]


def test_a_byte_order_mark_is_allowed_in_yaml() -> None:
    assert _values("\ufeffa: 1") == [{"a": 1}]


def test_crlf_line_endings_are_accepted() -> None:
    assert _values("a: 1\r\nb:\r\n- c\r\n---\r\nd: 2\r\n") == [{"a": 1, "b": ["c"]}, {"d": 2}]


def test_aliases_and_merge_keys_work_as_in_kubectl() -> None:
    text = """
base: &base {a: 1, b: null, c: x}
copy: *base
later: {<<: *base, a: 2}
unset: {<<: *base, c: null}
many: {<<: [*base, {a: 3, z: 1}]}
key: {&name k: 1}
"""
    assert _values(text) == [
        {
            "base": {"a": 1, "c": "x"},
            "copy": {"a": 1, "c": "x"},
            "later": {"a": 2, "c": "x"},
            "unset": {"a": 1},
            "many": {"a": 1, "c": "x", "z": 1},
            "key": {"k": 1},
        }
    ]


def test_quoted_merge_key_is_an_ordinary_key() -> None:
    assert _values('a: {"<<": 1}') == [{"a": {"<<": 1}}]


def test_json_on_a_yaml_path_may_use_surrogate_pairs() -> None:
    assert _values('{"a": "\\ud83d\\ude00"}') == [{"a": "😀"}]


@pytest.mark.parametrize(
    ("text", "message", "place"),
    [
        ("a: 1\na: 2", "'a' appears twice", (2, 1)),
        ("a: {b: 1,\n  b: 2}", "'b' appears twice", (2, 3)),
        ("1: x", "the key 1 must be a string", (1, 1)),
        ("a:\n  yes: x", "the key yes must be a string", (2, 3)),
        ("~: x", "the key ~ must be a string", (1, 1)),
        ("? [a]\n: x", "a key must be a string", (1, 3)),
        ("a: {{ .Values.b }}", "render templates", (1, 5)),
        ("a: &x [b]\n*x : c", "a key must be a string", (2, 1)),
        ("a: !!binary a", "must fit its tag !!binary", (1, 4)),
        ("a: !!int b", "must fit its tag !!int", (1, 4)),
        ("a: !!timestamp today", "must fit its tag !!timestamp", (1, 4)),
        ("a: !Ref b", "without a tag", (1, 4)),
        ("a: .nan", "not a JSON number", (1, 4)),
        ("a: &x [*x]", "must name an anchor before it", (1, 8)),
        ("a: *x", "must name an anchor before it", (1, 4)),
        ("a: {<<: 5}", "must merge an object", (1, 9)),
        ("a: {<<: [5]}", "must merge an object", (1, 9)),
        ("a: " + "[" * 100 + "]" * 100, "100 levels", (1, 103)),
    ],
)
def test_yaml_that_has_no_json_equivalent_is_reported_with_its_position(
    text: str, message: str, place: tuple[int, int]
) -> None:
    told, *found = _problem(text)
    assert message in told
    assert tuple(found) == place


def test_nesting_of_100_levels_is_accepted() -> None:
    assert _values("a: " + "[" * 99 + "]" * 99)


@pytest.mark.parametrize(
    ("text", "message", "line"),
    [
        ("a: [1\n", "flow sequence", 2),
        ('a: "b', "quoted scalar", 1),
        ("a: 1\n- b", "expected key", 2),
        ("a:\n\t- b", "not with tabs", 2),
        ("a: @b", "cannot start any token", 1),
        ("a: 1\n  b: 2", "not allowed", 2),
        ("spec:\n  target: {pod: {name: x\n", "flow mapping", 3),
        ("{{ if x }} a: b", "render it first", 1),
        ("a: \x07", "control character '\\x07'", 1),
        ("a: " + "[" * 5000, "100 levels", 1),
    ],
)
def test_invalid_yaml_is_reported_with_its_line(text: str, message: str, line: int) -> None:
    found = _unreadable(text)
    assert message in found.message
    assert found.line == line


@pytest.mark.parametrize(
    ("data", "message", "place"),
    [
        (b'{"a": \n NaN, b: [}', "expected value", (2, 2)),
        (b'{"a": 1,} x', "trailing comma", (1, 9)),
        (b"", "EOF", (1, 1)),
        (b'{"a": 1}\n{"b": 2}\n {"c": 3,}', "trailing comma", (3, 10)),
        (b'{"a": 1}\nb: 2', "trailing characters", (2, 1)),
        (b"[" * 5000, "100 levels", (1, 202)),
        (b"[" * 120 + b"]" * 120, "100 levels", (1, 1)),
    ],
)
def test_invalid_json_is_reported_with_its_position(
    data: bytes, message: str, place: tuple[int, int]
) -> None:
    found = _unreadable(data, "file.json")
    assert message in found.message.lower() or message in found.message
    assert (found.line, found.column)[: len(place)] == place


def test_json_file_that_is_only_valid_yaml_is_read_as_yaml() -> None:
    """kubectl asks its YAML reader, too, whatever a file is called."""
    assert _values(b'{"a": 1, // x: 2,}', "file.json") == [{"a": 1, "// x": 2}]
    (part,) = _read('{"a": 1,\n "a": 2}', "file.json")
    assert isinstance(part, Document)
    assert [(problem.line, problem.column) for problem in part.problems] == [(2, 2)]


def test_invalid_utf8_is_reported() -> None:
    assert _unreadable(b"a: 1\nb: \xff").line == 2
    assert _unreadable(b"\xef\xbb\xbfa: 1\n\xff").line == 2
    assert "UTF-8; the byte 0xe9 is not" in _unreadable("é: 1".encode("latin-1")).message
    assert "UTF-16-LE; the byte 0x0a is not" in _unreadable(b"\xff\xfea\0\n").message


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"])
@pytest.mark.parametrize("mark", ["\ufeff", ""])
@pytest.mark.parametrize("name", ["file.yaml", "file.json"])
def test_encoding_is_detected(encoding: str, mark: str, name: str) -> None:
    assert _values(f'{mark}{{"ä": 1}}'.encode(encoding), name) == [{"ä": 1}]


def test_concatenated_files_with_byte_order_marks_are_read() -> None:
    assert _values("\ufeffa: 1\n---\n\ufeffb: 2\n") == [{"a": 1}, {"b": 2}]


@pytest.mark.parametrize("name", ["file.yaml", "lines.json"])
def test_concatenated_json_objects_are_separate_documents(name: str) -> None:
    text = '{"a": 1}\n{"b": {"c":\n 2}} {"d": 3}\n'
    documents = _read(text, name)
    assert [part.value for part in documents if isinstance(part, Document)] == [
        {"a": 1},
        {"b": {"c": 2}},
        {"d": 3},
    ]
    last = documents[-1]
    assert isinstance(last, Document)
    assert (last.number, last.position.line, last.position.column) == (3, 3, 6)


@pytest.mark.parametrize("name", ["file.yaml", "file.json"])
def test_json_documents_between_separators_are_yaml(name: str) -> None:
    assert _values('{"a": 1}\n---\n{"b": 2}\n', name) == [{"a": 1}, {"b": 2}]


def test_helm_source_comment_sets_the_template_of_a_document() -> None:
    text = "---\n# Source: web/templates/a.yaml\n# a comment\n\na: 1\n---\nb: 2\n"
    text += "---\n# Source: web/templates/c.yaml\nc: 3\n"
    templates = [part.template for part in _read(text) if isinstance(part, Document)]
    assert templates == ["web/templates/a.yaml", "", "web/templates/c.yaml"]


def test_file_over_32_mib_is_refused() -> None:
    assert "32 MiB" in _unreadable(b"#" * (MAX_BYTES + 1)).message


def test_a_broken_document_does_not_stop_the_others() -> None:
    parts = _read("a: 1\n---\nb: [\n---\nc: 3\n---\n@\n---\nd: 4\n")
    assert [type(part) for part in parts] == [
        Document,
        UnreadableDocument,
        Document,
        UnreadableDocument,
        Document,
    ]
    assert [part.number for part in parts] == [1, 2, 3, 4, 5]
    assert [part.line for part in parts if isinstance(part, UnreadableDocument)] == [4, 7]


def test_positions_after_a_broken_document_are_correct() -> None:
    parts = _read("a: [\n---\n\nb:\n  c: 3\n")
    assert isinstance(parts[1], Document)
    assert (parts[1].position.line, parts[1].position.column) == (4, 1)


def test_error_in_the_separator_line_affects_only_that_document() -> None:
    parts = _read("a: 1\n--- @\n---\nb: 2\n")
    assert [type(part) for part in parts] == [Document, UnreadableDocument, Document]


def test_reader_gives_up_after_too_many_broken_documents() -> None:
    parts = _read("---\n@\n" * 50_000)
    assert len(parts) == MAX_UNREADABLE + 1
    assert isinstance(parts[-1], UnreadableDocument)
    assert "gave up" in parts[-1].message


def _billion_laughs(levels: int) -> str:
    lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x, x]"]
    for level in range(1, levels):
        below = ", ".join([f"*a{level - 1}"] * 10)
        lines.append(f"a{level}: &a{level} [{below}]")
    return "\n".join(lines)


@pytest.mark.parametrize(
    "text",
    [
        _billion_laughs(50),
        "a: &a {b: c}\n"
        + "\n".join(f"k{i}: {{<<: [{', '.join(['*a'] * 50)}]}}" for i in range(50)),
        "[" * 1_000_000,
        "- " * 1_000_000,
        "{a: " * 100_000,
        "? " * 100_000,
        "a: " + "'" * 1_000_001,
        "&a " * 100_000,
        "!" * 1_000_000,
        "%" * 1_000_000,
        "---\n" * 200_000,
        ": " * 100_000,
        "a: |\n" + " " * 1_000_000,
    ],
    ids=lambda text: text[:12],
)
def test_hostile_yaml_produces_bounded_output(text: str) -> None:
    parts = _read(text)
    assert len(parts) <= MAX_UNREADABLE + 1
    for part in parts:
        # The expanded value is not returned.
        assert isinstance(part, UnreadableDocument) or len(repr(part.value)) <= 2 * len(text)


def test_exploding_aliases_are_refused() -> None:
    (part,) = _read(_billion_laughs(50))
    assert isinstance(part, Document)
    assert part.value is None
    assert "aliases must not expand" in part.problems[0].message
