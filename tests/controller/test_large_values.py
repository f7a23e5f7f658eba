"""A cache entry stays small however large its object's metadata is."""

import json

import msgspec
import pytest

from controller.eviction.caches import decode_pdb, read_eviction, read_pod, read_request
from controller.eviction.large_values import short_responders
from rules.admission.responders import responder_list_error
from rules.model.api import RESPONDERS_ANNOTATION, ObjectMeta, Pod
from rules.model.decode import decode_responders
from rules.model.lifecycle.request_metadata import CACHED_ANNOTATIONS
from tests.builders.reviews import NOW

LARGE = "x" * 250_000
METADATA = {
    "labels": {"labels": {f"key-{number}": "x" * 63 for number in range(4000)}},
    "annotation": {"annotations": {"acme.io/state": LARGE}},
    "own annotation": {"annotations": {CACHED_ANNOTATIONS[0]: LARGE}},
    "responders": {"annotations": {RESPONDERS_ANNOTATION: LARGE}},
    "finalizers": {"finalizers": [f"acme.io/f{number}" for number in range(20_000)]},
    "owner": {"ownerReferences": [{"kind": "Job", "name": LARGE, "controller": True}]},
}
READERS = {
    "pod": lambda document: read_pod(document, selected_keys=lambda _: frozenset()),
    "request": read_request,
    "eviction": read_eviction,
    "pdb": decode_pdb,
}


@pytest.mark.parametrize("metadata", METADATA.values(), ids=METADATA)
@pytest.mark.parametrize("read", READERS.values(), ids=READERS)
def test_large_metadata_is_not_cached(read, metadata):
    assert len(msgspec.msgpack.encode(read({"metadata": metadata}))) < 10_000


def error_of(text):
    return responder_list_error(Pod(ObjectMeta(annotations={RESPONDERS_ANNOTATION: text})), NOW)


def responders(count):
    domain = ".".join(["a" * 63] * 3 + ["a" * 61])
    return [{"name": f"{domain}/{number:063}", "priority": 100_000} for number in range(count)]


def test_longest_valid_list_of_responders_survives_any_padding():
    text = json.dumps(responders(10), indent=1000)
    assert decode_responders(short_responders(text)) == decode_responders(text)
    assert error_of(short_responders(text)) is None


@pytest.mark.parametrize(
    "text", [json.dumps(responders(100)), "[]" + " " * 5000 + "x"], ids=["too many", "trailing"]
)
def test_invalid_list_of_responders_stays_invalid(text):
    assert error_of(short_responders(text)) is not None
