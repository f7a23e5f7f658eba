"""Record ``pods/eviction`` calls on the gate's EvictionRequest for the pod."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from math import inf
from time import monotonic
from typing import Any

import structlog

from cluster.admission.facts import EVICTEE_SECONDS, WARNING_SECONDS, ClusterStateFinder
from cluster.backoff import TRANSIENT, retry
from cluster.client import Cluster
from cluster.drain.hold.nodes import NodeReader
from cluster.failures import ClusterFailure, Conflict, Rejected
from cluster.resources import EVICTION_REQUESTS
from drain.objects.key import Key
from drain.objects.node import NodeDrainState
from rules.model.api import EvictionRequest
from rules.model.decode import DecodeError, Encoded, decode
from rules.model.facts import PodToEvictLookup
from rules.model.lifecycle.request_metadata import is_done
from webhook.gate import messages
from webhook.gate.cache import GateCache
from webhook.gate.gathered import EvictionCall, GatheredState
from webhook.gate.progress import read_gate_request
from webhook.gate.request_tracker import RequestTracker
from webhook.gate.writes.background import WRITE_RETRY_SECONDS, BackgroundWrites, WriteError
from webhook.gate.writes.request_plan import (
    RequestWrite,
    build_write,
    plan_write,
    planned_change,
)

_log = structlog.get_logger()


class RequestWriter:
    def __init__(
        self,
        cluster: Cluster,
        finder: ClusterStateFinder,
        cache: GateCache,
        nodes: NodeReader,
        tracker: RequestTracker,
        *,
        use_slots: bool,
    ) -> None:
        self._cluster = cluster
        self._finder = finder
        self._cache = cache
        self._nodes = nodes
        self._tracker = tracker
        self._use_slots = use_slots
        self._writes = BackgroundWrites()

    def record(
        self, call: EvictionCall, gathered: GatheredState
    ) -> Callable[[], Awaitable[None]] | None:
        """Start the call's write, if it needs one. Return a function that briefly awaits it."""
        if (kind := plan_write(call, gathered)) is None:
            return None
        # Concurrent retries share one write.
        key = f"{call.namespace}/{gathered.pod(call.name).uid}/{call.user.name}/{kind.name}"
        return self._writes.launch(key, partial(self._write, kind, call, gathered))

    async def _write(self, kind: RequestWrite, call: EvictionCall, gathered: GatheredState) -> None:
        if gathered.target is None and not await self._is_same_pod(call, gathered):
            return
        own = gathered.progress.own
        # If the node cannot be read in time, the controller records the cordon later.
        node = (
            gathered.target.node if gathered.target and not gathered.progress.is_requested else ""
        )
        document, patch = build_write(
            kind,
            call,
            gathered,
            cordoned_node=node if node and await self._is_cordoned(node) else "",
            use_slots=self._use_slots,
        )
        is_new = kind is RequestWrite.REQUEST and not gathered.progress.is_requested

        def learn(written: Encoded) -> None:
            self._cache.cache_response(written)
            if is_new:
                _require_usable(decode(EvictionRequest, written))

        places = self._writes.places
        await write(self._cluster, document, learn, places, patch, exists=own is not None)
        if change := planned_change(call, gathered):
            _log.info(**change.log_fields())
        if is_new:
            names = [each.name for each in gathered.found.responders]
            text = messages.held_event_message(names)
            self._tracker.start(call.namespace, gathered.pod(call.name), text, names)
            _log.info("held", responders=names, **call.log_fields)

    async def _is_cordoned(self, name: str) -> bool:
        """The controller records cluster-autoscaler's drains, which an uncordon does not end."""
        read = asyncio.shield(self._nodes.require(name, EVICTEE_SECONDS))  # other calls share it
        try:
            node = await asyncio.wait_for(read, WARNING_SECONDS)
        except (ClusterFailure, DecodeError, TimeoutError) as error:
            _log.warning("cannot read the node of a held pod", node=name, error=repr(error))
            return False
        return node.exists and node.drain is NodeDrainState.CORDONED

    async def _is_same_pod(self, call: EvictionCall, gathered: GatheredState) -> bool:
        """Whether a retry that the caches held was for the pod that has this name now."""
        lookup = PodToEvictLookup(call.namespace, call.name)
        facts = await self._finder.find(call.user, {lookup: True}, WRITE_RETRY_SECONDS)
        target = facts.pod_to_evict(lookup)
        return target is not None and target.pod.uid == gathered.pod(call.name).uid


def _require_usable(request: EvictionRequest) -> None:
    """Raise WriteError if the controller will never start the request that was just written."""
    name = request.metadata.name
    if request.metadata.deletion_timestamp is not None:
        finalizers = ", ".join(request.metadata.finalizers)
        raise WriteError(f"EvictionRequest {name} is being deleted, and waits for: {finalizers}")
    if is_done(request) and (message := read_gate_request(request).message):
        raise WriteError(f"EvictionRequest {name} has ended; delete it to try again: {message}")


async def write(
    cluster: Cluster,
    document: dict[str, Any],
    learn: Callable[[Encoded], None],
    places: asyncio.Semaphore,
    patch: dict[str, Any],
    *,
    exists: bool,
) -> None:
    """Create an EvictionRequest, or if it exists, apply the merge ``patch``.

    Each attempt takes one of ``places``, and transient failures are retried. Raises WriteError.
    """
    metadata = document["metadata"]
    key = Key(metadata["namespace"], metadata["name"])

    async def create_or_patch() -> Encoded:
        if exists:
            return await cluster.merge(EVICTION_REQUESTS, key, patch)
        with suppress(Conflict):
            return await cluster.create(EVICTION_REQUESTS, key.namespace, document)
        # These fields are immutable, so the patch fails on another's request with the same name.
        identity = {name: document["spec"][name] for name in ("requester", "target")}
        spec = patch.get("spec", {}) | identity
        try:
            return await cluster.merge(EVICTION_REQUESTS, key, patch | {"spec": spec})
        except Rejected as failure:
            raise WriteError(
                f"EvictionRequest {key.name} exists, and the gate cannot update it; delete it if "
                f"it is not the gate's: {failure.explanation}"
            ) from failure

    deadline = inf

    async def attempt() -> None:
        nonlocal deadline
        async with places:
            deadline = min(deadline, monotonic() + WRITE_RETRY_SECONDS)
            learn(await create_or_patch())

    try:
        await retry(
            attempt,
            on=ClusterFailure,
            when=lambda failure: isinstance(failure, TRANSIENT),
            seconds_left=lambda: deadline - monotonic(),
        )
    except ClusterFailure as failure:
        reason = failure.explanation
        raise WriteError(f"cannot write EvictionRequest {key.name}: {reason}") from failure
