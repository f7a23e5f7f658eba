"""Extract Kubernetes objects from documents, unpacking Lists."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from cli.manifests.object_name import ObjectName
from cli.manifests.sources import STANDARD_INPUT, Source
from cluster.files.content import MAX_BYTES
from cluster.files.documents import CUT_OFF, Document, UnreadableDocument, read_documents
from cluster.files.lists import is_cut_list
from cluster.files.positions import SourcePosition, locate_field_path
from cluster.files.yaml_values import DocumentError
from rules.model.decode import KIND_SCHEMAS, KindSchema


@dataclass(frozen=True)
class Manifest:
    document: Document
    value: Any
    """The object as a JSON value, without nulls."""
    problems: tuple[DocumentError, ...]
    """The object's YAML errors, with paths relative to the object."""
    item: int | None = None
    """The object's index in the ``items`` of a List, or None if it is not in a List."""

    def field_position(self, path: str) -> SourcePosition:
        """Return the line and column of the field ``path``, or of its nearest existing parent."""
        prefix = "" if self.item is None else f"items[{self.item - self.document.first_item}]"
        return locate_field_path(locate_field_path(self.document.position, prefix), path)

    @cached_property
    def name(self) -> ObjectName:
        metadata = nested_value(self.value, "metadata")
        return ObjectName(
            api_version=_string_field(self.value, "apiVersion"),
            kind=_string_field(self.value, "kind"),
            namespace=_string_field(metadata, "namespace"),
            name=_string_field(metadata, "name"),
        )

    @property
    def annotations(self) -> dict[str, Any]:
        found = nested_value(self.value, "metadata", "annotations")
        return found if isinstance(found, dict) else {}

    @property
    def group_version(self) -> tuple[str, str]:
        """The API group ("" for the core group) and version from ``apiVersion``."""
        group, _, version = self.name.api_version.rpartition("/")
        return group, version

    @cached_property
    def kind_schema(self) -> KindSchema | None:
        """How to decode this kind (its class and pod template path), or None if it has no rules."""
        return KIND_SCHEMAS.get((*self.group_version, self.name.kind))


def read_manifest_file(
    source: Source, *, nulls: bool = False
) -> Iterator[Manifest | UnreadableDocument]:
    """Yield a file's manifests and parse errors in order, keeping null fields if ``nulls``."""
    data = read_content(source)
    if isinstance(data, UnreadableDocument):
        yield data
    else:
        yield from read_manifests(source.name, data, nulls=nulls)


def read_content(source: Source, limit: int = MAX_BYTES) -> bytes | UnreadableDocument:
    try:
        data = source.read(limit)
    except OSError as error:
        return UnreadableDocument(1, f"could not be read: {error.strerror}")
    if source.path == STANDARD_INPUT and (not data or data.isspace()):
        return UnreadableDocument(1, "is empty; did the command before the pipe fail?")
    return data


def read_manifests(
    name: str, data: bytes, *, nulls: bool = False
) -> Iterator[Manifest | UnreadableDocument]:
    """Parse YAML or JSON into manifests and parse errors, keeping null fields if ``nulls``."""
    return unpack_lists(read_documents(name, data, nulls=nulls))


def unpack_lists(
    documents: Iterable[Document | UnreadableDocument],
) -> Iterator[Manifest | UnreadableDocument]:
    for document in documents:
        if isinstance(document, UnreadableDocument):
            yield document
        elif is_cut_list(document.value):
            message = f"must end with 'kind: List'; {CUT_OFF}"
            yield UnreadableDocument(document.number, message, document.position.line)
        else:
            yield from _unpack_list_items(document)


def list_items(value: Any) -> list[Any] | None:
    """Return the items of a List or a typed list, such as a PodList. None for any other value."""
    if not _string_field(value, "kind").endswith("List"):
        return None
    items = value.get("items")
    if items is None and value.keys() <= {"apiVersion", "kind", "metadata", "items"}:
        # Go writes an empty list as null. A named object only has a kind that ends like a list's.
        return None if nested_value(value, "metadata", "name") else []
    return items if isinstance(items, list) else None


def _unpack_list_items(document: Document) -> Iterator[Manifest]:
    items = list_items(document.value)
    if items is None:
        yield Manifest(document, document.value, document.problems)
        return
    problems = _errors_by_list_item(document.problems)
    api_version = _string_field(document.value, "apiVersion")
    kind = _string_field(document.value, "kind").removesuffix("List")
    for position, item in enumerate(items, document.first_item):
        value = item
        if kind and isinstance(item, dict):
            # API servers omit apiVersion and kind from the items of typed lists.
            value = {"apiVersion": api_version, "kind": kind, **item}
        yield Manifest(document, value, tuple(problems[position]), position)


def _errors_by_list_item(
    problems: Iterable[DocumentError],
) -> defaultdict[int, list[DocumentError]]:
    """Group a List's errors by item. Errors in the List itself go to the first item."""
    found: defaultdict[int, list[DocumentError]] = defaultdict(list)
    for problem in problems:
        match problem.steps:
            case ("items", int(position), *rest):
                found[position].append(replace(problem, steps=tuple(rest)))
            case _:
                found[0].append(problem)
    return found


def nested_value(value: Any, *keys: str) -> Any:
    """Follow ``keys`` through nested mappings. Return None if one is missing."""
    for name in keys:
        value = value.get(name) if isinstance(value, dict) else None
    return value


def _string_field(value: Any, key: str) -> str:
    """Return ``value[key]`` if it is a string, otherwise ""."""
    found = nested_value(value, key)
    return found if isinstance(found, str) else ""
