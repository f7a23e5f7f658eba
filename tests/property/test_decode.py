"""Any bytes and any JSON either decode or fail with our own error."""

import json
from contextlib import suppress
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rules.model.decode import (
    KIND_SCHEMAS,
    MAX_DEPTH,
    DecodeError,
    decode_object,
    decode_responders,
    load,
    unknown_fields,
)
from tests.property.strategies import DOCUMENTS, JSON


@given(st.binary(max_size=200))
def test_random_bytes_load_or_raise_decode_error(data: bytes) -> None:
    with suppress(DecodeError):  # any other exception is a fault
        load(data)


@given(JSON)
def test_json_round_trips_without_its_nulls(value: Any) -> None:
    def has_huge(item: Any) -> bool:
        if isinstance(item, dict | list):
            return any(map(has_huge, item.values() if isinstance(item, dict) else item))
        return isinstance(item, int) and item.bit_length() > 64

    def swept(item: Any) -> Any:
        if isinstance(item, dict):
            return {key: swept(inner) for key, inner in item.items() if inner is not None}
        return [swept(inner) for inner in item] if isinstance(item, list) else item

    text = json.dumps(value).encode()
    if has_huge(value):
        with pytest.raises(DecodeError):
            load(text)
    else:
        assert load(text) == swept(value)


@given(st.sampled_from(sorted(KIND_SCHEMAS)), DOCUMENTS)
def test_random_document_decodes_or_raises_decode_error(
    kind: tuple[str, str, str], document: dict[str, Any]
) -> None:
    shape = KIND_SCHEMAS[kind]
    with suppress(DecodeError):  # any other exception is a fault
        decode_object(shape, document)
    assert all(isinstance(path, str) for path in unknown_fields(shape.model, document))


@given(JSON)
def test_random_annotation_decodes_or_raises_decode_error(value: Any) -> None:
    with suppress(DecodeError):  # any other exception is a fault
        decode_responders(json.dumps(value))


@given(st.integers(1, 300), st.sampled_from(["[", '{"a":']))
def test_nesting_is_bounded(depth: int, opening: str) -> None:
    closing = "]" if opening == "[" else "}"
    text = f"{opening * depth}1{closing * depth}".encode()
    if depth <= MAX_DEPTH:
        load(text)
    else:
        with pytest.raises(DecodeError, match=r"nest|recursion"):
            load(text)
