"""Send planned writes, if this process is the leader and the writes are valid."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from functools import cache
from typing import Any

import structlog

from cluster.client import Cluster
from cluster.failures import ClusterFailure, Conflict, Rejected
from cluster.resources import BY_NAME, PODS
from controller.eviction.planning.writes import Write
from controller.eviction.verification import CacheUpdater
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.evaluate import Verdict, evaluate
from rules.model.api import Eviction, ObjectMeta
from rules.model.decode import Encoded
from rules.model.request import STATUS, Request, ValidatedObject
from rules.text.times import format_time

_log = structlog.get_logger()


class NotLeadingError(Exception):
    """This process is not the leader, and must not write."""


class InvalidWriteError(Exception):
    """A planned write is invalid, which is a bug. It has been logged and was not sent."""


class Writer:
    """Sends the controller's writes, counts them and caches the responses."""

    def __init__(
        self,
        cluster: Cluster,
        metrics: Metrics,
        learn: Mapping[str, CacheUpdater],
        may_write: Callable[[], bool],
    ) -> None:
        """Create a writer. ``may_write`` checks leadership; ``learn[resource]`` updates a cache."""
        self._cluster = cluster
        self._metrics = metrics
        self._write_counter = cache(metrics.writes.labels)
        self._update_cache = learn
        self._may_write = may_write

    async def apply(self, write: Write, judged: Request | None, manager: str) -> None:
        """Send ``write`` if Usher's rules admit it. ``judged`` is it as an admission request.

        Raises ClusterFailure, NotLeadingError and InvalidWriteError.
        """
        self._validate(write, judged)
        stored = judged.old_object if judged else None
        document = _with_precondition(write, stored)
        jumps = self._cluster.time.jumps
        try:
            response = await self._apply(write, document, manager)
        except Rejected:
            if self._cluster.time.jumps != jumps:
                # The response revealed a clock jump, so the planned timestamps are wrong.
                raise Conflict("the API server's time has jumped") from None
            # The write was valid against the cached version, which may be stale after a lost
            # response. The API server checks versions before it validates, so resending with the
            # version tells a conflict from a rejection.
            if stored is None and await self._refresh_cached_object(write):
                # Another pod's Eviction has taken the name. The next plan picks a new one.
                raise Conflict(f"{write.key.name} already exists") from None
            if stored is None or _needs_version_precondition(write):
                raise
            response = await self._apply(write, _with_resource_version(document, stored), manager)
        except Conflict:
            if _needs_version_precondition(write):
                await self._refresh_cached_object(write)
            raise
        self._update_cache[write.resource](response)

    async def _refresh_cached_object(self, write: Write) -> bool:
        """Refresh the cached object, as its watch may be stalled. Return whether it exists."""
        try:
            document = await self._cluster.get(BY_NAME[write.resource], write.key)
        except ClusterFailure as failure:
            _log.debug("reread after conflict failed", name=write.key.name, error=str(failure))
            return False
        self._update_cache[write.resource](document)
        return True

    async def _apply(self, write: Write, document: Mapping[str, Any], manager: str) -> Encoded:
        with self.write_as_leader(write.resource, write.subresource):
            return await self._cluster.apply(
                BY_NAME[write.resource],
                write.key,
                document,
                subresource=write.subresource,
                manager=manager,
            )

    async def merge(self, resource: str, key: Key, patch: Mapping[str, Any]) -> None:
        """Send a merge patch and cache the result. Raises ClusterFailure and NotLeadingError."""
        with self.write_as_leader(resource):
            response = await self._cluster.merge(BY_NAME[resource], key, patch)
        self._update_cache[resource](response)

    async def evict(
        self, pod: Key, uid: str, options: Mapping[str, Any], annotations: Mapping[str, str]
    ) -> None:
        """Call the eviction subresource. Raises ClusterFailure and NotLeadingError."""
        with self.write_as_leader("pods", "eviction"):
            await self._cluster.evict(pod, uid, options, annotations=annotations)

    async def delete(self, resource: str, key: Key, metadata: ObjectMeta) -> None:
        """Delete an object, unless it has changed. Raises ClusterFailure and NotLeadingError."""
        version = metadata.resource_version
        with self.write_as_leader(resource):
            await self._cluster.delete(BY_NAME[resource], key, metadata.uid, version)
        _log.info("deleted", resource=resource, namespace=key.namespace, name=key.name)

    async def delete_pod(self, pod: Key, uid: str) -> None:
        """Delete the pod with that UID, with its own grace period.

        Raises ClusterFailure and NotLeadingError.
        """
        with self.write_as_leader("pods"):
            await self._cluster.delete(PODS, pod, uid)

    @contextmanager
    def write_as_leader(self, resource: str, subresource: str = "") -> Iterator[None]:
        """Check leadership before a write, and count its result afterwards."""
        if not self._may_write():
            raise NotLeadingError
        try:
            yield
        except ClusterFailure as failure:
            self._write_counter(resource, subresource, failure.metric_label).inc()
            raise
        self._write_counter(resource, subresource, "ok").inc()

    def _validate(self, write: Write, admission: Request | None) -> None:
        if admission is None or (verdict := evaluate(admission)).allowed:
            return
        if recorded := _time_that_clears_violations(admission, verdict):
            # The API server would reject the write too, so users are told as if it had.
            raise Rejected(
                "the API server's clock was set back, so the Eviction's status may not be "
                f"writable before {format_time(recorded)}"
            )
        self._metrics.refused_writes.inc()
        _log.error(
            "a planned write failed validation and was not sent; please report this",
            resource=write.resource,
            namespace=write.key.namespace,
            name=write.key.name,
            violations=[f"{violation.rule}: {violation.error}" for violation in verdict.denied],
        )
        raise InvalidWriteError


