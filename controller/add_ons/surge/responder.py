"""Runs the surge responder on the responder SDK (the ``usher-responder`` distribution)."""

import asyncio
import re
from collections.abc import AsyncGenerator, Callable, Iterator
from contextlib import AsyncExitStack, aclosing, asynccontextmanager, contextmanager
from datetime import datetime
from typing import Any, Final

import msgspec
import structlog
from prometheus_client import Counter
from usher_responder import GiveUp, Turn, respond, responder
from usher_responder._summary import Summary, summarize
from usher_responder.evictions import ClusterError, Event, Listing, MissingError, RejectedError
from usher_responder.protocol import Document, State, field_manager, responder_status, status_patch

from cluster.backoff import backoff_delays, retry_delay
from cluster.caches.store import parse_resource_version
from cluster.caches.watch_check import EtcdUnavailable, check_watch
from cluster.client import Cluster
from cluster.failures import ClusterFailure, Gone, NotFound, TooManyRequests
from cluster.process.grace import GracePeriod
from cluster.resources import EVICTIONS
from cluster.responses.verdict import is_denial
from controller.add_ons.surge.reconciler import SurgeReconciler
from controller.add_ons.surge.registration import NAME
from controller.add_ons.surge.turn import INTERIM_MESSAGES
from drain.objects.key import Key
from rules.model.api import ApiType
from rules.model.decode import Encoded, decode

_WATCHES_PER_LIST: Final = 3
"""After these, about five minutes, the SDK lists again, and surge rereads all its Deployments."""
_is_unserved: Final = re.compile("404 page not found|could not find the requested resource").search
"""Matches a starting API server's 404. For a missing Eviction, the SDK would cancel the surge."""

_log = structlog.get_logger()


async def run(surges: SurgeReconciler, cluster: Cluster) -> None:
    """Respond to Evictions until cancelled."""

    @responder(NAME)
    async def replace_pod(turn: Turn) -> None:
        pod = Key(turn.pod.namespace, turn.pod.name)
        problem = await surges.replace(pod, turn.pod.uid, turn.start_time, turn.report)
        if problem:
            raise GiveUp(problem.message)

    evictions = SdkEvictionClient(cluster, surges.resume, failures=surges.reading_failures)
    await respond(replace_pod, evictions=evictions)


