"""Reads whether Usher is paused. A Lease that cannot be read never means "not paused"."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from math import inf
from time import monotonic
from typing import Final

from cluster.backoff import backoff_delays
from cluster.client import Cluster, Document
from cluster.failures import ClusterFailure, Forbidden, NotFound
from cluster.leases.controller_lease import read_pause_state
from cluster.leases.memory import LeaseMemory
from cluster.leases.times import renew_time
from cluster.reads import get_or_none
from cluster.resources import LEASES
from cluster.responses.missing_permissions import is_permission_missing
from drain.objects.key import Key
from webhook.gate.call_reads import CallReads

_RECREATION_SECONDS: Final = 30.0
"""A running controller recreates a deleted Lease, with its pause, within one election."""
_FIRST_SEARCH_SECONDS: Final = 2.0
_MAX_SEARCH_SECONDS: Final = 300.0


class PauseReader:
    def __init__(self, cluster: Cluster, leases: Sequence[Key]) -> None:
        """``leases`` lists the possible locations of the controller's Lease, likeliest first."""
        self._cluster = cluster
        self._leases = leases
        self._memory = LeaseMemory()
        self._missing_since = inf

    async def find_lease(self) -> None:
        """Read until the Lease is found, so that the first eviction knows what a failure means."""
        delays = backoff_delays(_FIRST_SEARCH_SECONDS, _MAX_SEARCH_SECONDS)
        while self._leases and self._memory.latest is None:
            with suppress(ClusterFailure):
                await self.read()
            await asyncio.sleep(next(delays))

    async def read(self) -> str | None:
        """Return the reason of the pause, or None if there is none. Raises ClusterFailure."""
        if leases := await self._read_leases():
            self._missing_since = inf
            # An earlier installation may have left its Lease, which is no longer renewed.
            lease = self._memory.observe(max(leases, key=renew_time))
        elif self._memory.latest is None:
            return None
        else:
            self._missing_since = min(self._missing_since, monotonic())
            if monotonic() - self._missing_since < _RECREATION_SECONDS:
                raise NotFound("the controller's Lease was deleted, and may have stored a pause")
            lease = self._memory.latest
        pause = read_pause_state(lease)
        return pause.reason if pause is not None else None

    async def _read_leases(self) -> list[Document]:
        """A role need not cover every possible location, if the Lease is found in another one."""
        denials, found = [], []
        with CallReads() as reads:
            tasks = [
                reads.once(key, get_or_none, self._cluster, LEASES, key) for key in self._leases
            ]
            for task in tasks:
                try:
                    if lease := await task:
                        found.append(lease)
                except Forbidden as denial:
                    if not is_permission_missing(denial):
                        raise
                    denials.append(denial)
        if denials and not found:
            raise denials[0]
        return found
