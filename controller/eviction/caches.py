"""The controller's informer caches, and the snapshots that planners get from them.

To save memory, objects keep only the fields that the controller reads.
"""

import re
import sys
from collections.abc import Callable, Hashable, Iterator, Sequence
from datetime import datetime, timedelta
from functools import lru_cache
from operator import attrgetter
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from cluster.caches.store import Entry, Index, Store
from controller.eviction.compression import CompressedObject, pack_eviction, pack_request
from controller.eviction.large_values import short_owners, short_responders, short_text
from controller.eviction.ownership import ManagedFields, drop_unowned_requester_labels
from controller.eviction.planning.metadata import ParticipantRole
from controller.eviction.planning.progression import active_evictor_status
from controller.eviction.planning.request_deadlines import latest_deadline_first
from controller.eviction.planning.snapshot import (
    Snapshot,
    TargetPod,
    TargetPodSpec,
    TargetPodStatus,
)
from controller.eviction.pod_labels import MAX_LABELS, reduce_labels
from drain.disruption.workload_protection import is_service
from drain.hold.requests import has_old_hold, is_open
from drain.objects.key import Key
from drain.objects.owners import controller_of, workload_of
from drain.objects.pdb import Pdb
from drain.objects.pod_status import UntimedCondition, is_ready
from rules.admission.responders import responders_of
from rules.model.api import (
    MAX_REQUESTERS,
    RESPONDERS_ANNOTATION,
    TERMINAL_PHASES,
    Eviction,
    EvictionRequest,
    EvictionStatus,
    ObjectMeta,
    OwnerReference,
    Pod,
    PodReference,
    PodSpec,
)
from rules.model.decode import Encoded, decode, read
from rules.model.lifecycle.current_eviction import relevance_rank
from rules.model.lifecycle.denied_reports import denied_report_annotations
from rules.model.lifecycle.old_hold_format import HELD_LABEL
from rules.model.lifecycle.request_metadata import (
    CACHED_ANNOTATIONS,
    gate_request_name,
    is_done,
    is_gate_request,
    wants_eviction,
)
from rules.model.pod_parts import BasePodMeta
from rules.rule_parts.mutation import ApiMode
from rules.text.times import ZERO

_STEM_LENGTH: Final = 200
"""Evictions are indexed by this many characters of their pod's name. At least that many survive
when an Eviction's name is cut to 253.
"""
_ROLES: Final = frozenset(ParticipantRole)
_match_eviction_name = re.compile(r"pod-([0-9]{1,18})-(.*)", re.ASCII | re.DOTALL).fullmatch


MAX_REQUESTS: Final = MAX_REQUESTERS
"""How many requests take part in an Eviction: no more fit in its status (v1alpha1/types.go). The
others still get its outcome.
"""
_MAX_EVICTIONS: Final = 20
"""How many of a pod's Evictions a snapshot has. Only the first can affect the pod or a request."""


class PodHealth(msgspec.Struct, frozen=True, gc=False):
    """A pod's node, workload and readiness, for PDB checks and the gate's concurrency limits."""

    node: str = ""
    workload: str = ""
    phase: str = ""
    is_ready: bool = False
    is_deleted: bool = False
    is_service: bool = True
    """Whether the pod is a replica of a workload that ``keepAvailable`` protects."""


@lru_cache(maxsize=4096)
def _shared_health(health: PodHealth) -> PodHealth:
    """Let equal pods share one object."""
    return health


class PodCacheEntry(msgspec.Struct, frozen=True, gc=False):
    """Like its health, it is a Struct, which takes 32 bytes less than a tuple."""

    kept: bytes
    """The fields that planners read; see :func:`pack_pod`."""
    place: Any = None
    """Its node and tolerations, if node health is enabled."""
    labels: tuple[tuple[str, str], ...] = ()
    """For the selectors of policies and PDBs."""
    health: PodHealth = PodHealth()


class _PodIdIndex(Index[PodCacheEntry]):
    """Finds pods by ``(namespace, uid)``. Storing that pair would take 64 bytes for each pod."""

    def __init__(self) -> None:
        super().__init__(attrgetter("uid"))

    def find(self, value: Any) -> Sequence[Entry[PodCacheEntry]]:
        namespace, uid = value
        return [entry for entry in super().find(uid) if entry.key.namespace == namespace]


