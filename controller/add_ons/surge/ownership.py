"""Reads and edits the ``managedFields`` of the objects that a surge scales. Pure.

Changing a field makes Usher its only field manager, even after the old value is restored. The next
server-side apply that changes the field then conflicts, unless Usher removes its own entry.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

_MANAGER: Final = "usher-controller"
"""The API server names the manager of an update after the client's user agent."""


def replicas_field_manager(deployment: Mapping[str, Any]) -> str | None:
    """Return a field manager that sets ``spec.replicas`` with server-side apply, if any."""
    for entry in entries_owning(deployment["metadata"], "replicas"):
        if entry.get("operation") == "Apply":
            return str(entry["manager"])
    return None


def metadata_without_own_manager(document: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return a metadata patch that removes Usher from ``managedFields``, or None if not there."""
    metadata = document["metadata"]
    entries = metadata.get("managedFields", [])
    kept = [entry for entry in entries if entry.get("manager") != _MANAGER]
    if kept == entries:
        return None
    return {"resourceVersion": metadata["resourceVersion"], "managedFields": kept}


def entries_owning(metadata: Mapping[str, Any], name: str) -> Iterator[Mapping[str, Any]]:
    """Yield the entries of ``managedFields`` that own ``spec.NAME``."""
    for entry in metadata.get("managedFields", ()):
        if f"f:{name}" in entry.get("fieldsV1", {}).get("f:spec", {}):
            yield entry
