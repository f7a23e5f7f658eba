"""Decides whether the eviction controller of Kubernetes 1.38 works, so that Usher can stand down.

Two controllers would overwrite each other's status updates forever. The upstream controller's
ClusterRole shows only that it may run, so where that role exists, a probe decides. Its field
manager on an Eviction is weak evidence, because any writer can choose that name. Such a write
counts only if the probe cannot be made, or to excuse a busy controller's late answer. Otherwise it
makes Usher repeat the probe at once.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Final

import structlog
from prometheus_client import Gauge

from cluster.client import Cluster
from cluster.failures import ClusterFailure, Forbidden, NotFound
from cluster.installation.upstream import UpstreamState
from cluster.resources import CLUSTER_ROLES
from controller.eviction.ownership import ManagedFields
from controller.upstream.probe import MANAGER, UpstreamProbe
from drain.objects.key import Key
from rules.model.api import ApiType
from rules.model.decode import DecodeError, Encoded, decode
from rules.model.lifecycle.states import CLOCK_SKEW

ROLE: Final = f"system:controller:{MANAGER}"
POLL_SECONDS: Final = 30.0
"""The interval between checks while the upstream controller has no role."""
_FREQUENT_POLL_SECONDS: Final = 5.0
_ANSWER_TIME: Final = timedelta(seconds=30)
"""How long the upstream controller may be silent. A change of its leader takes about 15 seconds."""
TRACE_AGE: Final = timedelta(minutes=10)
"""How long it may leave the probe unanswered while it keeps writing Evictions."""

_log = structlog.get_logger()


class _EvictionMetadata(ApiType):
    managed_fields: tuple[ManagedFields, ...] = ()


class _PartialEviction(ApiType):
    metadata: _EvictionMetadata = _EvictionMetadata()


class UpstreamDetector:
    def __init__(self, cluster: Cluster, now: Callable[[], datetime], probe: UpstreamProbe) -> None:
        """Create a detector. ``now`` must return the API server's time, as in ``managedFields``."""
        self._cluster = cluster
        self._now = now
        self._probe = probe
        self._has_role = False
        self._result = UpstreamState.UNKNOWN
        """What the role and the probe have shown."""
        self._failing_since: datetime | None = None
        self._logged_problems: set[str] = set()
        self.last_write: datetime | None = None

    @property
    def state(self) -> UpstreamState:
        if self._result is UpstreamState.UNKNOWN and self._is_writing:
            return UpstreamState.ACTIVE
        return self._result

    @property
    def _is_writing(self) -> bool:
        return self.last_write is not None and self._now() - self.last_write < _ANSWER_TIME

    @property
    def poll_seconds(self) -> float:
        cannot_run = self._result is UpstreamState.ABSENT and not self._has_role
        return POLL_SECONDS if cannot_run else _FREQUENT_POLL_SECONDS

    def stand_down_reason(self) -> str | None:
        if self.state is not UpstreamState.ACTIVE:
            return None
        return f"standing down: Kubernetes' own '{MANAGER}' handles Evictions"

    def check_eviction(self, eviction: Encoded) -> None:
        """Check a listed or watched Eviction for writes by the upstream controller."""
        try:
            entries = decode(_PartialEviction, eviction).metadata.managed_fields
        except DecodeError:
            return  # the informer logs it
        limit = self._now() + CLOCK_SKEW  # clients can write managedFields
        times = [e.time for e in entries if e.manager == MANAGER and e.time and e.time <= limit]
        self.last_write = max(filter(None, (*times, self.last_write)), default=None)

    async def check_cluster_role(self) -> None:
        """Look for the upstream controller's role, and probe the controller if it has one."""
        try:
            await self._cluster.get(CLUSTER_ROLES, Key("", ROLE))
            self._has_role = True
        except NotFound:
            self._has_role, self._result = False, UpstreamState.ABSENT
        except Forbidden as denied:
            self._log_once(denied)
        except ClusterFailure:
            pass  # keep the previous result
        if self._has_role:
            await self._check_probe()

    async def _check_probe(self) -> None:
        may_have_returned = self._result is not UpstreamState.ACTIVE and self._is_writing
        try:
            silence = await self._probe.silence(expects_answer=may_have_returned)
        except ClusterFailure as failure:
            self._log_once(failure)
            self._failing_since = self._failing_since or self._now()
            if self._now() - self._failing_since >= _ANSWER_TIME:
                self._result = UpstreamState.UNKNOWN
            return
        self._failing_since = None
        is_busy = self._result is UpstreamState.ACTIVE and self._is_writing
        if silence is None:
            self._result = UpstreamState.ACTIVE
        elif silence >= (TRACE_AGE if is_busy else _ANSWER_TIME):
            self._result = UpstreamState.ABSENT

    def _log_once(self, failure: ClusterFailure) -> None:
        if (kind := type(failure).__name__) not in self._logged_problems:
            self._logged_problems.add(kind)
            error = failure.explanation
            _log.warning("cannot test whether the upstream controller works", error=error)


class UpstreamControllerMonitor:
    """Tracks whether Eviction reconciliation and the evictor yield to the upstream controller."""

    def __init__(
        self, cluster: Cluster, gauge: Gauge, *, enabled: bool, probe: UpstreamProbe
    ) -> None:
        self._upstream = UpstreamDetector(cluster, cluster.time.now, probe)
        self._gauge = gauge
        self._enabled = enabled
        self._is_check_due = asyncio.Event()
        self.state = UpstreamState.UNKNOWN if enabled else UpstreamState.UNCHECKED
        self.is_in_effect = False

    def on_eviction_event(self, eviction: Encoded) -> None:
        """Check at once if the upstream controller has written this Eviction while Usher works."""
        if self._enabled:
            previous = self._upstream.last_write
            self._upstream.check_eviction(eviction)
            if self._upstream.last_write != previous and not self.is_in_effect:
                self._is_check_due.set()

    def on_probe_event(self) -> None:
        self._is_check_due.set()

    async def check(self) -> None:
        """Stand down if the upstream controller works, and take over if it does not."""
        if not self._enabled:
            return
        await self._upstream.check_cluster_role()
        self.state, reason = self._upstream.state, self._upstream.stand_down_reason()
        if reason and not self.is_in_effect:
            _log.info(reason)
        elif self.is_in_effect and not reason:
            _log.warning("the upstream controller does not answer; reconciling Evictions again")
        self.is_in_effect = reason is not None
        self._gauge.set(self.is_in_effect)

    async def run(self, ended: Callable[[], None]) -> None:
        """Check the upstream controller until cancelled. Call ``ended`` when it has gone."""
        while self._enabled:
            with suppress(TimeoutError):
                async with asyncio.timeout(self._upstream.poll_seconds):
                    await self._is_check_due.wait()
            self._is_check_due.clear()
            was_in_effect = self.is_in_effect
            await self.check()
            if was_in_effect and not self.is_in_effect:
                ended()