class InformerCaches:
    """The indexed caches of pods, PDBs, Evictions and EvictionRequests."""

    def __init__(self) -> None:
        self.pods: Store[PodCacheEntry] = Store(uid=_PodIdIndex())
        self.evictions: Store[Eviction] = Store(
            target=Index(_target_pod_key, _eviction_sort_key),
            stem=Index(_pod_name_prefix, _highest_counter_first),
            evicting=Index(_namespace_if_evictor_active),
        )
        self.requests: Store[EvictionRequest] = Store(
            target=Index(_target_pod_key, _request_sort_key),
            open=Index(_target_if_open, _queued_first),
        )
        self.budgets: Store[Pdb] = Store(namespace=Index(attrgetter("key.namespace")))
        self.settled: dict[str, EvictionStatus] = {}
        """By Eviction UID, the status that the controller last wrote and need not react to."""

    def evictions_of(self, namespace: str, uid: str) -> Sequence[Entry[Eviction]]:
        """Return a pod's Evictions, the relevant one first."""
        return self.evictions.find("target", (namespace, uid))

    def relevant_eviction(self, namespace: str, uid: str) -> Eviction | None:
        found = self.evictions.find("target", (namespace, uid), 1)
        return found[0].value if found else None

    def open_requests(self, namespace: str, uid: str) -> Iterator[EvictionRequest]:
        """Yield a pod's queued requests, and then the active ones that have not ended."""
        return (entry.value for entry in self.requests.find("open", (namespace, uid)))

    def gate_request(self, namespace: str, uid: str) -> EvictionRequest | None:
        """Return the gate's request for a pod, in any state."""
        entry = self.requests.get(Key(namespace, gate_request_name(uid)))
        return entry.value if entry and is_gate_request(entry.value) else None

    def requests_of(
        self, namespace: str, uid: str, most: int | None = None
    ) -> Sequence[Entry[EvictionRequest]]:
        """Return up to ``most`` requests for a pod: active ones first, then by deadline and age."""
        return self.requests.find("target", (namespace, uid), most)

    def snapshot(
        self, namespace: str, about: Eviction | EvictionRequest, terminal_times: dict[str, datetime]
    ) -> Snapshot:
        """Collect the cached objects needed to reconcile the Eviction or request ``about``.

        It includes the pod's first requests and Evictions, and always ``about`` itself.
        """
        pod = about.spec.target.pod
        if pod is None:
            if isinstance(about, Eviction):
                return Snapshot(evictions=(about,))
            return Snapshot(eviction_requests=(about,))
        requests = {e.key: e.value for e in self.requests_of(namespace, pod.uid, MAX_REQUESTS)}
        evictions = {entry.key: entry.value for entry in self._related_evictions(namespace, pod)}
        if isinstance(about, EvictionRequest):
            requests[Key(namespace, about.metadata.name)] = about
        else:
            evictions[Key(namespace, about.metadata.name)] = about
        named = self.pods.get(Key(namespace, pod.name))
        pods = {entry.key: entry for entry in self.pods.find("uid", (namespace, pod.uid))}
        pods |= {named.key: named} if named else {}
        return Snapshot(
            pods=tuple(map(unpack_pod, pods.values())),
            evictions=tuple(evictions.values()),
            eviction_requests=tuple(requests.values()),
            terminal_times={
                eviction.metadata.uid: terminal_times[eviction.metadata.uid]
                for eviction in evictions.values()
                if eviction.metadata.uid in terminal_times
            },
        )

    def _related_evictions(self, namespace: str, pod: PodReference) -> Iterator[Entry[Eviction]]:
        """Yield the pod's most relevant Evictions, and those whose names a new one must avoid."""
        yield from self.evictions.find("target", (namespace, pod.uid), _MAX_EVICTIONS)
        # Pods with longer names can share a stem, and their counters say nothing about each other.
        most = _MAX_EVICTIONS if len(pod.name) < _STEM_LENGTH else None
        yield from self.evictions.find("stem", (namespace, pod.name[:_STEM_LENGTH]), most)


def _target_pod_key(entry: Entry[Eviction] | Entry[EvictionRequest]) -> tuple[str, str] | None:
    pod = entry.value.spec.target.pod
    # An Eviction and its requests share one string.
    return (entry.key.namespace, sys.intern(pod.uid)) if pod else None


def _request_sort_key(entry: Entry[EvictionRequest]) -> tuple[int, timedelta, datetime, Key]:
    """Order requests: active, then finished, then withdrawn."""
    kept = entry.kept
    if isinstance(kept, CompressedObject):
        return 1 if kept.summary.wants else 2, timedelta.min, ZERO, entry.key
    created = kept.metadata.creation_timestamp or ZERO
    return 0 if wants_eviction(kept) else 2, latest_deadline_first(kept), created, entry.key


def _target_if_open(entry: Entry[EvictionRequest]) -> tuple[str, str] | None:
    kept = entry.kept
    is_pending = isinstance(kept, EvictionRequest) and is_open(kept) and not is_done(kept)
    return _target_pod_key(entry) if is_pending else None


