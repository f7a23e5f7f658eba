"""Apply a patch manifest, and map the result's fields back to positions in the patch."""

from collections.abc import Sequence
from functools import cache
from typing import Any, Final

from cli.crd import definitions
from cli.crd.type_hints import Schema
from cli.manifests.objects import Manifest
from cli.manifests.stored import NoSingleMatch, StoredObjects
from cli.validation.objects.patching import PatchError, PatchType
from cli.validation.objects.patching.json_patch import apply_json_patch, merge
from cli.validation.objects.patching.server_side_apply import apply
from cluster.files.documents import Document
from cluster.files.positions import SourcePosition

_KEYS: Final = ("name", "type")
"""The fields that identify the items of Usher's lists."""


def apply_patch(
    manifest: Manifest,
    stored: StoredObjects,
    type_: PatchType,
    manager: str,
    subresource: str,
) -> Manifest:
    """Return the stored object with the patch applied. Raises PatchError or NoSingleMatch."""
    changed = stored.find_patch_target(manifest)
    if changed is None:
        raise NoSingleMatch(f"--old must contain the object to update: {manifest.name}")
    if not changed.sound:
        raise PatchError("cannot be applied, because the object in --old is invalid")
    old, patch = changed.manifest.value, manifest.value
    if type_ == PatchType.JSON:
        if not isinstance(patch, list):
            raise PatchError("must be a list of steps: [{op: replace, path: …, value: …}]")
        value = apply_json_patch(old, patch)
    elif not isinstance(patch, dict):
        raise PatchError("must be an object")
    elif type_ == PatchType.MERGE:
        value = merge(old, patch)
    else:
        value = apply(old, patch, schema_of(changed.manifest.name.kind), manager, subresource)
    document = manifest.document

    def map_to_patch() -> SourcePosition:
        return _field_positions_in_patch(manifest.field_position(""), value, patch)

    return Manifest(
        Document(document.number, value, map_to_patch, document.problems), value, manifest.problems
    )


@cache
def schema_of(kind: str) -> Schema:
    """Return the OpenAPI schema of one of Usher's CRDs, or an empty schema for other kinds."""
    for definition in definitions():
        if definition["spec"]["names"]["kind"] == kind:
            (version,) = definition["spec"]["versions"]
            schema: Schema = version["schema"]["openAPIV3Schema"]
            return schema
    return {}  # without a schema, lists are replaced instead of merged


def _field_positions_in_patch(place: SourcePosition, value: Any, patch: Any) -> SourcePosition:
    """Map each field of the patched object to the nearest line and column in the patch file."""
    found = SourcePosition(place.line, place.column, None, place.text, place.text_line)
    if isinstance(value, dict) and isinstance(patch, dict) and isinstance(place.members, dict):
        members = place.members
        found.members = {
            name: _field_positions_in_patch(members[name], item, patch[name])
            for name, item in value.items()
            if name in members and name in patch
        }
    elif isinstance(value, list) and isinstance(patch, list) and isinstance(place.members, list):
        found.members = [
            SourcePosition(place.line, place.column)
            if (index := _list_index_in_patch(item, position, patch)) is None
            else _field_positions_in_patch(place.members[index], item, patch[index])
            for position, item in enumerate(value)
        ]
    return found


def _list_index_in_patch(item: Any, position: int, patch: Sequence[Any]) -> int | None:
    """Return the index in the patch's list of the entry that produced the merged ``item``."""
    for key in _KEYS if isinstance(item, dict) else ():
        if key in item:
            for index, candidate in enumerate(patch):
                if isinstance(candidate, dict) and candidate.get(key) == item[key]:
                    return index
            return None
    return position if position < len(patch) else None
