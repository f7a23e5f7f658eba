"""JSON Patch by hand: every document, every name, missing parents."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rules.rule_parts.patch import PatchOperation, render, set_field
from tests.rules.json_patch import PatchError, apply_patch

NAMES = st.text(st.sampled_from("a/~01-"), max_size=4)
DOCUMENTS = st.recursive(
    st.dictionaries(NAMES, st.integers()),
    lambda inner: st.dictionaries(NAMES, inner, max_size=3),
    max_leaves=8,
)


@pytest.mark.parametrize(
    ("document", "way", "step"),
    [
        ({}, ["a"], PatchOperation("/a", 7)),
        ({"a": 1}, ["a"], PatchOperation("/a", 7)),
        ({"a": {}}, ["a", "b"], PatchOperation("/a/b", 7)),
        ({}, ["a", "b", "c"], PatchOperation("/a", {"b": {"c": 7}})),
        ({"a": {"x": 1}}, ["a", "b", "c"], PatchOperation("/a/b", {"c": 7})),
        ({"a": {}}, ["a", "b.io/c"], PatchOperation("/a/b.io~1c", 7)),
        ({}, ["~/"], PatchOperation("/~0~1", 7)),
        ({}, ["~1"], PatchOperation("/~01", 7)),
        ({"": {}}, ["", ""], PatchOperation("//", 7)),
    ],
)
def test_patch_operation_targets_the_highest_missing_parent(
    document: dict[str, object], way: list[str], step: PatchOperation
) -> None:
    assert set_field(document, way, 7)[1] == step


@given(DOCUMENTS, st.lists(NAMES, min_size=1, max_size=4), st.integers() | st.lists(NAMES))
def test_patch_reproduces_the_change_and_is_idempotent(
    document: dict[str, object], way: list[str], value: object
) -> None:
    before = json.dumps(document)
    try:
        changed, step = set_field(document, way, value)
    except TypeError:
        return  # the path leads through a number, which no schema allows
    patch = render([step])
    assert json.dumps(document) == before
    assert apply_patch(document, patch) == changed
    assert apply_patch(changed, patch) == changed
    found: object = changed
    for name in way:
        assert isinstance(found, dict)
        found = found[name]
    assert found == value


def test_empty_patch_renders_as_an_empty_list() -> None:
    assert render([]) == b"[]"


@pytest.mark.parametrize(
    "patch",
    [
        b'[{"op": "add", "path": "/a/b", "value": 1}]',
        b'[{"op": "replace", "path": "/a", "value": 1}]',
        b'[{"op": "remove", "path": "/a"}]',
        b'[{"op": "add", "path": "a", "value": 1}]',
        b'[{"op": "add", "path": "/list/7", "value": 1}]',
        b'[{"op": "move", "path": "/list", "from": "/a"}]',
    ],
)
def test_reference_patch_implementation_rejects_invalid_operations(patch: bytes) -> None:
    with pytest.raises(PatchError):
        apply_patch({"list": []}, patch)