def _queued_first(entry: Entry[EvictionRequest]) -> tuple[bool, datetime, Key]:
    request = entry.value
    return wants_eviction(request), request.metadata.creation_timestamp or ZERO, entry.key


def _eviction_sort_key(entry: Entry[Eviction]) -> tuple[object, Key]:
    return relevance_rank(entry.value), entry.key


def _highest_counter_first(entry: Entry[Eviction]) -> tuple[int, Key]:
    match = _match_eviction_name(entry.key.name)
    return -int(match[1]) if match else 0, entry.key


def _namespace_if_evictor_active(entry: Entry[Eviction]) -> str | None:
    is_evicting = isinstance(entry.kept, Eviction) and active_evictor_status(entry.kept) is not None
    return entry.key.namespace if is_evicting else None


def _pod_name_prefix(entry: Entry[Eviction]) -> tuple[str, str] | None:
    match = _match_eviction_name(entry.key.name)
    return (entry.key.namespace, match[2][:_STEM_LENGTH]) if match else None


class _MetaWithManagedFields(ObjectMeta):
    managed_fields: tuple[ManagedFields, ...] = ()


class _WatchedEviction(Eviction):
    metadata: _MetaWithManagedFields = _MetaWithManagedFields()


def read_eviction(document: Encoded) -> Eviction:
    """Decode an Eviction, keeping only the metadata that Usher reads. Raises DecodeError."""
    watched = decode(_WatchedEviction, document)
    metadata, status = watched.metadata, watched.status
    labels = drop_unowned_requester_labels(metadata.labels, metadata.managed_fields)
    roles = {name: _deduplicate(value) for name, value in labels.items() if value in _ROLES}
    return Eviction(
        api_version=_deduplicate(watched.api_version),
        kind=_deduplicate(watched.kind),
        metadata=_slim_metadata(
            metadata,
            annotations=denied_report_annotations(metadata),
            labels=roles,
            owner_references=short_owners(metadata.owner_references),
        ),
        spec=watched.spec,
        status=replace(
            status,
            conditions=_deduplicate(status.conditions),
            requesters=_deduplicate(status.requesters),
            target_responders=_deduplicate(status.target_responders),
            responders=tuple(map(_deduplicate, status.responders)),
        ),
    )


def read_request(document: Encoded) -> EvictionRequest:
    """Decode a request, keeping only the metadata that Usher reads. Raises DecodeError."""
    request = decode(EvictionRequest, document)
    annotations, labels = request.metadata.annotations, request.metadata.labels
    relevant = {
        name: short_text(annotations[name]) for name in CACHED_ANNOTATIONS if name in annotations
    }
    if has_old_hold(request):  # its callers move to the pod's record
        relevant = annotations
    held = {HELD_LABEL: labels[HELD_LABEL]} if HELD_LABEL in labels else {}
    return EvictionRequest(
        api_version=_deduplicate(request.api_version),
        kind=_deduplicate(request.kind),
        metadata=_slim_metadata(request.metadata, annotations=relevant, labels=held),
        spec=request.spec,
        status=_deduplicate(request.status),
    )


@lru_cache(maxsize=256)
def _deduplicate(value: Hashable) -> Any:
    """Deduplicate equal values to save memory: one drain's objects share most of their status."""
    return value


def eviction_cache_entry(document: Encoded) -> Eviction | CompressedObject[Eviction]:
    return pack_eviction(read_eviction(document))


def request_cache_entry(document: Encoded) -> EvictionRequest | CompressedObject[EvictionRequest]:
    return pack_request(read_request(document))


def _slim_metadata(metadata: ObjectMeta, **changes: Any) -> ObjectMeta:
    """Copy metadata with ``changes``. The fields that can be large are dropped unless given."""
    kept = {name: getattr(metadata, name) for name in ObjectMeta.__struct_fields__}
    large: dict[str, Any] = {
        "annotations": {},
        "labels": {},
        "finalizers": (),
        "owner_references": (),
    }
    return ObjectMeta(**kept | large | changes)


def decode_pdb(document: Encoded) -> Pdb:
    """Decode a PodDisruptionBudget for the cache. Raises DecodeError."""
    pdb = decode(Pdb, document)
    controller = controller_of(pdb.metadata.owner_references)
    controllers = short_owners([controller] if controller else [])
    return replace(pdb, metadata=replace(pdb.metadata, owner_references=controllers))


class _WatchedPodMeta(BasePodMeta):
    labels: dict[str, str] = {}
    owner_references: tuple[OwnerReference, ...] = ()


class _WatchedPodSpec(TargetPodSpec):
    node_name: str = ""
    restart_policy: str = ""


