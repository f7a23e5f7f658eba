"""Records a responder's denied report in an annotation on its Eviction, and in an Event.

Any client that reaches the webhook can send it a made-up review. So the patch has the Eviction's
UID as a precondition, and the Event is recorded only once the API server has accepted the patch.
"""

import asyncio
from itertools import count
from time import monotonic
from typing import Final, NamedTuple

import structlog
from cachetools import TTLCache
from prometheus_client import Counter

from cluster.client import Cluster
from cluster.event import Event, involved_objects
from cluster.failures import ClusterFailure
from cluster.recorder import MAX_MESSAGE, Record
from cluster.resources import EVICTIONS
from drain.objects.key import Key
from rules.evaluate import Violation
from rules.model.api import Eviction
from rules.model.decode import DecodeError, decode
from rules.model.lifecycle.denied_reports import (
    DENIED_REPORT_ANNOTATION,
    DENIED_REPORT_EVENT,
    encode_denied_report,
)
from rules.model.lifecycle.progress import EvictionStage, classify_eviction
from rules.model.lifecycle.reports import pair_responder_reports
from rules.model.lifecycle.turns import ActiveResponder
from rules.model.request import STATUS, Request
from rules.text.formats import is_dns_label, is_dns_subdomain, is_prefixed_key, is_uuid
from rules.text.texts import truncate

MAX_PER_MINUTE: Final = 30
"""Recorded denials in each namespace. A responder that retries gets another chance."""
MAX_WAITING: Final = 1024
_MAX_NAMESPACES: Final = 4096

_log = structlog.get_logger()


class _Denial(NamedTuple):
    key: Key
    uid: str
    annotation: str
    message: str


class DenialRecorder:
    def __init__(self, cluster: Cluster, record: Record, events: Counter) -> None:
        """``events`` counts the denials that get no Event, as ``dropped`` or ``lost``."""
        self._cluster = cluster
        self._record = record
        self._events = events
        self._waiting: asyncio.Queue[_Denial] = asyncio.Queue(MAX_WAITING)
        self._counts: TTLCache[str, count[int]] = TTLCache(_MAX_NAMESPACES, 60, monotonic)
        """By namespace, numbers the denials of the current minute."""

    def record(self, request: Request, violation: Violation) -> None:
        """Queue the denial of ``request`` if it is a responder's report. Never blocks or raises."""
        denial = _new_denial(request, violation)
        if denial is None:
            return
        number = next(self._counts.setdefault(denial.key.namespace, count(1)))
        if number > MAX_PER_MINUTE or self._waiting.full():
            self._events.labels("dropped").inc()
        else:
            self._waiting.put_nowait(denial)

    async def run(self) -> None:
        while True:
            await self._write(await self._waiting.get())

    async def _write(self, denial: _Denial) -> None:
        metadata = {"uid": denial.uid, "annotations": {DENIED_REPORT_ANNOTATION: denial.annotation}}
        try:
            stored = await self._cluster.merge(EVICTIONS, denial.key, {"metadata": metadata})
            eviction = decode(Eviction, stored)
        except (ClusterFailure, DecodeError) as error:
            self._events.labels("lost").inc()
            _log.warning("cannot record a denied report", **denial.key._asdict(), error=str(error))
            return
        event = Event(DENIED_REPORT_EVENT, denial.message, is_warning=True)
        self._record(event, involved_objects(eviction))


def _new_denial(request: Request, violation: Violation) -> _Denial | None:
    """Return None if the request is no report, or if its Eviction shows this denial already."""
    new, old = request.object, request.old_object
    if request.dry_run or request.subresource != STATUS:
        return None
    if not (isinstance(new, Eviction) and isinstance(old, Eviction)):
        return None
    turn = _reported_turn(new, old)
    if turn is None or turn.denied_by == violation.rule:
        return None
    key, uid = Key(request.namespace, request.name), old.metadata.uid
    # An empty UID would be no precondition, and made-up names could fill the memory.
    is_valid_key = is_dns_label(key.namespace) and is_dns_subdomain(key.name)
    if not (is_uuid(uid) and is_valid_key and is_prefixed_key(turn.responder)):
        return None
    message = (
        f"Usher denied a report of responder {turn.responder} (rule {violation.rule}): "
        f"{violation.error}"
    )
    annotation = encode_denied_report(turn, violation.rule)
    return _Denial(key, uid, annotation, truncate(message, MAX_MESSAGE))


def _reported_turn(new: Eviction, old: Eviction) -> ActiveResponder | None:
    """Return the active responder's turn if the write changes that responder's entry."""
    progress = classify_eviction(old)
    if progress.stage is not EvictionStage.RESPONDING or progress.turn is None:
        return None
    reports = pair_responder_reports(new.status, old.status)
    changed = {report.new.name for report in reports if report.changed}
    return progress.turn if progress.turn.responder in changed else None
