"""An informer's indexed cache of one resource, without I/O.

It is filled from lists, watch events and the responses to our own writes, which usually arrive
before their watch events.
"""

import sys
from bisect import bisect_left, insort
from collections import OrderedDict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any, Final, NamedTuple

from cluster.process.containment import FailureLog
from drain.objects.key import Key
from rules.model.api import ApiType
from rules.model.decode import Encoded, decode

MAX_DELETED: Final = 16_384
"""Maximum number of deleted UIDs to keep (3 MB), enough for several minutes of deletions. Callers
check older UIDs with the API server.
"""


class CompactCachedObject[ValueT]:
    """The compact form of a cached value that is rarely read."""

    __slots__ = ()

    def unpack(self) -> ValueT:
        raise NotImplementedError


class Entry[ValueT](NamedTuple):
    key: Key
    uid: str
    version: int
    """The resource version, or -1 if it is not numeric."""
    kept: Any
    """The cached value or its :class:`CompactCachedObject` form."""

    @property
    def value(self) -> ValueT:
        """The cached object, decoded first if it is stored in compact form (about 15 µs)."""
        kept = self.kept
        value: ValueT = kept.unpack() if isinstance(kept, CompactCachedObject) else kept
        return value


class Change[ValueT](NamedTuple):
    """An object was added (no ``old``), changed, or removed (no ``new``)."""

    old: Entry[ValueT] | None
    new: Entry[ValueT] | None


class Metadata(ApiType):
    name: str = ""
    namespace: str = ""
    uid: str = ""
    resource_version: str = ""

    @property
    def identity(self) -> tuple[Key, str, int]:
        key = Key(sys.intern(self.namespace), self.name)
        return key, self.uid, parse_resource_version(self.resource_version)


class _MetadataOnly(ApiType):
    metadata: Metadata = Metadata()


def decode_metadata(document: Encoded) -> Metadata:
    """Decode only an object's identifying metadata. Raises DecodeError."""
    return decode(_MetadataOnly, document).metadata


def build_cache_entry[ValueT](
    document: Encoded, kept: ValueT | CompactCachedObject[Any]
) -> Entry[ValueT]:
    """Build a cache entry from an object's metadata and the value ``kept``. Raises DecodeError."""
    return Entry(*decode_metadata(document).identity, kept)


def parse_resource_version(text: str) -> int:
    """Parse a resource version as an integer, or return -1.

    Kubernetes guarantees their order since 1.35. Earlier releases behave the same in practice.
    """
    return int(text) if text.isdecimal() and text.isascii() else -1


class Index[ValueT]:
    """An ordered secondary index of cache entries.

    Most index values have one entry, which is stored without a list to save memory. Several entries
    are kept in a sorted list.
    """

    def __init__(
        self,
        value_of: Callable[[Entry[ValueT]], Hashable | None],
        rank_of: Callable[[Entry[ValueT]], Any] = lambda entry: entry.key,
    ) -> None:
        """Index entries by ``value_of``, skipping those for which it returns None.

        ``rank_of`` orders the entries of one value and must be unique among them.
        """
        self._value_of = value_of
        self._rank_of = rank_of
        self._by_value: dict[Hashable, Entry[ValueT] | list[Entry[ValueT]]] = {}
        self._failures = FailureLog()

    def find(self, value: Hashable) -> Sequence[Entry[ValueT]]:
        """Return the sorted entries indexed under ``value``, valid until the index changes."""
        found = self._by_value.get(value, ())
        return (found,) if isinstance(found, Entry) else found

    def add(self, entry: Entry[ValueT]) -> None:
        value = self._indexed_value(entry)
        if value is None:
            return
        found = self._by_value.get(value)
        if found is None:
            self._by_value[value] = entry
        elif isinstance(found, Entry):
            self._by_value[value] = sorted((found, entry), key=self._rank_of)
        else:
            insort(found, entry, key=self._rank_of)

    def remove(self, entry: Entry[ValueT]) -> None:
        """Remove an entry, which must have been added before."""
        value = self._indexed_value(entry)
        if value is None:
            return
        found = self._by_value[value]
        if isinstance(found, list) and len(found) > 1:
            del found[bisect_left(found, self._rank_of(entry), key=self._rank_of)]
        else:
            del self._by_value[value]

    def _indexed_value(self, entry: Entry[ValueT]) -> Hashable | None:
        try:
            return self._value_of(entry)
        except Exception as error:  # noqa: BLE001 - the store must not be left half updated
            self._failures.report("index an object", error, entry.key)
            return None


