"""From a change in the cluster to the items that are to be looked at. Pure."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeVar

from cluster.key import Key
from cluster.store import Change, Entry
from controller.eviction.plan import EVICTOR, Sync
from controller.eviction.planning.progression import evictor_turn
from controller.eviction.planning.request import is_done
from controller.eviction.view import KnownPod, View
from rules.api import EVICTOR as EVICTOR_NAME
from rules.api import Eviction, EvictionRequest, OwnerReference
from rules.budgets import DisruptionBudget
from rules.relevance import has_ended
from rules.requests import deadline_of, wants_evictor
from rules.states import FINAL_CONDITIONS, condition_of

PLANNING: Final = "node-health"
"""The work of planning for failed nodes, for all of them at once."""
NODE_REQUEST: Final = "node-request"
"""The work on one EvictionRequest for a pod of a failed node."""
GATE_REQUEST: Final = "gate-request"
"""The work on one EvictionRequest of the gate."""
NODE_DEADLINE: Final = "node-deadline"
"""The work on one pod of a failed node that has not gone in time."""
SURGE: Final = "surge"
"""The work on one Deployment of which pods are replaced before they go."""
STATES_POOL: Final = "states"
"""Whose workers see to Evictions, their requests and nodes."""
EVICTIONS_POOL: Final = "evictions"
"""Whose workers call ``pods/eviction``, or delete pods."""
POOLS: Final = {STATES_POOL: 1, EVICTIONS_POOL: 2}
"""Pool → how many workers it has for each target that is worked on at once. One namespace may have
half of those who evict: they wait for API servers, which take some 0.1 s even if nobody objects."""
_PRIORITIES: Final = {
    PLANNING: -1,
    NODE_REQUEST: -1,
    NODE_DEADLINE: 0,
    SURGE: 0,
    Sync.EVICTION: 0,
    EVICTOR: 0,
    GATE_REQUEST: 0,
    Sync.METADATA: 1,
    Sync.REQUEST: 2,
}

ValueT = TypeVar("ValueT", Eviction, EvictionRequest)


class Item(NamedTuple):
    """What to do about one object."""

    work: str
    """A :class:`Sync`, :data:`EVICTOR`, :data:`GATE_REQUEST`, :data:`PLANNING`,
    :data:`NODE_REQUEST`, :data:`NODE_DEADLINE` or :data:`SURGE`."""
    key: Key
    target: str
    """UID of the target, "" for none; of a :data:`SURGE` that of the Deployment."""

    @property
    def flow(self) -> tuple[str, str]:
        """Everything about one target goes in single file, so that no work overtakes another."""
        return self.key.namespace, self.target or self.key.name

    @property
    def namespace(self) -> str:
        """Who takes turns with others."""
        return self.key.namespace

    @property
    def priority(self) -> int:
        """Evictions that have begun go first: under load each ends soon, rather than all late.

        Before these goes what takes a wish back: each moment may cost a pod.
        """
        return _PRIORITIES.get(self.work, 0)

    @property
    def pool(self) -> str:
        """An eviction may take as long as an admission webhook likes; nothing else waits for it."""
        return EVICTIONS_POOL if self.work in (EVICTOR, NODE_DEADLINE) else STATES_POOL


def target_uid(value: Eviction | EvictionRequest) -> str:
    """The UID of the target, "" for none."""
    return value.spec.target.pod.uid if value.spec.target.pod else ""


def _item(work: str, entry: Entry[ValueT]) -> Item:
    return Item(work, entry.key, target_uid(entry.value))


class Router:
    """Knows who cares for which change.

    Nobody is woken who would find nothing to do: most changes are the controller's own writes.
    """

    def __init__(self, view: View, *, removes_requests: bool = False) -> None:
        """``removes_requests``: whether there is still something to do for those that are done."""
        self._view = view
        self._removes_requests = removes_requests

    def everything(self) -> Iterator[Item]:
        """All that there is to look at, for whoever starts."""
        for entry in self._view.evictions:
            if not has_ended(entry.value):
                yield _item(Sync.EVICTION, entry)
                yield from self._evictor(entry)
            yield _item(Sync.METADATA, entry)
        for request in self._view.requests:
            yield from self._request(request)

    def pod(self, change: Change[KnownPod]) -> Iterator[Item]:
        """A pod has come, gone, or changed in what counts."""
        entry = change.new or change.old
        if entry is None:
            return
        is_under_way = False
        for eviction in self._view.evictions_of(entry.key.namespace, entry.uid):
            if not has_ended(eviction.value):
                is_under_way = True
                yield from self._evictor(eviction)
                yield _item(Sync.EVICTION, eviction)
        # A pod that ends after its eviction has failed makes its requests succeed after all.
        if change.old is None or not is_under_way:
            yield from self._requests(entry.key.namespace, entry.uid)

    def eviction(self, change: Change[Eviction]) -> Iterator[Item]:
        """An Eviction has come, gone or changed."""
        old, new = change
        if new is not None:
            if not has_ended(new.value):
                if self._view.settled.get(new.uid) != new.value.status:
                    yield _item(Sync.EVICTION, new)
                yield from self._evictor(new)
            if self._lacks_members(new) if old is None else _membership(old) != _membership(new):
                yield _item(Sync.METADATA, new)
        entry = new or old
        if entry is None:
            return
        if new is None or _outcome(old) != _outcome(new):
            yield from self._requests(entry.key.namespace, target_uid(entry.value))
            if new is not None and has_ended(new.value) and not new.value.metadata.owner_references:
                yield _item(Sync.METADATA, new)  # one that nobody owns may be removed some day
        if new is None:  # an Eviction that was a duplicate may now be the one that counts
            yield from self._evictions(entry, Sync.EVICTION)

    def request(self, change: Change[EvictionRequest]) -> Iterator[Item]:
        """An EvictionRequest has come, gone or changed."""
        old, new = change
        if new is not None:
            yield from self._request(new)
        entry = new or old
        if entry is None:
            return
        if old and new and _wish(old.value) == _wish(new.value):
            return
        yield from self._evictions(entry, Sync.EVICTION)
        yield from self._evictions(entry, Sync.METADATA)
        # The evictor asks nobody to go whom nobody wants gone, and waits for no time then.
        for eviction in self._view.evictions_of(entry.key.namespace, target_uid(entry.value)):
            yield from self._evictor(eviction)

    def budget(self, change: Change[DisruptionBudget]) -> Iterator[Item]:
        """Wake the evictor for the namespace of a changed PDB, which may now allow an eviction."""
        namespace = next(entry.key.namespace for entry in change if entry is not None)
        for entry in self._view.evictions.find("evicting", namespace):
            yield _item(EVICTOR, entry)

    def _evictor(self, entry: Entry[Eviction]) -> Iterator[Item]:
        if evictor_turn(entry.value) is not None:
            yield _item(EVICTOR, entry)

    def _evictions(self, entry: Entry[ValueT], work: Sync) -> Iterator[Item]:
        evictions: Iterable[Entry[Eviction]] = self._view.evictions_of(
            entry.key.namespace, target_uid(entry.value)
        )
        for eviction in evictions:
            yield _item(work, eviction)

    def _requests(self, namespace: str, uid: str) -> Iterator[Item]:
        for request in self._view.requests_of(namespace, uid):
            yield from self._request(request)

    def _request(self, entry: Entry[EvictionRequest]) -> Iterator[Item]:
        if self._removes_requests or not is_done(entry.value):
            yield _item(Sync.REQUEST, entry)

    def _lacks_members(self, entry: Entry[Eviction]) -> bool:
        """Whether a new Eviction may lack a label or an owner.

        Those that the controller makes have all, but for requests that have come meanwhile.
        """
        labels, owners = _membership(entry)
        owning = {owner.uid for owner in owners}
        return EVICTOR_NAME not in labels or any(
            request.uid not in owning or request.value.spec.requester not in labels
            for request in self._view.requests_of(entry.key.namespace, target_uid(entry.value))
        )


def _membership(entry: Entry[Eviction]) -> tuple[Mapping[str, str], Sequence[OwnerReference]]:
    return entry.value.metadata.labels, entry.value.metadata.owner_references


def _outcome(entry: Entry[Eviction] | None) -> object:
    """What requests are told; an Eviction without a status says as much as none."""
    conditions = entry.value.status.conditions if entry is not None else ()
    return [condition_of(conditions, type_) for type_ in FINAL_CONDITIONS]


def _wish(request: EvictionRequest) -> object:
    return (
        request.spec.intent,
        request.metadata.deletion_timestamp,
        deadline_of(request),
        wants_evictor(request),
    )
