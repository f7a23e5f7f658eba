"""Choose the planner that computes the API writes for one Eviction or EvictionRequest."""

from datetime import datetime
from enum import StrEnum
from typing import Final

from controller.eviction.planning.eviction import plan_eviction
from controller.eviction.planning.metadata import plan_metadata
from controller.eviction.planning.request import plan_request
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import Plan
from drain.objects.key import Key


class ReconcileKind(StrEnum):
    EVICTION = "eviction"
    """Update an Eviction's status."""
    REQUEST = "request"
    """Create an EvictionRequest's Eviction if it needs one, and update the request's status."""
    METADATA = "metadata"
    """Update an Eviction's labels and owner references."""


EVICTOR: Final = "evictor"
"""The kind of work queue item that the default evictor handles."""


def plan(
    sync: ReconcileKind, key: Key, snapshot: Snapshot, now: datetime, *, counts_silence: bool = True
) -> Plan:
    """Return the API writes and the requeue delay for the Eviction or request ``key``.

    Deterministic, and never raises. The plan is empty for an object that is not in ``snapshot``. If
    ``counts_silence`` is false, no responder times out.
    """
    match sync:
        case ReconcileKind.EVICTION:
            return plan_eviction(key, snapshot, now, counts_silence=counts_silence)
        case ReconcileKind.REQUEST:
            return plan_request(key, snapshot, now)
        case ReconcileKind.METADATA:
            return plan_metadata(key, snapshot, now)