class Store[ValueT]:
    """Caches the latest state of each object of one resource."""

    def __init__(self, **indexes: Index[ValueT]) -> None:
        """Create an empty cache with secondary indexes, each named after its keyword argument."""
        self._entries: dict[Key, Entry[ValueT]] = {}
        self._indexes = indexes
        self.synced_version = -1
        """The resource version up to which the cache is complete."""
        self._deleted: OrderedDict[str, None] = OrderedDict()
        """UIDs of deleted objects, oldest first."""

    def was_deleted(self, uid: str) -> bool:
        """Whether the deletion of this UID was observed recently.

        False does not prove that the object exists.
        """
        return uid in self._deleted

    def __len__(self) -> int:
        return len(self._entries)

    def __iter__(self) -> Iterator[Entry[ValueT]]:
        return iter(tuple(self._entries.values()))

    def get(self, key: Key) -> Entry[ValueT] | None:
        return self._entries.get(key)

    def find(self, index: str, value: Hashable, most: int | None = None) -> Sequence[Entry[ValueT]]:
        """Return up to ``most`` entries that the named index has under ``value``, in order."""
        return tuple(islice(self._indexes[index].find(value), most))

    def replace(self, entries: Iterable[Entry[ValueT]], version: int) -> list[Change[ValueT]]:
        """Replace the contents with a complete list at ``version`` and return the changes.

        Newer entries, from our own writes during the list, are kept. A list older than the cache
        means that the cluster was restored from a backup, and then it replaces everything.
        """
        listed = list(entries)
        return list(self._replace(listed, version, is_restored=self.is_restored(listed, version)))

    def is_restored(self, listed: Iterable[Entry[ValueT]], version: int) -> bool:
        """Whether a list at ``version`` undoes changes that the cache has seen.

        A restore can raise the list's version, but each object keeps the one from the backup.
        """
        return version < self.synced_version or any(map(self._is_rolled_back, listed))

    def _is_rolled_back(self, listed: Entry[ValueT]) -> bool:
        if cached := self._entries.get(listed.key):
            return listed.version < cached.version <= self.synced_version
        # With a newer version, the object merely matches a label selector again.
        return self.was_deleted(listed.uid) and -1 < listed.version < self.synced_version

    def _replace(
        self, listed: Sequence[Entry[ValueT]], version: int, *, is_restored: bool
    ) -> Iterator[Change[ValueT]]:
        """Like :meth:`replace`, but yield each change as it is made, which takes less memory."""
        self.synced_version = version

        def is_newer(cached: Entry[ValueT] | None) -> bool:
            return cached is not None and cached.version > version and not is_restored

        unlisted = self._entries.copy()
        for entry in listed:
            unlisted.pop(entry.key, None)
        for entry in unlisted.values():
            if not is_newer(entry):
                yield from self._remove(entry.key)
        for entry in listed:
            cached = self._entries.get(entry.key)
            if cached is not entry and not is_newer(cached):
                self._deleted.pop(entry.uid, None)
                yield from self._put(entry)

    def advance_version(self, version: int) -> None:
        """Record that the watch has reached ``version``."""
        self.synced_version = max(self.synced_version, version)

    def has_version(self, key: Key, uid: str, version: int) -> bool:
        """Whether the cache has the object at this resource version or a later one."""
        cached = self._entries.get(key)
        return cached is not None and cached.uid == uid and -1 < version <= cached.version

    def put(self, entry: Entry[ValueT]) -> list[Change[ValueT]]:
        """Apply an ADDED or MODIFIED watch event."""
        self.advance_version(entry.version)
        cached = self._entries.get(entry.key)
        if cached is not None and -1 < entry.version <= cached.version:
            return []  # a response has already delivered it, or a successor with the same name
        return self._put(entry)

    def delete(self, key: Key, uid: str, version: int) -> list[Change[ValueT]]:
        """Apply a DELETED watch event."""
        self.advance_version(version)
        self._record_deletion(uid)
        cached = self._entries.get(key)
        if cached is None or cached.uid != uid:
            return []
        return self._remove(key)

    def cache_response(self, entry: Entry[ValueT]) -> list[Change[ValueT]]:
        """Cache an object returned by our own write, unless the watch is past its version.

        Without that check, an object deleted in the meantime would stay in the cache forever.
        """
        if entry.version <= self.synced_version:
            return []
        cached = self._entries.get(entry.key)
        if cached is not None and entry.version <= cached.version:
            return []
        return self._put(entry)

    def reload(self, entry: Entry[ValueT]) -> list[Change[ValueT]]:
        """Like :meth:`cache_response`, but also replace the value of the version that is cached."""
        cached = self._entries.get(entry.key)
        if cached is not None and (cached.uid, cached.version) == (entry.uid, entry.version):
            return self._put(entry)
        return self.cache_response(entry)

    def _put(self, entry: Entry[ValueT]) -> list[Change[ValueT]]:
        cached = self._entries.get(entry.key)
        changes: list[Change[ValueT]] = []
        if cached is not None and cached.uid != entry.uid:
            changes += self._remove(entry.key)  # an older object with the same name
            cached = None
        if cached is not None:
            self._unindex(cached)
        self._entries[entry.key] = entry
        for index in self._indexes.values():
            index.add(entry)
        if cached is None or cached.kept != entry.kept:
            changes.append(Change(cached, entry))
        return changes

    def _remove(self, key: Key) -> list[Change[ValueT]]:
        entry = self._entries.pop(key)
        self._unindex(entry)
        self._record_deletion(entry.uid)
        return [Change(entry, None)]

    def _record_deletion(self, uid: str) -> None:
        self._deleted[uid] = None
        if len(self._deleted) > MAX_DELETED:
            self._deleted.popitem(last=False)

    def _unindex(self, entry: Entry[ValueT]) -> None:
        for index in self._indexes.values():
            index.remove(entry)
