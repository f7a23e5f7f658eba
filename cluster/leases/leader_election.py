"""Leader election with a Lease, following client-go's ``tools/leaderelection``.

Clocks are never compared. A candidate measures on its monotonic clock how long the Lease has been
unchanged, and the leader measures the time since its last renewal. The leader's limit is shorter,
so it stops writing before another replica can start.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from math import ceil
from time import monotonic
from typing import Any, Final, NamedTuple

import structlog

from cluster.backoff import jittered
from cluster.client import Cluster, Document
from cluster.connection.renewal_priority import RenewalPriority, reserved_connection
from cluster.failures import ClusterFailure, Conflict, Forbidden, NotFound, Unreachable
from cluster.resources import LEASES
from drain.objects.key import Key

ATTEMPTS: Final = 2
"""How many hanging requests fit into the renew deadline, as in client-go."""
_TIMED_OUT: Final = "the request timed out; check for a slow API server or admission webhook"

_log = structlog.get_logger()


@dataclass(frozen=True, slots=True)
class ElectionTimings:
    """Election timings in seconds. The defaults are those of Kubernetes' controllers."""

    duration: float = 15.0
    """How long candidates wait after the last renewal."""
    renew: float = 10.0
    """How long the leader writes without a renewal. Must be shorter than ``duration``."""
    retry: float = 2.0
    """The interval between attempts."""

    @property
    def attempt_timeout(self) -> float:
        """The timeout of each request for the Lease."""
        return self.renew / ATTEMPTS


class LeaseObservation(NamedTuple):
    holder: str = ""
    """Empty if the Lease is free."""
    version: str = ""
    duration: float = 0.0
    """The Lease's ``leaseDurationSeconds``."""
    since: float = 0.0
    """When this version was first observed, on the monotonic clock."""


def observe_lease(before: LeaseObservation, lease: Document, now: float) -> LeaseObservation:
    """Return the Lease's holder and duration, and when its current version was first seen."""
    spec = lease.get("spec") or {}
    version = lease["metadata"]["resourceVersion"]
    since = before.since if version == before.version else now
    duration = float(spec.get("leaseDurationSeconds") or 0)
    return LeaseObservation(spec.get("holderIdentity") or "", version, duration, since)


def can_acquire(sight: LeaseObservation, identity: str, now: float) -> bool:
    """Whether the Lease is free, expired or already held by ``identity``."""
    return sight.holder in ("", identity) or now >= sight.since + sight.duration


def claimed_lease(
    lease: Document, identity: str, terms: ElectionTimings, now: datetime, *, released: bool = False
) -> Document:
    """Return the Lease that ``identity`` writes to acquire, renew or release it."""
    spec = lease.get("spec") or {}
    stamp = format_micro_time(now)
    is_renewal = spec.get("holderIdentity") == identity
    changes = {
        "holderIdentity": "" if released else identity,
        "leaseDurationSeconds": 1 if released else ceil(terms.duration),
        "renewTime": stamp,
        "acquireTime": spec.get("acquireTime") or stamp if is_renewal else stamp,
        "leaseTransitions": (spec.get("leaseTransitions") or 0) + (0 if is_renewal else 1),
    }
    return {**lease, "spec": spec | changes}


def format_micro_time(instant: datetime) -> str:
    """Format a ``metav1.MicroTime``: UTC with exactly six fractional digits."""
    return instant.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


