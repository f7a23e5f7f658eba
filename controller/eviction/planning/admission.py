"""Turn a planned write into an admission request, so that the controller can validate it."""

from collections.abc import Iterable
from datetime import datetime

from msgspec.structs import replace

from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import EVICTIONS, Write
from rules.model.api import ApiType, Eviction, EvictionRequest, EvictionStatus
from rules.model.decode import decode_model
from rules.model.request import STATUS, Operation, Request


def to_admission_request(write: Write, snapshot: Snapshot, now: datetime) -> Request:
    """Return the admission request that ``write`` would cause.

    Stored and written labels and owner references are merged, because others may own some.
    """
    stored: Eviction | EvictionRequest | None
    if write.resource == EVICTIONS:
        stored = snapshot.eviction(write.key)
        written: Eviction | EvictionRequest = decode_model(Eviction, write.apply)
    else:
        stored = snapshot.eviction_request(write.key)
        written = decode_model(EvictionRequest, write.apply)
    return Request(
        operation=Operation.UPDATE if stored else Operation.CREATE,
        subresource=write.subresource,
        object=_object_after_apply(written, stored, write.subresource) if stored else written,
        old_object=stored,
        name=write.key.name,
        namespace=write.key.namespace,
        now=now,
    )


def _object_after_apply(
    written: Eviction | EvictionRequest, stored: Eviction | EvictionRequest, subresource: str
) -> Eviction | EvictionRequest:
    if subresource != STATUS:
        old, new = stored.metadata, written.metadata
        owners = _merge_by_key(old.owner_references, new.owner_references, "uid")
        metadata = replace(old, labels=old.labels | new.labels, owner_references=owners)
        return replace(stored, metadata=metadata, spec=written.spec)
    changes: dict[str, object] = {
        "conditions": _merge_by_key(stored.status.conditions, written.status.conditions, "type"),
        "observed_generation": written.status.observed_generation,
    }
    if isinstance(written, Eviction) and isinstance(stored, Eviction):
        changes |= _merge_status_lists(written.status, stored.status)
    return replace(stored, status=replace(stored.status, **changes))


def _merge_status_lists(written: EvictionStatus, stored: EvictionStatus) -> dict[str, object]:
    """Merge an Eviction's requester and responder lists as server-side apply would."""
    reports = {report.name: report for report in stored.responders}
    # In status.responders, the controller owns only the start times.
    started = tuple(
        replace(reports.get(report.name, report), start_time=report.start_time)
        for report in written.responders
    )
    return {
        "requesters": written.requesters,
        "target_responders": written.target_responders,
        "responders": _merge_by_key(stored.responders, started, "name"),
    }


def _merge_by_key[ItemT: ApiType](
    stored: Iterable[ItemT], written: Iterable[ItemT], key: str
) -> tuple[ItemT, ...]:
    return tuple({getattr(item, key): item for item in (*stored, *written)}.values())
