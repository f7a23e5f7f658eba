"""Returns a field of an object's spec to the field managers from which a surge took it. Pure.

Server-side apply removes an omitted field only if the applier owns it.
"""

from collections.abc import Iterable, Mapping
from copy import deepcopy
from typing import Any

from cluster.resources import Resource
from controller.add_ons.surge.ownership import entries_owning, metadata_without_own_manager
from rules.model.api import ApiType


class FieldOwner(ApiType):
    """Identifies an entry of ``managedFields``."""

    manager: str
    operation: str


def field_owners(document: Mapping[str, Any], name: str) -> tuple[FieldOwner, ...]:
    """Return the owners of ``spec.NAME``, apart from Usher."""
    metadata = metadata_without_own_manager(document) or document["metadata"]
    return tuple(_owner_of(entry) for entry in entries_owning(metadata, name))


def with_field_owners(
    metadata: dict[str, Any], name: str, owners: Iterable[FieldOwner], resource: Resource
) -> dict[str, Any]:
    """Return ``metadata`` with ``spec.NAME`` in the entry of each owner."""
    metadata = deepcopy(metadata)
    entries = metadata["managedFields"]
    api_version = f"{resource.group}/{resource.version}"
    for owner in owners:
        own = (each for each in entries if _owner_of(each) == owner and "subresource" not in each)
        entry = next(own, None)
        if entry is None:  # the API server drops an entry that has lost its last field
            entry = {"manager": owner.manager, "operation": owner.operation}
            entry |= {"apiVersion": api_version, "fieldsType": "FieldsV1"}
            entries.append(entry)
        entry.setdefault("fieldsV1", {}).setdefault("f:spec", {})[f"f:{name}"] = {}
    return metadata


def _owner_of(entry: Mapping[str, Any]) -> FieldOwner:
    return FieldOwner(entry.get("manager", ""), entry.get("operation", ""))
