"""Compress finished Evictions and requests in the cache.

A cluster has thousands, and they are rarely read again. A pair takes 0.6 kB instead of 5.6 kB, and
about 15 µs to unpack.
"""

import zlib
from functools import lru_cache
from typing import Any, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from cluster.caches.store import CompactCachedObject
from controller.eviction.planning import conditions
from controller.eviction.planning.writes import request_reference
from rules.model.api import EVICTOR, Eviction, EvictionRequest, EvictionStatus
from rules.model.decode import read
from rules.model.lifecycle.request_metadata import is_done, wants_eviction
from rules.model.lifecycle.states import FINAL_CONDITIONS, is_condition_true

_FAILURES: Final = (
    conditions.invalid_target_outcome("Target pod not found.").failed,
    conditions.CANCELED.failed,
    conditions.NO_FURTHER_RESPONDER.failed,
)
_TIMESTAMP: Final = {"lastTransitionTime": "2026-01-01T00:00:00Z"}
_PRESET_DICTIONARY: Final = msgspec.json.encode(
    [
        {"deletionTimestamp": "2026-", "finalizers": []},
        [{"reason": f.reason, "message": f.message} for f in _FAILURES],
        {"labels": {EVICTOR: "responder", "/drain": "requester", "/x": "requester-responder"}},
        {
            "metadata": {
                "name": "pod-1-",
                "namespace": "default",
                "uid": "",
                "resourceVersion": "",
                "generation": 1,
                "creationTimestamp": "2026-01-01T00:00:00Z",
                "ownerReferences": [request_reference("", "")],
            },
            "spec": {"target": {"pod": {"name": "", "uid": ""}}, "requester": "", "intent": ""},
            "status": {
                "conditions": [
                    {"type": "Failed", "status": "False", **_TIMESTAMP, "reason": "Succeeded"},
                    {
                        "type": "TargetEvicted",
                        "status": "True",
                        **_TIMESTAMP,
                        "reason": conditions.POD_DELETED.target_evicted.reason,
                        "message": conditions.POD_DELETED.target_evicted.message,
                    },
                ],
                "observedGeneration": 1,
            },
        },
    ]
)
"""A preset dictionary (RFC 1950, 2.2) of typical content, the most common last."""
_WINDOW_BITS: Final = 12
"""The window size in bits: just enough for the dictionary and one object."""


class MetricsSummary(NamedTuple):
    """The fields of an Eviction or request that metrics read without decompressing it."""

    wants: bool = False
    """Whether a request is active."""
    intent: str = ""
    outcome: str = ""
    """The type of an Eviction's true condition."""
    states: tuple[str, ...] = ()


_shared_summary: Final = lru_cache(maxsize=1024)(MetricsSummary)
"""Shares the few distinct summaries between all objects."""


class CompressedObject[ModelT: (Eviction, EvictionRequest)](CompactCachedObject[ModelT]):
    __slots__ = ("_data", "_model", "summary")

    def __init__(self, model: ModelT, summary: MetricsSummary) -> None:
        compressor = zlib.compressobj(wbits=-_WINDOW_BITS, zdict=_PRESET_DICTIONARY)
        self._data = compressor.compress(msgspec.json.encode(model)) + compressor.flush()
        self._model: type[ModelT] = type(model)
        self.summary = summary

    def __eq__(self, other: object) -> bool:
        return isinstance(other, CompressedObject) and self._data == other._data

    def __hash__(self) -> int:
        return hash(self._data)

    def unpack(self) -> ModelT:
        unpacked: ModelT = _decompress(self._data, self._model)
        return unpacked


@lru_cache(maxsize=64)
def _decompress[ModelT: (Eviction, EvictionRequest)](data: bytes, model: type[ModelT]) -> ModelT:
    """Decompress an object. Cached, because one reconciliation reads it several times."""
    return read(model, zlib.decompressobj(-_WINDOW_BITS, zdict=_PRESET_DICTIONARY).decompress(data))


def metrics_summary(kept: Eviction | EvictionRequest | CompressedObject[Any]) -> MetricsSummary:
    if isinstance(kept, CompressedObject):
        return kept.summary
    if isinstance(kept, EvictionRequest):
        return _shared_summary(wants=wants_eviction(kept), intent=str(kept.spec.intent))
    ended = (
        str(type_) for type_ in FINAL_CONDITIONS if is_condition_true(kept.status.conditions, type_)
    )
    states = tuple(sorted(str(responder.state) for responder in kept.status.target_responders))
    return _shared_summary(outcome=next(ended, ""), states=states)


def pack_eviction(eviction: Eviction) -> Eviction | CompressedObject[Eviction]:
    """Compress an Eviction if it has ended, dropping its responders and requesters."""
    summary = metrics_summary(eviction)
    if not summary.outcome:
        return eviction
    status = EvictionStatus(
        conditions=eviction.status.conditions,
        observed_generation=eviction.status.observed_generation,
    )
    return CompressedObject(replace(eviction, status=status), summary)


def pack_request(request: EvictionRequest) -> EvictionRequest | CompressedObject[EvictionRequest]:
    """Compress a request if its status is final."""
    return CompressedObject(request, metrics_summary(request)) if is_done(request) else request
