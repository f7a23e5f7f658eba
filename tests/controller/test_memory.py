"""Finished objects use little memory, and a large cluster fits the memory limit."""

import gc
import json
import subprocess
import sys
import tracemalloc
from typing import Any, Final

import msgspec
import pytest

from cluster.caches.store import build_cache_entry
from controller.eviction.caches import (
    InformerCaches,
    eviction_cache_entry,
    read_eviction,
    read_request,
    request_cache_entry,
)
from controller.eviction.compression import CompressedObject, metrics_summary
from rules.model.api import EVICTOR
from tests.builders.served_objects import Document
from tests.controller.memory import eviction, request
from tests.needs import needs_linux

PAIR_BYTES: Final = 2048
PEAK_MIB: Final = 150.0
PAIRS: Final = 2000


def _on_the_wire(document: Document) -> Document:
    """Return the object as decoded from the network, so that it shares no string with another."""
    read: Document = msgspec.json.decode(msgspec.json.encode(document))
    return read


def _learn(view: InformerCaches, number: int) -> None:
    one, other = _on_the_wire(eviction(number)), _on_the_wire(request(number))
    view.evictions.put(build_cache_entry(one, eviction_cache_entry(one)))
    view.requests.put(build_cache_entry(other, request_cache_entry(other)))


def _bytes_per_pair(first: int) -> float:
    view = InformerCaches()
    _learn(view, first + PAIRS)
    gc.collect()
    tracemalloc.start()
    try:
        for number in range(first, first + PAIRS):
            _learn(view, number)
        gc.collect()
        size, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    return size / PAIRS


@pytest.mark.slow
def test_finished_eviction_and_request_use_little_memory() -> None:
    # Python may reallocate its table of all interned strings, several MiB, but not in both runs.
    assert min(_bytes_per_pair(0), _bytes_per_pair(2 * PAIRS)) <= PAIR_BYTES


def test_compressed_object_keeps_the_fields_that_are_read() -> None:
    document = eviction(7)
    kept = eviction_cache_entry(document)
    assert isinstance(kept, CompressedObject)
    whole, left = read_eviction(document), kept.unpack()
    assert left.metadata == whole.metadata
    assert left.spec == whole.spec
    assert left.status.conditions == whole.status.conditions
    assert left.status.observed_generation == whole.status.observed_generation
    assert metrics_summary(kept) == metrics_summary(whole)
    assert kept.summary.states == ("Completed", "Completed", "Completed")
    asked = request_cache_entry(request(7))
    assert isinstance(asked, CompressedObject)
    assert asked.unpack() == read_request(request(7))
    assert asked.summary.wants


@pytest.mark.parametrize("keep", [eviction_cache_entry, request_cache_entry])
def test_unfinished_object_is_not_compressed(keep: Any) -> None:
    document = (eviction if keep is eviction_cache_entry else request)(7)
    for condition in document["status"]["conditions"]:
        condition["status"] = "False"
    kept = keep(document)
    assert not isinstance(kept, CompressedObject)
    assert metrics_summary(kept).outcome == ""


def test_label_change_of_a_compressed_object_is_detected() -> None:
    view = InformerCaches()
    document = eviction(7)
    assert len(view.evictions.put(build_cache_entry(document, eviction_cache_entry(document)))) == 1
    document["metadata"]["resourceVersion"] = str(10**9)
    document["metadata"]["labels"] = {EVICTOR: "responder"}
    (change,) = view.evictions.put(build_cache_entry(document, eviction_cache_entry(document)))
    assert change.old is not None
    assert change.new is not None
    assert change.new.value.metadata.labels == {EVICTOR: "responder"}
    (entry,) = view.evictions_of("team-7", change.new.value.spec.target.pod.uid)  # type: ignore[union-attr]
    assert entry == change.new


@pytest.mark.slow
@pytest.mark.parametrize(
    "flags", [pytest.param((), marks=pytest.mark.exhaustive), ("--node-health",)]
)
@needs_linux("/proc")
def test_ten_thousand_finished_evictions_and_twenty_thousand_pods_fit_in_memory(
    flags: tuple[str, ...],
) -> None:
    command = [sys.executable, "-m", "tests.controller.memory", *flags]
    answer = subprocess.run(command, check=True, capture_output=True, text=True)
    figures = json.loads(answer.stdout)
    print(figures)
    assert figures["peakMiB"] < PEAK_MIB
