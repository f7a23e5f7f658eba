"""Limit an Eviction's owner references to a bounded number of active requests.

Upstream makes every request an owner. At up to 500 bytes each, thousands exceed etcd's object size
limit, and the metadata can no longer be written.
"""

from dataclasses import replace
from typing import Any, Final

from controller.eviction.planning.metadata import labels_are_changed, stored_owners
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import EVICTIONS, Plan, Write
from drain.objects.key import Key
from rules.model.api import MAX_REQUESTERS, Eviction
from rules.model.lifecycle.request_metadata import wants_eviction

MAX_OWNERS: Final = MAX_REQUESTERS
"""The same as the limit on an Eviction's ``status.requesters`` (v1alpha1/types.go)."""


def cap_owner_references_in_plan(plan: Plan, key: Key, snapshot: Snapshot) -> Plan:
    """Cap the Eviction's owner references in each write, and drop writes that become no-ops."""
    eviction = snapshot.eviction(key)
    bounded = (cap_owner_references(write, snapshot) for write in plan.writes)
    return replace(plan, writes=tuple(w for w in bounded if not _is_no_op_write(w, eviction)))


def cap_owner_references(write: Write, snapshot: Snapshot) -> Write:
    """Cap an Eviction write at MAX_OWNERS owner references, preferring active requests."""
    if write.resource != EVICTIONS or write.subresource:
        return write
    metadata = write.apply["metadata"]
    owners: list[dict[str, Any]] = metadata.get("ownerReferences", [])
    active = {r.metadata.uid for r in snapshot.eviction_requests if wants_eviction(r)}
    eviction = snapshot.eviction(write.key)
    stored = {owner.uid for owner in eviction.metadata.owner_references} if eviction else set()
    kept = [owner for owner in owners if owner["uid"] in active]
    # To save writes, withdrawn requests stay owners while there is room.
    kept += [o for o in owners if o["uid"] not in active and o["uid"] in stored]
    listed = kept[:MAX_OWNERS]
    if len(listed) == len(owners):
        return write
    other_fields = {name: value for name, value in metadata.items() if name != "ownerReferences"}
    owner_field = {"ownerReferences": listed} if listed else {}
    return replace(write, apply={**write.apply, "metadata": {**other_fields, **owner_field}})


def _is_no_op_write(write: Write, eviction: Eviction | None) -> bool:
    if eviction is None:
        return False
    metadata = write.apply["metadata"]
    owners = {owner["uid"] for owner in metadata.get("ownerReferences", ())}
    stored = {owner["uid"] for owner in stored_owners(eviction)}
    labels = metadata.get("labels", {})
    return owners == stored and not labels_are_changed(labels, eviction.metadata.labels)