class _WatchedPodStatus(TargetPodStatus):
    conditions: tuple[UntimedCondition, ...] = ()


class _WatchedPod(TargetPod):
    """A narrow model, because the controller decodes every change of every pod."""

    metadata: _WatchedPodMeta = _WatchedPodMeta()
    spec: _WatchedPodSpec = _WatchedPodSpec()
    status: _WatchedPodStatus = _WatchedPodStatus()


def read_pod(
    document: Encoded,
    mode: ApiMode = ApiMode.AUTO,
    selected_keys: Callable[[str], frozenset[str]] | None = None,
) -> PodCacheEntry:
    """Reduce a pod to its cache entry. Raises DecodeError.

    ``selected_keys`` returns the label keys that selectors name in a namespace. With it, the entry
    of a pod with very many labels has only some of them.
    """
    pod = decode(_WatchedPod, document)
    metadata = pod.metadata
    workload = workload_of(metadata.owner_references, metadata.labels, metadata.annotations)
    health = PodHealth(
        sys.intern(pod.spec.node_name),
        sys.intern(short_text(workload)),
        sys.intern(pod.status.phase),
        is_ready(pod.status.conditions),
        metadata.deletion_timestamp is not None,
        is_service(workload, pod.spec.restart_policy),
    )
    health = _shared_health(health)
    labels: tuple[tuple[str, str], ...]
    if selected_keys is not None and len(metadata.labels) > MAX_LABELS:
        labels = reduce_labels(metadata.labels, selected_keys(metadata.namespace))
    else:
        labels = _intern_labels(tuple(sorted(metadata.labels.items())))
    return PodCacheEntry(pack_pod(pod, mode), labels=labels, health=health)


@lru_cache(maxsize=4096)
def _intern_labels(labels: tuple[tuple[str, str], ...]) -> tuple[tuple[str, str], ...]:
    """Share one tuple between pods with the same labels, and each label between workloads."""
    return tuple(map(_intern_label, labels))


@lru_cache(maxsize=1024)
def _intern_label(label: tuple[str, str]) -> tuple[str, str]:
    key, value = label
    return sys.intern(key), value


def pack_pod(pod: TargetPod, mode: ApiMode) -> bytes:
    """Encode the fields that planners read. Most pods are never decoded again.

    The JSON lacks the pod's namespace, name and UID, so that most pods share it. Changes to unread
    fields give the same bytes. Responders are dropped where ``mode`` ignores them.
    """
    metadata, spec, status = pod.metadata, pod.spec, pod.status
    annotations = {} if mode is ApiMode.NATIVE else metadata.annotations
    text = annotations.get(RESPONDERS_ANNOTATION)
    kept = TargetPod(
        metadata=BasePodMeta(
            deletion_timestamp=metadata.deletion_timestamp,
            annotations={} if text is None else {RESPONDERS_ANNOTATION: short_responders(text)},
        ),
        spec=TargetPodSpec(
            eviction_responders=() if mode is ApiMode.CRD else spec.eviction_responders,
            scheduling_group=spec.scheduling_group,
            init_containers=tuple(each for each in spec.init_containers if each.is_restartable),
        ),
        # Container statuses matter only for a terminal pod.
        status=TargetPodStatus(
            status.phase, status.container_statuses, status.init_container_statuses
        )
        if status.phase in TERMINAL_PHASES
        else TargetPodStatus(),
    )
    # msgspec may overallocate; the copy has the exact size.
    return _shared_bytes(bytes(memoryview(msgspec.json.encode(kept))))


@lru_cache(maxsize=256)
def _shared_bytes(kept: bytes) -> bytes:
    return kept


def unpack_pod(entry: Entry[PodCacheEntry]) -> TargetPod:
    """Decode a cached pod. Raises DecodeError."""
    pod, (namespace, name) = read(TargetPod, entry.value.kept), entry.key
    metadata = replace(pod.metadata, namespace=namespace, name=name, uid=entry.uid)
    return replace(pod, metadata=metadata)


def responder_names(entry: PodCacheEntry) -> frozenset[str] | None:
    """Return the names of a pod's responders, or None if it has finished or is terminating."""
    if entry.health.is_deleted or entry.health.phase in TERMINAL_PHASES:
        return None
    return _declared_responders(entry.kept)


@lru_cache(maxsize=256)
def _declared_responders(kept: bytes) -> frozenset[str]:
    pod = read(TargetPod, kept)
    declaration = Pod(
        metadata=ObjectMeta(annotations=pod.metadata.annotations),
        spec=PodSpec(eviction_responders=pod.spec.eviction_responders),
    )
    return frozenset(responder.name for responder in responders_of(declaration))
