"""Records every version of a responder's Evictions, and which of them the test wrote."""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, suppress
from datetime import timedelta
from functools import partial
from itertools import pairwise
from typing import Final

from cli.conformance.requirements import ProtocolViolation
from cli.conformance.validation import EvictionRevision, find_protocol_violations
from cluster.caches.informer import Informer
from cluster.caches.store import Store, decode_metadata
from cluster.client import Cluster
from cluster.resources import EVICTIONS
from controller.eviction.ownership import MANAGER
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.model.api import Eviction, ResponderStatus
from rules.model.decode import Encoded, decode

_POLL_SECONDS: Final = 0.05
"""Polling interval while the watch starts."""


class EvictionHistory:
    def __init__(self, cluster: Cluster, namespace: str, responder: str) -> None:
        self._responder = responder
        self._versions: defaultdict[Key, dict[int, EvictionRevision]] = defaultdict(dict)
        self._own_versions: set[int] = set()
        self._changed = asyncio.Event()
        self._watch_task: asyncio.Task[None] | None = None
        self._informer = Informer(
            cluster,
            EVICTIONS,
            partial(decode, Eviction),
            Store(),
            lambda _: None,
            Metrics().reading_failures,
            self._record_revision,
            selector=responder,
            namespace=namespace,
        )

    @asynccontextmanager
    async def watch_evictions(self) -> AsyncIterator[None]:
        """Watch Evictions for the duration of the block. Raises ClusterFailure."""
        await self._informer.list_once()
        self._raise_if_watch_failed()
        self._watch_task = asyncio.create_task(self._informer.run())
        try:
            while not self._informer.is_watching:
                await asyncio.sleep(_POLL_SECONDS)
                self._raise_if_watch_failed()
            yield
        finally:
            self._watch_task.cancel()
            await asyncio.wait([self._watch_task])

    def _raise_if_watch_failed(self) -> None:
        if self._informer.failure is not None:
            raise self._informer.failure
        if self._watch_task is not None and self._watch_task.done():
            self._watch_task.result()  # do not blame the responder for a crashed watch

    def record_own_write(self, document: Encoded) -> None:
        _, _, version = decode_metadata(document).identity
        self._own_versions.add(version)
        self._informer.cache_response(document)
        self._record_revision(document)

    def _record_revision(self, document: Encoded) -> None:
        key, _, version = decode_metadata(document).identity
        self._versions[key][version] = EvictionRevision.read(document)
        self._changed.set()

    def responder_status(self, eviction: Key) -> ResponderStatus:
        """Return the responder's latest status entry, or an empty one."""
        versions = self._versions[eviction]
        reports = versions[max(versions)].eviction.status.responders if versions else ()
        return next((each for each in reports if each.name == self._responder), ResponderStatus())

    async def wait_until(self, condition: Callable[[], bool], within: timedelta) -> bool:
        """Wait up to ``within`` for ``condition``, and return whether it holds.

        Raises ClusterFailure if the result is unknown because the watch has failed.
        """
        with suppress(TimeoutError):
            async with asyncio.timeout(within.total_seconds()):
                while not condition():
                    self._changed.clear()
                    await self._changed.wait()
        if condition():
            return True
        self._raise_if_watch_failed()
        return False

    def protocol_violations(self, eviction: Key) -> Iterator[ProtocolViolation]:
        """Yield the protocol violations in an Eviction's updates, excluding the test's own."""
        versions = self._versions[eviction]
        for before, after in pairwise(sorted(versions)):
            if after not in self._own_versions:
                yield from find_protocol_violations(
                    self._responder, versions[before], versions[after], MANAGER
                )
