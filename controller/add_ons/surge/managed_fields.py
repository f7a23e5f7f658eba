"""Finds the owners of a field in an object's ``managedFields``. Pure."""

from collections.abc import Iterator, Mapping
from typing import Any


def entries_owning(metadata: Mapping[str, Any], name: str) -> Iterator[Mapping[str, Any]]:
    """Yield the entries of ``managedFields`` that own ``spec.NAME``."""
    for entry in metadata.get("managedFields", ()):
        if f"f:{name}" in entry.get("fieldsV1", {}).get("f:spec", {}):
            yield entry
