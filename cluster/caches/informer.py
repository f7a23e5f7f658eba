"""Keeps a :class:`cluster.caches.store.Store` up to date: list, watch, resume, list again."""

import asyncio
from asyncio import sleep
from collections.abc import Callable, Iterable
from contextlib import aclosing, suppress
from functools import partial
from time import monotonic
from typing import Any, Final

import structlog
from cachetools import LRUCache
from prometheus_client import Counter

from cluster.backoff import backoff_delays, jittered, retry, retry_after
from cluster.caches.store import (
    Change,
    CompactCachedObject,
    Entry,
    Metadata,
    Store,
    decode_metadata,
    parse_resource_version,
)
from cluster.caches.watch_check import EtcdUnavailable, WatchGroup, WatchOutdated
from cluster.client import Cluster
from cluster.failures import (
    ClusterFailure,
    Forbidden,
    Gone,
    NotFound,
    ServerFailure,
    TooManyRequests,
    WatchStalled,
)
from cluster.process.containment import FailureLog
from cluster.process.grace import GRACE_SECONDS, GracePeriod
from cluster.resources import Resource
from cluster.responses.missing_api import HIDDEN_CRDS
from cluster.responses.watch import WatchEvent
from drain.objects.key import Key
from rules.model.api import GROUP
from rules.model.decode import DecodeError, Encoded

type Read[ValueT] = Callable[[Encoded], ValueT | CompactCachedObject[Any]]
"""Decodes an object into the value to cache. Raises DecodeError."""

_log = structlog.get_logger()
_FIRST_BACKOFF: Final = 0.5
_MAX_BACKOFF: Final = 30.0
"""The longest retry delay in seconds. The delay doubles up to this value."""
_MAX_EAGER_RELIST: Final = 5000
"""Up to this many objects (ten list pages), catching up relists without waiting for the watch."""
_CATCH_UP_SECONDS: Final = 10.0
"""How long a larger cache waits for its watch to catch up. Large resources change constantly."""
_SHORT_WATCH: Final = 1.0
"""An empty watch shorter than this many seconds was cut off. A normal watch lasts minutes."""
_EVENTS_PER_YIELD: Final = 100
"""Reading events that have already arrived would otherwise never yield to the event loop."""
_MAX_UNDECODABLE: Final = 16_384
_STALLED: Final = "the watch of {resource} has stalled"


