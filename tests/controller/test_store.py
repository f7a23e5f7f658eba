"""The store stays consistent for any order of lists, watch events and write responses."""

from typing import Any

import pytest

from cluster.caches.store import (
    Change,
    Entry,
    Index,
    Store,
    build_cache_entry,
    parse_resource_version,
)
from drain.objects.key import Key

KEY = Key("n", "a")


def entry(version: int, value: str = "", *, name: str = "a", uid: str = "1") -> Entry[str]:
    return Entry(Key("n", name), uid, version, value or str(version))


def store(*entries: Entry[str], version: int = 10) -> Store[str]:
    made: Store[str] = Store(value=Index(lambda entry: entry.value or None))
    made.replace(entries, version)
    return made


def test_relist_returns_the_changes() -> None:
    known = store(entry(1), entry(2, name="b"), entry(3, name="c"))
    listed = [entry(1), entry(12, name="b"), entry(11, name="d")]
    changes = known.replace(listed, 12)
    assert changes == [
        Change(entry(3, name="c"), None),
        Change(entry(2, name="b"), entry(12, name="b")),
        Change(None, entry(11, name="d")),
    ]
    assert len(known) == 3


def test_same_name_with_a_new_uid_is_a_deletion_and_an_addition() -> None:
    known = store(entry(1))
    other = entry(12, uid="2")
    assert known.replace([other], 12) == [Change(entry(1), None), Change(None, other)]
    assert known.delete(KEY, "1", 13) == []  # the old object's deletion arrives late
    assert known.get(KEY) == other


def test_own_write_is_cached_before_its_watch_event() -> None:
    known = store(entry(1))
    assert known.cache_response(entry(12)) == [Change(entry(1), entry(12))]
    assert known.put(entry(11)) == []  # somebody else's write before ours
    assert known.put(entry(12)) == []
    assert known.put(entry(13)) == [Change(entry(12), entry(13))]


def test_late_event_of_a_predecessor_does_not_replace_the_object_with_its_name() -> None:
    known = store(entry(1))
    successor = entry(14, uid="2")
    known.cache_response(successor)
    assert known.put(entry(11)) == []
    assert known.delete(KEY, "1", 12) == []
    assert known.get(KEY) == successor
    assert not known.was_deleted("2")


def test_stale_list_does_not_undo_an_own_write() -> None:
    known = store(entry(1), entry(2, name="b"))
    known.cache_response(entry(14))
    known.cache_response(entry(15, name="c"))
    assert known.replace([entry(1)], 13) == [Change(entry(2, name="b"), None)]
    assert known.get(KEY) == entry(14)
    known.advance_version(20)  # the watch has delivered both
    assert known.replace([], 21) == [Change(entry(14), None), Change(entry(15, name="c"), None)]


def test_stale_write_response_is_ignored() -> None:
    known = store()
    known.put(entry(11))
    known.delete(KEY, "1", 13)
    assert known.cache_response(entry(12)) == []
    known.advance_version(20)
    assert known.cache_response(entry(20, name="b")) == []
    assert list(known) == []


def test_non_numeric_resource_versions_are_not_compared() -> None:
    known = store(entry(1))
    assert parse_resource_version("v7") == -1
    assert known.cache_response(entry(-1, "x")) == []
    assert known.put(entry(-1, "y")) == [Change(entry(1), entry(-1, "y"))]


def test_indexes_follow_updates_and_deletions() -> None:
    known = store(entry(1, "x"), entry(2, "x", name="b"))
    assert known.find("value", "x") == (entry(1, "x"), entry(2, "x", name="b"))
    known.put(entry(11, "y"))
    known.delete(Key("n", "b"), "1", 12)
    assert known.find("value", "x") == ()
    assert known.find("value", "y") == (entry(11, "y"),)


def test_large_index_stays_sorted() -> None:
    known: Store[str] = Store(all=Index(lambda _: 1, lambda e: (e.value, e.key)))
    for number in range(3000):
        known.put(entry(number, str(number % 7), name=f"n{number:04}"))
    assert [e.value for e in known.find("all", 1, most=500)] == ["0"] * 429 + ["1"] * 71
    known.put(entry(4000, "7", name="n0000"))
    assert known.find("all", 1, most=1) == (entry(7, "0", name="n0007"),)
    for number in range(3000):
        known.delete(Key("n", f"n{number:04}"), "1", 5000 + number)
    assert known.find("all", 1) == ()


def test_recently_deleted_uids_are_remembered(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("cluster.caches.store.MAX_DELETED", 2)
    known = store(entry(1, uid="1"), entry(2, uid="2", name="b"), entry(3, uid="3", name="c"))
    assert not known.was_deleted("1")
    known.delete(Key("n", "a"), "1", 4)  # by an event
    known.delete(Key("n", "x"), "never-known", 5)
    assert known.was_deleted("1")
    assert known.was_deleted("never-known")
    known.put(entry(6, uid="22", name="b"))  # by a new object of that name
    assert known.was_deleted("2")
    assert not known.was_deleted("1")
    known.replace([entry(6, uid="22", name="b")], 7)  # by a list without it
    assert known.was_deleted("3")
    assert not known.was_deleted("22")


def test_list_with_lower_versions_after_an_etcd_restore_replaces_the_cache() -> None:
    known = store(entry(100, "new"), entry(101, "later", uid="2", name="b"))
    known.advance_version(120)
    known.cache_response(entry(130, "own", uid="3", name="c"))
    changes = known.replace([entry(50, "old")], 60)
    assert {e.new.value if e.new else None for e in changes} == {None, "old"}
    assert list(known) == [entry(50, "old")]
    assert known.synced_version == 60
    assert known.cache_response(entry(61, "own again")) != []


def test_cache_entry_is_built_from_object_metadata() -> None:
    document: Any = {
        "metadata": {"namespace": "n", "name": "a", "uid": "1", "resourceVersion": "5"}
    }
    assert build_cache_entry(document, "5") == entry(5)


@pytest.mark.parametrize("revision", [5, 1_000_000], ids=["lower revision", "raised revision"])
def test_object_that_a_restore_brings_back_no_longer_counts_as_deleted(revision):
    known = store(entry(1))
    known.delete(KEY, "1", 11)
    assert known.is_restored([entry(1)], revision)
    assert known.replace([entry(1)], revision) == [Change(None, entry(1))]
    assert not known.was_deleted("1")


def test_object_that_matches_a_selector_again_is_no_sign_of_a_restore():
    known = store(entry(1))
    known.delete(KEY, "1", 11)
    assert not known.is_restored([entry(12)], 12)