def _time_that_clears_violations(admission: Request, verdict: Verdict) -> datetime | None:
    """Return a time that the stored Eviction records, if the clock's return to it ends the denial.

    Such a denial is no bug: the clock was set back. For example, each status update checks again
    that an interrupted responder was silent for long enough.
    """
    if not isinstance(stored := admission.old_object, Eviction):
        return None
    future_times = [
        time
        for report in stored.status.responders
        for time in (report.start_time, report.heartbeat_time, report.completion_time)
        if time is not None and time > admission.now
    ]
    if not future_times:
        return None
    latest = max(future_times)
    # The write's own timestamps are outdated by then, so only the present violations count.
    later = evaluate(admission._replace(now=latest))
    return None if _denying_rules(verdict) & _denying_rules(later) else latest


def _denying_rules(verdict: Verdict) -> set[str]:
    return {violation.rule for violation in verdict.denied}


def _needs_version_precondition(write: Write) -> bool:
    """Whether the write needs a resourceVersion precondition.

    A status does. An Eviction's can end the turn of a responder whose heartbeat is not cached yet.
    A request's could reach a successor with the same name, because CRDs ignore its UID.
    """
    return write.subresource == STATUS


def _with_precondition(write: Write, stored: ValidatedObject | None) -> Mapping[str, Any]:
    """Return the apply document with a UID or resourceVersion precondition, if it needs one.

    Without a UID, an apply would recreate an Eviction that was deleted, or that vanished when the
    cluster switched to the native API.
    """
    if stored is None:
        return write.apply
    if _needs_version_precondition(write):
        return _with_resource_version(write.apply, stored)
    return _with_metadata(write.apply, uid=stored.metadata.uid)


def _with_resource_version(
    document: Mapping[str, Any], stored: ValidatedObject
) -> Mapping[str, Any]:
    return _with_metadata(document, resourceVersion=stored.metadata.resource_version)


def _with_metadata(document: Mapping[str, Any], **fields: str) -> Mapping[str, Any]:
    return {**document, "metadata": {**document["metadata"], **fields}}
