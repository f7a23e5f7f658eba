"""Map cache changes to work queue items."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from cluster.caches.store import Change, Entry
from controller.eviction.caches import InformerCaches, PodCacheEntry
from controller.eviction.plan import EVICTOR, ReconcileKind
from controller.eviction.planning.progression import active_evictor_status
from controller.eviction.planning.request_deadlines import records_then_evict
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from rules.model.api import EVICTOR as EVICTOR_NAME
from rules.model.api import Eviction, EvictionRequest, OwnerReference
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.request_metadata import allows_default_evictor, deadline_of, is_done
from rules.model.lifecycle.states import FINAL_CONDITIONS, condition_of

PLANNING: Final = "node-health"
"""Plan for all unhealthy nodes at once."""
NODE_REQUEST: Final = "node-request"
"""Reconcile the EvictionRequest for one pod of an unhealthy node."""
GATE_REQUEST: Final = "gate-request"
"""Check whether one gate request has been abandoned."""
NODE_DEADLINE: Final = "node-deadline"
"""Delete one pod of an unhealthy node after its deadline."""
SURGE: Final = "surge"
"""Reconcile the surge of one Deployment."""
STATES_POOL: Final = "states"
"""The workers for all items that neither evict nor delete pods."""
EVICTIONS_POOL: Final = "evictions"
"""The workers that evict or delete pods."""
POOLS: Final = {STATES_POOL: 1, EVICTIONS_POOL: 2}
"""Each pool's size as a multiple of ``--concurrency``. Evictions take about 0.1 s even when
allowed, and one namespace may use half of their pool.
"""
_PRIORITIES: Final = {
    PLANNING: -1,
    NODE_REQUEST: -1,
    ReconcileKind.METADATA: 1,
    ReconcileKind.REQUEST: 2,
}
"""All other work, including Evictions and the evictor, has priority 0."""


class WorkItem(NamedTuple):
    """A work queue item: one kind of work on one object."""

    work: str
    """A :class:`ReconcileKind`, :data:`EVICTOR`, or a kind of work that an add-on handles."""
    key: Key
    target: str
    """The UID of the target pod (for :data:`SURGE`, the Deployment), or ""."""

    @property
    def flow(self) -> tuple[str, str]:
        """The key of the item's target. Items that share it run one at a time, to order writes."""
        return self.key.namespace, self.target or self.key.name

    @property
    def namespace(self) -> str:
        """The object's namespace. The queue shares its workers fairly between namespaces."""
        return self.key.namespace

    @property
    def priority(self) -> int:
        """The queue priority; lower runs first.

        Node health comes first, because a late withdrawal may cost a pod. Started evictions precede
        new ones, so that under load each ends soon.
        """
        return _PRIORITIES.get(self.work, 0)

    @property
    def pool(self) -> str:
        """The item's worker pool. Pod evictions have their own: a slow webhook can block them."""
        return EVICTIONS_POOL if self.work in (EVICTOR, NODE_DEADLINE) else STATES_POOL


def target_uid(value: Eviction | EvictionRequest) -> str:
    """Return the target pod's UID, or "" if there is no target."""
    return value.spec.target.pod.uid if value.spec.target.pod else ""


def _work_item[ValueT: (Eviction, EvictionRequest)](work: str, entry: Entry[ValueT]) -> WorkItem:
    return WorkItem(work, entry.key, target_uid(entry.value))


