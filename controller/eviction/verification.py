"""Confirm cached facts with the API server before ending an Eviction or EvictionRequest."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Final

from cluster.client import Cluster
from cluster.failures import NotFound
from cluster.reads import get_or_none
from cluster.resources import EVICTION_REQUESTS, PODS
from cluster.responses.listing import as_document
from controller.eviction.caches import InformerCaches, read_request
from controller.eviction.planning.assumptions import (
    Assumption,
    NoActiveRequest,
    PodIsGone,
    RequestIsInactive,
)
from drain.objects.key import Key
from rules.model.api import PodReference
from rules.model.decode import DecodeError, Encoded
from rules.model.lifecycle.request_metadata import wants_eviction

type CacheUpdater = Callable[[Encoded], None]
"""Puts a freshly read or written object into its informer cache."""

UNPROVED_SECONDS: Final = 2.0
"""The retry delay after a failed check. A lagging watch has usually caught up by then."""


class StaleCacheError(Exception):
    """The informer cache is too stale to end an Eviction or EvictionRequest safely."""


class AssumptionVerifier:
    """Confirms with live reads that a pod is gone or a request inactive, updating the caches."""

    def __init__(
        self,
        cluster: Cluster,
        view: InformerCaches,
        learn: Mapping[str, CacheUpdater],
        lateness: Callable[[], str | None],
    ) -> None:
        """Create a verifier. ``lateness`` returns why the caches may be stale, or None."""
        self._cluster = cluster
        self._cache = view
        self._update_cache = learn
        self._staleness = lateness

    async def verify(self, namespace: str, claims: Iterable[Assumption]) -> None:
        """Raise StaleCacheError if a cached fact in ``claims`` is false, or ClusterFailure."""
        if (reason := self._staleness()) is not None:
            raise StaleCacheError(reason)
        for assumption in claims:
            if not await self._assumption_holds(namespace, assumption):
                raise StaleCacheError(f"the API server contradicts {assumption}")

    async def _assumption_holds(self, namespace: str, assumption: Assumption) -> bool:
        match assumption:
            case PodIsGone(pod):
                return await self._is_pod_gone(namespace, pod)
            case RequestIsInactive():
                return await self._is_request_inactive(namespace, assumption)
            case NoActiveRequest(pod):
                return await self._has_no_active_request(namespace, pod)

    async def _is_pod_gone(self, namespace: str, pod: PodReference) -> bool:
        if self._cache.pods.was_deleted(pod.uid):
            return True
        if (document := await get_or_none(self._cluster, PODS, Key(namespace, pod.name))) is None:
            return True
        self._update_cache[PODS.name](document)
        return bool(document["metadata"]["uid"] != pod.uid)

    async def _is_request_inactive(self, namespace: str, assumption: RequestIsInactive) -> bool:
        if self._cache.requests.was_deleted(assumption.uid):
            return True
        key = Key(namespace, assumption.name)
        watch_reported = self._watch_saw_request_inactive(key, assumption.uid)
        with suppress(NotFound):
            document = await self._cluster.get(EVICTION_REQUESTS, key)
            self._update_cache[EVICTION_REQUESTS.name](document)
            if document["metadata"]["uid"] == assumption.uid and _is_active_request(document):
                return False
        return watch_reported or await self._has_no_active_request(namespace, assumption.pod)

    def _watch_saw_request_inactive(self, key: Key, uid: str) -> bool:
        """Whether a watch event, not a direct API response, showed the request as inactive.

        Only then are all earlier requests known. The response to a write is ahead of the watch.
        """
        requests = self._cache.requests
        entry = requests.get(key)
        return (
            entry is not None
            and entry.uid == uid
            and -1 < entry.version <= requests.synced_version
            and not wants_eviction(entry.value)
        )

    async def _has_no_active_request(self, namespace: str, pod: PodReference) -> bool:
        async for document in self._cluster.list(EVICTION_REQUESTS, as_document, namespace):
            if _is_active_request(document, pod):
                self._update_cache[EVICTION_REQUESTS.name](document)
                return False
        return True


def _is_active_request(document: Encoded, pod: PodReference | None = None) -> bool:
    """Whether ``document`` decodes to an active request, which targets ``pod`` if given."""
    try:
        request = read_request(document)
    except DecodeError:
        return False
    return wants_eviction(request) and pod in (None, request.spec.target.pod)
