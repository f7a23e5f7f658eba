"""Detects the eviction controller of Kubernetes 1.38, so that Usher can stand down.

Two controllers would overwrite each other's status updates forever. There are two signs of the
upstream controller: its ClusterRole, and a recent write by its field manager to an active Eviction.
API servers never delete their bootstrap roles, so the role counts only if the API is built in and
not served from CRDs. Any writer can choose a field manager name, so writes do not count on a
cluster that has neither the role nor the built-in API. Source: Kubernetes 1.38.0-beta.0.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Final

import structlog
from prometheus_client import Gauge

from cluster.backoff import jittered
from cluster.client import Cluster
from cluster.failures import ClusterFailure, Forbidden, NotFound
from cluster.key import Key
from cluster.resources import CLUSTER_ROLES, EVICTIONS
from controller.eviction.ownership import ManagedFields
from rules.api import ApiType, Condition, ConditionStatus
from rules.decode import DecodeError, Encoded, decode
from rules.states import CLOCK_SKEW

MANAGER: Final = "evictionrequest-controller"
"""The upstream controller's field manager."""
ROLE: Final = f"system:controller:{MANAGER}"
POLL_SECONDS: Final = 30.0
"""The interval between checks for the ClusterRole."""
TRACE_AGE: Final = timedelta(minutes=10)
"""How long an upstream write counts as a sign. Evictions outlive a disabled controller."""

_log = structlog.get_logger()


class _EvictionMetadata(ApiType):
    managed_fields: tuple[ManagedFields, ...] = ()


class _EvictionConditions(ApiType):
    conditions: tuple[Condition, ...] = ()


class _PartialEviction(ApiType):
    """The fields of an Eviction that show its writers and whether it has ended."""

    metadata: _EvictionMetadata = _EvictionMetadata()
    status: _EvictionConditions = _EvictionConditions()


class UpstreamDetector:
    def __init__(self, cluster: Cluster, now: Callable[[], datetime]) -> None:
        """Create a detector. ``now`` must return the API server's time, as in ``managedFields``."""
        self._cluster = cluster
        self._now = now
        self._has_role = False
        self._can_exist = True
        self._has_logged_denial = False
        self._last_write: datetime | None = None
        self._detected = asyncio.Event()

    def stand_down_reason(self) -> str | None:
        if self._has_role:
            return (
                "standing down: the API server serves Evictions natively and has a role for its "
                f"own controller (ClusterRole {ROLE}); if that controller is disabled, use "
                "--no-stand-down"
            )
        if self._can_exist and self._last_write and self._now() - self._last_write < TRACE_AGE:
            return f"standing down: '{MANAGER}' writes Evictions of this cluster"
        return None

    def check_eviction(self, eviction: Encoded) -> None:
        """Check a listed or watched Eviction for writes by the upstream controller."""
        try:
            decoded = decode(_PartialEviction, eviction)
        except DecodeError:
            return  # the informer logs it
        if any(each.status == ConditionStatus.TRUE for each in decoded.status.conditions):
            return
        entries = decoded.metadata.managed_fields
        limit = self._now() + CLOCK_SKEW  # clients can write managedFields
        times = [e.time for e in entries if e.manager == MANAGER and e.time and e.time <= limit]
        self._last_write = max(filter(None, (*times, self._last_write)), default=None)
        if self.stand_down_reason() is not None:
            self._detected.set()

    async def check_cluster_role(self) -> None:
        try:
            await self._cluster.get(CLUSTER_ROLES, Key("", ROLE))
            self._can_exist = True
            self._has_role = await self._cluster.is_built_in(EVICTIONS)
        except NotFound:
            self._has_role = False
            if self._last_write:
                with suppress(ClusterFailure):
                    self._can_exist = await self._cluster.is_built_in(EVICTIONS)
        except Forbidden as failure:
            if not self._has_logged_denial:
                _log.warning(failure.explanation, role=ROLE)
                self._has_logged_denial = True
        except ClusterFailure:
            pass  # keep the previous result

    async def wait_until_detected(self) -> None:
        while self.stand_down_reason() is None:
            self._detected.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(POLL_SECONDS):
                    await self._detected.wait()
            await self.check_cluster_role()

    async def wait_until_gone(self) -> None:
        await self.check_cluster_role()
        while self.stand_down_reason() is not None:
            await asyncio.sleep(jittered(POLL_SECONDS))
            await self.check_cluster_role()


class UpstreamControllerMonitor:
    """Tracks whether Eviction reconciliation and the evictor yield to the upstream controller."""

    def __init__(self, cluster: Cluster, gauge: Gauge, *, enabled: bool) -> None:
        self._upstream = UpstreamDetector(cluster, cluster.time.now)
        self._gauge = gauge
        self._enabled = enabled
        self.is_in_effect = False

    def on_eviction_event(self, eviction: Encoded) -> None:
        """Stand down at once if the upstream controller has recently written this Eviction."""
        if self._enabled:
            self._upstream.check_eviction(eviction)
            self._stand_down_if_detected()

    async def check(self) -> None:
        """Stand down if the upstream controller's ClusterRole exists and the API is built in."""
        if self._enabled:
            await self._upstream.check_cluster_role()
            self._stand_down_if_detected()

    async def run(self, ended: Callable[[], None]) -> None:
        """Poll for the upstream controller until cancelled. Call ``ended`` when it has gone."""
        while self._enabled:
            await asyncio.sleep(jittered(POLL_SECONDS))
            await self.check()
            if self.is_in_effect and self._upstream.stand_down_reason() is None:
                _log.info("the upstream controller is gone; reconciling Evictions again")
                self.is_in_effect = False
                self._gauge.set(0)
                ended()

    def _stand_down_if_detected(self) -> None:
        if not self.is_in_effect and (reason := self._upstream.stand_down_reason()):
            _log.warning(reason)
            self.is_in_effect = True
            self._gauge.set(1)