class LeaderElector:
    def __init__(
        self,
        cluster: Cluster,
        key: Key,
        identity: str,
        terms: ElectionTimings,
        changed: Callable[[bool], None],
    ) -> None:
        """Create a candidate for the Lease ``key``, reporting leadership changes to ``changed``."""
        self.cluster = cluster
        self.key = key
        self._identity = identity
        self.timings = terms
        self._on_change = changed
        self._lock = asyncio.Lock()
        self._observed = LeaseObservation()
        self.held_lease: Document | None = None
        self._renew_deadline = 0.0
        self._last_logged = ""
        self.beat = monotonic()
        """The start of the last attempt on the monotonic clock, for /livez."""
        self.renewals = RenewalPriority()

    def leads(self) -> bool:
        """Whether this candidate holds the Lease and its renew deadline has not passed."""
        return self.held_lease is not None and monotonic() < self._renew_deadline

    async def acquire(self) -> None:
        """Wait until this candidate is the leader."""
        _log.info("standing by", lease=self.key.name, identity=self._identity)
        while True:
            self.beat = monotonic()
            if await self._try_lease_update(self._try_acquire):
                _log.info("leading", lease=self.key.name, identity=self._identity)
                self._on_change(True)  # noqa: FBT003 - the callback's only argument
                return
            await asyncio.sleep(jittered(self.timings.retry))

    async def hold(self) -> None:
        """Renew the Lease until it is lost."""
        last_attempt = self._renew_deadline - self.timings.renew
        while self.held_lease is not None:
            self.beat = monotonic()
            pause = self._pause_after(last_attempt)
            with self.renewals.attempt(pause):
                await asyncio.sleep(pause)
                last_attempt = monotonic()
                if self.leads():
                    await self.try_renew()
            if monotonic() >= self._renew_deadline:
                self.held_lease = None
        _log.warning("lost the Lease; stopping all writes", lease=self.key.name)
        self._on_change(False)  # noqa: FBT003 - see acquire

    def _pause_after(self, last_attempt: float) -> float:
        """Return the seconds until the next renewal, given when the last attempt began.

        The pause shrinks so that the next request gets its whole timeout before the deadline. It
        shrinks no further, because a write as slow as ours, such as that of ``usher pause``, can
        only succeed between two renewals. Attempts never begin more often than the interval.
        """
        now, interval = monotonic(), jittered(self.timings.retry)
        latest = self._renew_deadline - self.timings.attempt_timeout
        due = max(last_attempt + interval, min(now + interval, latest))
        return max(0.0, min(due, self._renew_deadline) - now)

    async def try_renew(self) -> bool:
        """Renew the Lease once, and return whether that succeeded."""
        return await self._try_lease_update(self._renew)

    async def release(self) -> None:
        """Release the Lease, if held, so that another candidate can take over at once."""
        held, self.held_lease = self.held_lease, None
        if held is None:
            return
        self._on_change(False)  # noqa: FBT003 - see acquire
        try:
            with reserved_connection():
                try:
                    await self._write_release(held)
                except Conflict:
                    # The API server may have stored a renewal that the shutdown cancelled.
                    if (current := await self._reread_own_lease()) is None:
                        raise
                    await self._write_release(current)
        except ClusterFailure as failure:
            _log.warning("cannot release the Lease; it will expire", error=str(failure))
        else:
            _log.info("lease released", lease=self.key.name)

    async def _write_release(self, held: Document) -> None:
        lease = self._updated_lease(held, released=True)
        await self._in_time(self.cluster.replace(LEASES, self.key, lease))

    async def _try_lease_update(self, step: Callable[[], Any]) -> bool:
        """Run ``step`` and return whether it acquired or renewed the Lease in time."""
        async with self._lock:
            try:
                with reserved_connection():
                    await self._run_with_conflict_retry(step)
            except Conflict:
                return False
            except ClusterFailure as failure:
                self._log_failure(failure)
                return False
            self._last_logged = ""
            return self.held_lease is not None

    async def _in_time(self, request: Awaitable[Document]) -> Document:
        """Await one request, as a leader only until the renew deadline. Raises ClusterFailure."""
        seconds = self.timings.attempt_timeout
        if self.held_lease is not None:
            seconds = min(seconds, self._renew_deadline - monotonic())
        try:
            async with asyncio.timeout(seconds):
                return await request
        except TimeoutError:
            raise Unreachable(_TIMED_OUT, is_slow=True) from None

    async def _read(self) -> Document:
        return self.after_read(await self._in_time(self.cluster.get(LEASES, self.key)))

    async def _write(self, request: Awaitable[Document]) -> None:
        """Await a write that acquires or renews the Lease, and move the renew deadline."""
        # Count from before the request: no candidate can have observed the renewal earlier.
        deadline = monotonic() + self.timings.renew
        self.held_lease = lease = await self._in_time(request)
        self._renew_deadline = deadline
        self.after_write(lease)

    async def _run_with_conflict_retry(self, step: Callable[[], Any]) -> None:
        """Run ``step``, and retry once after a conflict if this candidate still holds the Lease.

        The usual cause is an earlier renewal whose response was lost. Raises Conflict.
        """
        try:
            await step()
        except Conflict:
            self.held_lease = self.held_lease and await self._reread_own_lease()
            if self.held_lease is None:
                raise
            await step()

    async def _reread_own_lease(self) -> Document | None:
        """Read the Lease again, and return None if it was deleted or has another holder."""
        try:
            lease = await self._read()
        except NotFound:
            _log.warning("the Lease was deleted", lease=self.key.name)
            return None
        except ClusterFailure:
            return self.held_lease
        holder = (lease.get("spec") or {}).get("holderIdentity")
        return lease if holder == self._identity else None

    async def _try_acquire(self) -> None:
        try:
            lease = await self._read()
        except NotFound:
            if not can_acquire(self._observed, self._identity, monotonic()):
                return  # its holder may still be writing, and knows best what it stored
            body: Document = {
                "apiVersion": "coordination.k8s.io/v1",
                "kind": "Lease",
                "metadata": {"namespace": self.key.namespace, "name": self.key.name},
            }
            body = self._updated_lease(self.after_read(body))
            body["spec"]["leaseTransitions"] = 0
            await self._write(self.cluster.create(LEASES, self.key.namespace, body))
        else:
            self._observed = observe_lease(self._observed, lease, monotonic())
            if not can_acquire(self._observed, self._identity, monotonic()):
                return
            self.before_takeover(lease)
            await self._write(self.cluster.replace(LEASES, self.key, self._updated_lease(lease)))

    def _updated_lease(self, lease: Document, *, released: bool = False) -> Document:
        now = self.cluster.time.now()
        lease = claimed_lease(lease, self._identity, self.timings, now, released=released)
        return self.before_write(lease, is_leader=released or self.held_lease is not None)

    async def _renew(self) -> None:
        if self.held_lease is not None:
            lease = self._updated_lease(self.held_lease)
            await self._write(self.cluster.replace(LEASES, self.key, lease))

    def _log_failure(self, failure: ClusterFailure) -> None:
        event = "cannot read or update the Lease"
        if isinstance(failure, Forbidden):
            event = failure.explanation
        elif isinstance(failure, NotFound):
            event = f"the lease's namespace {self.key.namespace} does not exist"
        if str(failure) != self._last_logged:  # log each distinct failure once
            _log.warning(event, lease=self.key.name, error=str(failure))
            self._last_logged = str(failure)

    # --- hooks for subclasses that store state in the Lease -------------------------------------

    def after_read(self, lease: Document) -> Document:
        """Subclass hook that returns the Lease to build on. A missing one is passed blank."""
        return lease

    def before_takeover(self, lease: Document) -> None:
        """Subclass hook, called with the previous leader's Lease before acquiring it."""

    def before_write(self, lease: Document, *, is_leader: bool) -> Document:  # noqa: ARG002
        """Subclass hook that returns the Lease to write. ``is_leader`` is False on acquisition."""
        return lease

    def after_write(self, lease: Document) -> None:
        """Subclass hook, called with the stored Lease after acquiring or renewing it."""
