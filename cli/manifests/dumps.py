"""Read the output of ``kubectl get``, for ``audit``, ``status -f``, ``plan`` and ``nodes``."""

import re
from collections.abc import Iterator
from typing import Final
from unicodedata import normalize

import click

from cli.manifests.objects import Manifest, nested_value, unpack_lists
from cli.terminal.exits import InputError
from cli.terminal.log_lines import echo_inert
from cluster.files.content import decode_text
from cluster.files.documents import Document, UnreadableDocument, read_documents
from cluster.files.lists import NeedsWholeText, read_item_by_item
from rules.text.texts import printable

_DUMP_KINDS: Final = ("Node", "Pod", "PodDisruptionBudget", "Eviction", "EvictionRequest")
_begins_an_object = re.compile(
    r'\s*(\{\s*"(apiVersion|kind|items|metadata|spec|status)"|[^{\[\s])'
).match


def is_dump(beginning: bytes) -> bool:
    """Whether a file's first bytes look like ``kubectl get`` output rather than JSON Lines."""
    return _begins_an_object(decode_text(beginning)) is not None


def read_dump(name: str, data: bytes) -> Iterator[Manifest | UnreadableDocument]:
    """Yield a dump's objects and parse errors in order."""
    last = (0, 0)
    try:
        for part in unpack_lists(read_item_by_item(data)):
            last = _place_in_file(part)
            yield part
    except NeedsWholeText:
        for part in unpack_lists(read_documents(name, data, is_dump=True)):
            if isinstance(part, UnreadableDocument) or part.problems or _place_in_file(part) > last:
                yield part


def _place_in_file(part: Manifest | UnreadableDocument) -> tuple[int, int]:
    return (
        (part.document.number, part.item or 0) if isinstance(part, Manifest) else (part.number, 0)
    )


def valid_manifests(name: str, data: bytes) -> Iterator[Manifest]:
    """Yield the objects in a dump. Raises InputError at its first error."""
    for part in read_dump(name, data):
        if isinstance(part, UnreadableDocument) or part.problems:
            error = part if isinstance(part, UnreadableDocument) else part.problems[0]
            raise InputError(printable(f"{name}:{error.line}: {error.message}"))
        if part.name.api_version and _is_mistyped_kind(part.name.kind):
            where = f"{name}:{part.field_position('kind').line}"
            echo_inert(f"Warning: {where}: ignoring the unknown kind {part.name.kind!a}", err=True)
        yield part


def _is_mistyped_kind(kind: str) -> bool:
    """Detect a missing or mistyped kind. A pod skipped for that would look deleted."""
    if kind in _DUMP_KINDS:
        return False
    return normalize("NFKC", kind).strip(" .").lower() in ("", *map(str.lower, _DUMP_KINDS))


def has_kubernetes_kind(name: str, data: bytes) -> bool:
    """Whether ``data`` is kubectl's output, which is an empty List if nothing was found."""
    documents = read_documents(name, data, is_dump=True)
    return any(
        isinstance(each, Document) and nested_value(each.value, "kind") for each in documents
    )


def warn_of_unseen_namespace(namespace: str) -> None:
    """A dump cannot tell a mistyped namespace from one without such objects."""
    click.echo(f"Warning: the dump has no object in the namespace '{namespace}'", err=True)