class ChangeRouter:
    """Maps cache changes to work queue items, ignoring most of the controller's own writes."""

    def __init__(self, view: InformerCaches, *, removes_requests: bool = False) -> None:
        """Create a router. ``removes_requests`` also queues finished requests, for their TTL."""
        self._cache = view
        self._removes_requests = removes_requests

    def all_items(self) -> Iterator[WorkItem]:
        """Yield the work items for all cached Evictions and requests, for a full resync."""
        for entry in self._cache.evictions:
            if not has_ended(entry.value):
                yield _work_item(ReconcileKind.EVICTION, entry)
                yield from self._evictor_items(entry)
            yield _work_item(ReconcileKind.METADATA, entry)
        for request in self._cache.requests:
            yield from self._request_items(request)

    def route_pod(self, change: Change[PodCacheEntry]) -> Iterator[WorkItem]:
        entry = change.new or change.old
        if entry is None:
            return
        is_in_progress = False
        for eviction in self._cache.evictions_of(entry.key.namespace, entry.uid):
            if not has_ended(eviction.value):
                is_in_progress = True
                yield from self._evictor_items(eviction)
                yield _work_item(ReconcileKind.EVICTION, eviction)
        # A pod that ends after its eviction has failed makes its requests succeed after all.
        if change.old is None or not is_in_progress:
            yield from self._request_items_for_pod(entry.key.namespace, entry.uid)

    def route_eviction(self, change: Change[Eviction]) -> Iterator[WorkItem]:
        old, new = change
        if new is not None:
            if not has_ended(new.value):
                if self._cache.settled.get(new.uid) != new.value.status:
                    self._cache.settled.pop(new.uid, None)
                    yield _work_item(ReconcileKind.EVICTION, new)
                yield from self._evictor_items(new)
            if (
                self._lacks_label_or_owner(new)
                if old is None
                else _labels_and_owners(old) != _labels_and_owners(new)
            ):
                yield _work_item(ReconcileKind.METADATA, new)
        entry = new or old
        if entry is None:
            return
        if new is None or _outcome_conditions(old) != _outcome_conditions(new):
            yield from self._request_items_for_pod(entry.key.namespace, target_uid(entry.value))
        if new is not None and (old is None or has_ended(old.value) != has_ended(new.value)):
            yield from self._expiry_items(new)
        if new is None:  # a former duplicate may now be the relevant Eviction
            yield from self._eviction_items(entry, ReconcileKind.EVICTION)

    def route_request(self, change: Change[EvictionRequest]) -> Iterator[WorkItem]:
        old, new = change
        if new is not None:
            yield from self._request_items(new)
        entry = new or old
        if entry is None:
            return
        if (
            old
            and new
            and _fields_affecting_eviction(old.value) == _fields_affecting_eviction(new.value)
        ):
            return
        yield from self._eviction_items(entry, ReconcileKind.EVICTION)
        yield from self._eviction_items(entry, ReconcileKind.METADATA)
        # Without an active request, the evictor has set no timer of its own.
        for eviction in self._cache.evictions_of(entry.key.namespace, target_uid(entry.value)):
            yield from self._evictor_items(eviction)

    def route_pdb(self, change: Change[Pdb]) -> Iterator[WorkItem]:
        """Wake the evictor for the namespace of a changed PDB, which may now allow an eviction."""
        namespace = next(entry.key.namespace for entry in change if entry is not None)
        for entry in self._cache.evictions.find("evicting", namespace):
            yield _work_item(EVICTOR, entry)

    def _expiry_items(self, entry: Entry[Eviction]) -> Iterator[WorkItem]:
        """Start the TTL of a new or just ended Eviction, and of the one that it has displaced."""
        superseded = self._cache.evictions_of(entry.key.namespace, target_uid(entry.value))[1:2]
        for eviction in superseded:
            if eviction.key != entry.key and has_ended(eviction.value):
                yield _work_item(ReconcileKind.METADATA, eviction)
        if has_ended(entry.value) and (superseded or not entry.value.metadata.owner_references):
            yield _work_item(ReconcileKind.METADATA, entry)

    def _evictor_items(self, entry: Entry[Eviction]) -> Iterator[WorkItem]:
        if active_evictor_status(entry.value) is not None:
            yield _work_item(EVICTOR, entry)

    def _eviction_items[ValueT: (Eviction, EvictionRequest)](
        self, entry: Entry[ValueT], work: ReconcileKind
    ) -> Iterator[WorkItem]:
        for eviction in self._cache.evictions_of(entry.key.namespace, target_uid(entry.value)):
            yield _work_item(work, eviction)

    def _request_items_for_pod(self, namespace: str, uid: str) -> Iterator[WorkItem]:
        for request in self._cache.requests_of(namespace, uid):
            yield from self._request_items(request)

    def _request_items(self, entry: Entry[EvictionRequest]) -> Iterator[WorkItem]:
        if self._removes_requests or not is_done(entry.value):
            yield _work_item(ReconcileKind.REQUEST, entry)

    def _lacks_label_or_owner(self, entry: Entry[Eviction]) -> bool:
        """Whether a new Eviction's labels or owner references omit the evictor or a request."""
        labels, owners = _labels_and_owners(entry)
        owner_uids = {owner.uid for owner in owners}
        return EVICTOR_NAME not in labels or any(
            request.uid not in owner_uids or request.value.spec.requester not in labels
            for request in self._cache.requests_of(entry.key.namespace, target_uid(entry.value))
        )


def _labels_and_owners(
    entry: Entry[Eviction],
) -> tuple[Mapping[str, str], Sequence[OwnerReference]]:
    return entry.value.metadata.labels, entry.value.metadata.owner_references


def _outcome_conditions(entry: Entry[Eviction] | None) -> object:
    """Return the Eviction's TargetEvicted and Failed conditions, which its requests copy."""
    conditions = entry.value.status.conditions if entry is not None else ()
    return [condition_of(conditions, type_) for type_ in FINAL_CONDITIONS]


def _fields_affecting_eviction(request: EvictionRequest) -> object:
    return (
        request.spec.intent,
        request.metadata.deletion_timestamp,
        deadline_of(request),
        records_then_evict(request),
        allows_default_evictor(request),
    )
