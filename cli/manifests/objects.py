"""Extract Kubernetes objects from documents, unpacking Lists."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Final
from unicodedata import normalize

import click

from cli._terminal.exits import InputError
from cli.manifests._object_name import ObjectName
from cli.manifests.sources import STANDARD_INPUT, Source
from cluster.files.documents import Document, UnreadableDocument, read_documents
from cluster.files.positions import SourcePosition, locate_field_path
from cluster.files.yaml_values import DocumentError
from rules._text.texts import printable
from rules.decode import KIND_SCHEMAS, KindSchema

_DUMP_KINDS: Final = ("Node", "Pod", "PodDisruptionBudget", "Eviction", "EvictionRequest")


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
        prefix = "" if self.item is None else f"items[{self.item}]"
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
    try:
        data = source.read()
    except OSError as error:
        yield UnreadableDocument(1, f"could not be read: {error.strerror}")
        return
    if source.path == STANDARD_INPUT and not data.strip():
        yield UnreadableDocument(1, "is empty; did the command before the pipe fail?")
        return
    yield from read_manifests(source.name, data, nulls=nulls)


def read_manifests(
    name: str, data: bytes, *, nulls: bool = False
) -> Iterator[Manifest | UnreadableDocument]:
    """Parse YAML or JSON into manifests and parse errors, keeping null fields if ``nulls``."""
    for document in read_documents(name, data, nulls=nulls):
        if isinstance(document, UnreadableDocument):
            yield document
        else:
            yield from _unpack_list_items(document)


def valid_manifests(name: str, data: bytes) -> Iterator[Manifest]:
    """Yield the objects in a file. Raises InputError at its first error."""
    for part in read_manifests(name, data):
        if isinstance(part, UnreadableDocument) or part.problems:
            error = part if isinstance(part, UnreadableDocument) else part.problems[0]
            raise InputError(printable(f"{name}:{error.line}: {error.message}"))
        if part.name.api_version and _is_mistyped_kind(part.name.kind):
            where = f"{name}:{part.field_position('kind').line}"
            click.echo(f"Warning: {where}: ignoring the unknown kind {part.name.kind!a}", err=True)
        yield part


def _is_mistyped_kind(kind: str) -> bool:
    """Detect a missing or mistyped kind. A pod skipped for that would look deleted."""
    if kind in _DUMP_KINDS:
        return False
    return normalize("NFKC", kind).strip(" .").lower() in ("", *map(str.lower, _DUMP_KINDS))


def _unpack_list_items(document: Document) -> Iterator[Manifest]:
    list_kind = _string_field(document.value, "kind")
    items = document.value.get("items") if list_kind.endswith("List") else None
    if not isinstance(items, list):
        yield Manifest(document, document.value, document.problems)
        return
    problems = _errors_by_list_item(document.problems)
    api_version = _string_field(document.value, "apiVersion")
    kind = list_kind.removesuffix("List")
    for position, item in enumerate(items):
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