class SdkEvictionClient:
    """Gives the SDK access to Evictions through the controller's API client."""

    def __init__(self, cluster: Cluster, listed: Callable[[], None], *, failures: Counter) -> None:
        """Create the adapter. ``listed`` is called once the listed Evictions' turns have begun.

        ``failures`` counts failed lists and watches, as an informer's does.
        """
        self._cluster = cluster
        self._failures = failures
        self._on_listed = listed
        self._watched: dict[Key, Document] = {}
        """The watched version of each Eviction in which surge is active, until surge writes it."""
        self._version = ""
        self.is_watch_open = False
        """False between two watches, when silence is no reason for the SDK to list again."""

    def now(self) -> datetime:
        """The API server's time."""
        return self._cluster.time.now()

    async def get(self, namespace: str, name: str) -> Document:
        """Return the Eviction. If it is stale, its report fails, and the retry reads it."""
        key = Key(namespace, name)
        if watched := self._watched.get(key):
            return watched
        with _raise_as_sdk_errors():
            return await self._cluster.get(EVICTIONS, key)

    async def report(self, eviction: Document, report: Document) -> None:
        """Write the responder's status entry, unless ``eviction`` has changed since it was read."""
        if report["message"] in INTERIM_MESSAGES and "completionTime" not in report:
            return
        key = _key(eviction)
        self._watched.pop(key, None)
        document, manager = status_patch(eviction, report), field_manager(report["name"])
        with _raise_as_sdk_errors():
            await self._cluster.apply(
                EVICTIONS, key, document, subresource="status", manager=manager
            )

    @asynccontextmanager
    async def follow(
        self, responder: str, *, read: Callable[[Document], Any] = lambda eviction: eviction
    ) -> AsyncGenerator[Listing]:
        """List and watch the Evictions that are labelled with the responder's name.

        The list has only what ``read`` returns for each Eviction.
        """
        async with AsyncExitStack() as connection:
            await connection.enter_async_context(self._cluster.own_connection())
            try:
                listed, self._version = await self._list(responder, read)
            except ClusterFailure as failure:
                self._count_failure(failure)
                raise _as_sdk_error(failure) from None
            async with aclosing(self._watch_events(responder, connection)) as events:
                yield Listing(listed, events)

    async def _list(self, responder: str, read: Callable[[Document], Any]) -> tuple[list[Any], str]:
        listed: list[Any] = []
        active: dict[Key, Document] = {}
        evictions = self._cluster.list(EVICTIONS, _decode_eviction, selector=responder)
        async for eviction in evictions:
            listed.append(read(eviction))
            if turn := _active_turn(eviction, responder):
                active[_key(eviction)] = turn
        self._watched = active
        return listed, evictions.version

    async def _watch_events(
        self, responder: str, connection: AsyncExitStack
    ) -> AsyncGenerator[Event]:
        """Yield events until the SDK must list again. After an overload, the watch resumes."""
        # The SDK starts all listed turns before it reads the first event.
        self._on_listed()
        watches, delays, needs_check = 0, backoff_delays(), False
        throttling = GracePeriod()
        while watches < _WATCHES_PER_LIST:
            try:
                if needs_check:
                    seen = parse_resource_version(self._version)
                    await check_watch(self._cluster, EVICTIONS, "", seen)
                needs_check = True
                async with aclosing(self._watch(responder)) as events:
                    async for event in events:
                        yield event
                watches += 1
                throttling.reset()
            except Gone:
                return
            except ClusterFailure as failure:
                self._count_failure(failure)
                if not isinstance(failure, EtcdUnavailable | TooManyRequests):
                    raise _as_sdk_error(failure) from None
                is_brief = isinstance(failure, TooManyRequests) and not throttling.start_and_check()
                log = _log.info if is_brief else _log.warning
                log("cannot watch surge's Evictions; retrying", error=str(failure))
                await connection.aclose()
                await asyncio.sleep(retry_delay(failure, next(delays)))
                await connection.enter_async_context(self._cluster.own_connection())

    async def _watch(self, responder: str) -> AsyncGenerator[Event]:
        def note_opened() -> None:
            self.is_watch_open = True

        watch = self._cluster.watch(
            EVICTIONS, self._version, opened=note_opened, selector=responder
        )
        try:
            async with aclosing(watch) as events:
                async for event in events:
                    eviction, is_deleted = _decode_eviction(event.object), event.type == "DELETED"
                    self._version = eviction["metadata"]["resourceVersion"]
                    if event.type != "BOOKMARK":
                        self._watched.pop(_key(eviction), None)
                        if not is_deleted and (turn := _active_turn(eviction, responder)):
                            self._watched[_key(eviction)] = turn
                        yield Event(eviction, is_deleted)
        finally:
            self.is_watch_open = False

    def _count_failure(self, failure: ClusterFailure) -> None:
        self._failures.labels(str(EVICTIONS), failure.metric_label).inc()


class _Metadata(ApiType):
    namespace: str = ""
    name: str = ""
    uid: str = ""
    resource_version: str = ""
    creation_timestamp: str = ""


class _Eviction(ApiType):
    """The fields that the SDK reads. It validates ``spec`` and ``status`` itself."""

    metadata: _Metadata = _Metadata()
    spec: Any = None
    status: Any = None


def _decode_eviction(document: Encoded) -> Document:
    eviction = decode(_Eviction, document)
    metadata = msgspec.to_builtins(eviction.metadata)
    return {"metadata": metadata, "spec": eviction.spec, "status": eviction.status}


def _active_turn(eviction: Document, responder: str) -> Document | None:
    """Return what a report needs of the Eviction, or None unless ``responder`` is active in it."""
    summary = summarize(eviction, responder)
    if not (isinstance(summary, Summary) and summary.state is State.ACTIVE):
        return None
    status = {
        "targetResponders": [{"name": responder, "state": "Active"}],
        "responders": [responder_status(eviction, responder)],
    }
    return eviction | {"status": status}


def _key(eviction: Document) -> Key:
    return Key(eviction["metadata"]["namespace"], eviction["metadata"]["name"])


@contextmanager
def _raise_as_sdk_errors() -> Iterator[None]:
    try:
        yield
    except ClusterFailure as failure:
        raise _as_sdk_error(failure) from None


def _as_sdk_error(failure: ClusterFailure) -> ClusterError:
    if isinstance(failure, NotFound) and not _is_unserved(failure.message):
        return MissingError(str(failure))
    return (RejectedError if is_denial(failure) else ClusterError)(str(failure))