class Informer[ValueT]:
    """Lists and watches one resource, in one namespace or in all.

    An error in decoding an object, or in a callback, is logged once and affects no other object.
    """

    def __init__(  # noqa: PLR0913
        self,
        cluster: Cluster,
        resource: Resource,
        read: Read[ValueT],
        store: Store[ValueT],
        changed: Callable[[Change[ValueT]], None],
        failures: Counter,
        saw: Callable[[Encoded], None] = lambda _: None,
        *,
        selector: str = "",
        namespace: str = "",
        fields: str = "",
        group: WatchGroup | None = None,
    ) -> None:
        """Set up an informer that calls ``changed`` for every change, in order.

        ``saw`` receives the raw form of every object written by another client. ``failures`` counts
        errors by resource and type. ``selector`` is a label selector and ``fields`` a field
        selector. Informers that differ only in their selectors can share a ``group``.
        """
        self._cluster = cluster
        self.resource = resource
        self._decode = read
        self.store = store
        self._on_change = changed
        self._on_foreign_write = saw
        self._selector = selector
        self._namespace = namespace
        self._fields = fields
        self._version = ""
        self._group = group or WatchGroup()
        self._runs_check = self._group.join(lambda: self._version, self._request_list)
        self._failures = failures
        self._errors = FailureLog()
        self._undecodable: LRUCache[tuple[Key, str], None] = LRUCache(_MAX_UNDECODABLE)
        """The key and UID of each object that has been logged as undecodable."""
        self._backoff = backoff_delays(_FIRST_BACKOFF, _MAX_BACKOFF)
        self._is_watchable = True
        """Whether the last watch worked. If not, relists back off."""
        self._last_logged = ""
        self._grace = GracePeriod()
        self._progress = asyncio.Event()
        """Set on every successful list and watch event."""
        self._watch_timeout: asyncio.Timeout | None = None
        self.synced = asyncio.Event()
        """Set after the first complete list."""
        self.last_contact = monotonic()
        """The monotonic time of the last response or event from the API server."""
        self.is_watching = False
        """Whether a watch has been established at least once."""
        self.failure: ClusterFailure | None = None
        """The latest error, while the resource cannot be read."""
        self.not_ready_reason: str | None = "not listed yet"
        """Why the resource cannot be read, for /readyz. None if it can."""
        self.stale_reason: str | None = self.not_ready_reason
        """Why the cache may be stale. None while lists succeed, even if watches fail."""
        self.is_served = True
        """Whether the API server served the resource at the last attempt."""

    async def run(self) -> None:
        """List and watch forever, retrying every failure with backoff."""
        while True:
            try:
                # One API server must answer the lists, the checks and the watches.
                async with self._cluster.own_connection():
                    await self._follow()
            except Gone as failure:
                self._version = ""
                if not self._is_watchable:  # repeated 410s must not cause a busy loop
                    await self._back_off(failure)
                    continue
                self._count_failure(failure)
                self._is_watchable = False
                _log.info("watch expired; relisting", resource=str(self.resource))
            except ClusterFailure as failure:
                await self._back_off(failure)
            except Exception as error:  # noqa: BLE001 - the other resources can still be read
                self._errors.report(f"read {self.resource}", error)
                await self._back_off(ServerFailure(f"internal error: {error!r}"))

    async def list_once(self) -> None:
        """Fill the cache with one list, before :meth:`run`. Errors go to :attr:`failure`."""
        try:
            await self._list()
        except ClusterFailure as failure:
            self.failure, self.not_ready_reason = failure, _describe_failure(failure, self.resource)

    async def catch_up(self) -> None:
        """Wait until the cache has every change made before this call.

        An idle watch looks like a dead one, so this relists if the watch does not reach the current
        resource version in time. It blocks while the resource cannot be read.
        """
        current = await self._current_version()
        if len(self.store) > _MAX_EAGER_RELIST:
            with suppress(TimeoutError):
                async with asyncio.timeout(_CATCH_UP_SECONDS):
                    await self._wait_for_version(current)
        if self.store.synced_version < current:
            self._request_list()
            await self._wait_for_version(current)

    def _request_list(self) -> None:
        self._version = ""
        if self._watch_timeout is not None and not self._watch_timeout.expired():
            self._watch_timeout.reschedule(0)

    async def _current_version(self) -> int:
        log = _log.bind(resource=str(self.resource))
        version = await retry(
            partial(self._cluster.version, self.resource),
            on=ClusterFailure,
            delay=lambda failure, _: jittered(max(_FIRST_BACKOFF, retry_after(failure))),
            report=lambda failure: log.info("cannot get the resource version", error=str(failure)),
        )
        return parse_resource_version(version)

    async def _wait_for_version(self, version: int) -> None:
        while self.store.synced_version < version:
            self._progress.clear()
            await self._progress.wait()

    def cache_response(self, document: Encoded) -> None:
        """Cache an object from an API response, which usually arrives before its watch event."""
        metadata = _metadata_of(document)
        if parse_resource_version(metadata.resource_version) <= self.store.synced_version:
            return
        if (entry := self._decode_entry(document, metadata)) is not None:
            self._notify(self.store.cache_response(entry))

    def decode_again(self, document: Encoded) -> None:
        """Cache an object that may be unchanged, because ``read`` now keeps more of it."""
        if (entry := self._decode_entry(document, _metadata_of(document))) is not None:
            self._notify(self.store.reload(entry))

    async def _follow(self) -> None:
        """List if necessary, and renew the watch until it needs a new connection."""
        while True:
            if self.is_watching and self._runs_check:
                await self._group.check(self._cluster, self.resource, self._namespace)
            if not self._version:
                await self._list()
            await self._watch_until_interrupted()
            if not self._runs_check:
                return  # no check uses this connection, so its API server may have lost etcd

    async def _list(self) -> None:
        # A list is at least as new as every response that arrived before it began.
        seen = max((entry.version for entry in self.store), default=-1)
        listing = self._cluster.list(
            self.resource,
            self._reuse_or_decode_entry,
            self._namespace,
            self._selector,
            fields=self._fields,
        )
        entries = [entry async for entry in listing if entry]
        version = listing.version
        listed_version = parse_resource_version(version)
        is_restored = listed_version < seen or self.store.is_restored(entries, listed_version)
        if is_restored and not isinstance(self.failure, WatchOutdated):
            self._report(WatchOutdated("etcd was restored: a list is older than the cache"))
        self._notify(self.store._replace(entries, listed_version, is_restored=is_restored))
        self._version = version
        self._mark_healthy()
        self.synced.set()

    async def _watch_until_interrupted(self) -> None:
        """Watch until the stream ends or :meth:`_request_list` interrupts it."""
        try:
            async with asyncio.timeout(None) as self._watch_timeout:
                await self._watch()
        except TimeoutError:
            self._version = ""
        finally:
            self._watch_timeout = None

    async def _watch(self) -> None:
        started = monotonic()
        count = 0
        watch = self._cluster.watch(
            self.resource,
            self._version,
            self._watch_established,
            selector=self._selector,
            namespace=self._namespace,
            fields=self._fields,
        )
        async with aclosing(watch) as events:
            async for event in events:
                self._is_watchable = True
                self._handle_event(event)
                self._mark_healthy()
                count += 1
                if count % _EVENTS_PER_YIELD == 0:
                    await asyncio.sleep(0)
        if not count and monotonic() - started < _SHORT_WATCH:
            # A proxy or load balancer is closing the watch.
            raise WatchStalled(f"watch {self.resource}: closed immediately")
        self._is_watchable = True  # the watch ended normally
        self.last_contact = monotonic()

    def _handle_event(self, event: WatchEvent) -> None:
        metadata = _metadata_of(event.object)
        if event.type == "DELETED":
            self._notify(self.store.delete(*metadata.identity))
        elif event.type == "BOOKMARK" or self.store.has_version(*metadata.identity):
            # Our own writes were already cached from their responses.
            self.store.advance_version(parse_resource_version(metadata.resource_version))
        elif (entry := self._read_foreign_write(event.object, metadata)) is not None:
            self._notify(self.store.put(entry))
        else:
            self.store.advance_version(parse_resource_version(metadata.resource_version))
        self._version = metadata.resource_version

    def _reuse_or_decode_entry(self, document: Encoded) -> Entry[ValueT] | None:
        """Return a listed object's cache entry, reusing the old one if the object is unchanged."""
        metadata = _metadata_of(document)
        key, uid, version = metadata.identity
        cached = self.store.get(key)
        if cached is not None and (cached.uid, cached.version) == (uid, version) and version > -1:
            return cached
        entry = self._read_foreign_write(document, metadata)
        if entry is None and cached is not None and cached.uid == uid:
            return cached  # the object still exists, so its last readable version stays in force
        return entry

    def _read_foreign_write(self, document: Encoded, metadata: Metadata) -> Entry[ValueT] | None:
        entry = self._decode_entry(document, metadata)
        try:
            self._on_foreign_write(document)
        except Exception as error:  # noqa: BLE001 - see the class
            key = Key(metadata.namespace, metadata.name)
            self._errors.report(f"inspect one of {self.resource}", error, key)
        return entry

    def _decode_entry(self, document: Encoded, metadata: Metadata) -> Entry[ValueT] | None:
        try:
            return Entry(*metadata.identity, self._decode(document))
        except ImportError:  # the installation is broken, not the object
            raise
        except Exception as error:  # noqa: BLE001 - see the class
            self._log_undecodable(metadata, error)
            return None

    def _log_undecodable(self, metadata: Metadata, error: Exception) -> None:
        key, uid, _ = metadata.identity
        if (key, uid) not in self._undecodable:
            self._undecodable[key, uid] = None
            _log.error(
                "skipping an object that cannot be decoded",
                resource=str(self.resource),
                namespace=key.namespace,
                name=key.name,
                error=str(error) if isinstance(error, DecodeError) else repr(error),
            )

    def _notify(self, changes: Iterable[Change[ValueT]]) -> None:
        for change in changes:
            try:
                self._on_change(change)
            except Exception as error:  # noqa: BLE001 - see the class
                key = next(entry.key for entry in change if entry)
                self._errors.report(f"handle a change of {self.resource}", error, key)

    def _watch_established(self) -> None:
        self.is_watching = True
        self._mark_healthy()

    def _mark_healthy(self) -> None:
        self.is_served = True
        self.last_contact = monotonic()
        self._progress.set()
        if self._is_watchable:
            self._backoff = backoff_delays(_FIRST_BACKOFF, _MAX_BACKOFF)
        if self._last_logged:
            _log.info("the resource can be read again", resource=str(self.resource))
        self.not_ready_reason, self.stale_reason, self._last_logged = None, None, ""
        self._grace.reset()
        self.failure = None

    async def _back_off(self, failure: ClusterFailure) -> None:
        self._report(failure)
        can_resume = isinstance(failure, EtcdUnavailable)
        if isinstance(failure, (NotFound, ServerFailure, WatchStalled)) and not can_resume:
            # The API may have changed, so relist. Keep the cache: an API server that has just
            # started briefly serves no custom resources.
            self._version = ""
        await sleep(jittered(max(next(self._backoff), retry_after(failure))))

    def _report(self, failure: ClusterFailure) -> None:
        self._count_failure(failure)
        self.is_served = not isinstance(failure, NotFound)
        reason = _describe_failure(failure, self.resource)
        can_list = isinstance(failure, WatchStalled) and not isinstance(failure, WatchOutdated)
        if can_list and self._is_watchable:  # only the first in a row
            self._is_watchable, reason = False, _STALLED.format(resource=self.resource)
        self.failure, self.not_ready_reason = failure, reason
        self.stale_reason = None if can_list else reason
        if _is_normal_at_start(failure) and not self._grace.start_and_check():
            _log.debug(reason, resource=str(self.resource), error=str(failure))
        elif reason != self._last_logged:  # log each problem once
            _log.warning(reason, resource=str(self.resource), error=str(failure))
            self._last_logged = reason

    def _count_failure(self, failure: ClusterFailure) -> None:
        self._failures.labels(str(self.resource), failure.metric_label).inc()


def _metadata_of(document: Encoded) -> Metadata:
    try:
        return decode_metadata(document)
    except DecodeError as error:
        raise ServerFailure(f"cannot decode an object's metadata: {error}") from None


def _is_normal_at_start(failure: ClusterFailure) -> bool:
    """Whether a new CRD or role explains the failure, and the next attempt comes soon."""
    is_brief = retry_after(failure) <= GRACE_SECONDS
    return is_brief and isinstance(failure, (NotFound, Forbidden, TooManyRequests))


def _describe_failure(failure: ClusterFailure, resource: Resource) -> str:
    if isinstance(failure, NotFound):
        advice = (
            f"waiting for {resource} to be served; install the CustomResourceDefinitions "
            "(usher crds | kubectl apply -f -) or turn the API on"
        )
        return f"{advice}. {HIDDEN_CRDS}" if resource.group == GROUP else advice
    if isinstance(failure, Forbidden):
        return failure.explanation
    if isinstance(failure, TooManyRequests):
        return f"the API server is too busy to read {resource}"
    if isinstance(failure, WatchOutdated):
        return _STALLED.format(resource=resource)
    if isinstance(failure, WatchStalled):
        return f"{resource} can't be watched, only listed"
    return f"{resource} can't be read"
