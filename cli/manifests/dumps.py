"""Read the output of ``kubectl get``, for ``audit``, ``status -f``, ``plan`` and ``nodes``."""

import re
from collections.abc import Iterator
from typing import Final
from unicodedata import normalize

import click

from cli.manifests.objects import Manifest, nested_value, unpack_lists
from cli.terminal.exits import InputError
from cli.terminal.log_lines import echo_inert
from cluster.files.content import as_utf8, decode_text
from cluster.files.documents import CUT_OFF, Document, UnreadableDocument, read_documents
from cluster.files.lists import NeedsWholeText, read_item_by_item
from rules.text.texts import printable

_DUMP_KINDS: Final = ("Node", "Pod", "PodDisruptionBudget", "Eviction", "EvictionRequest")
_begins_an_object = re.compile(
    r'\s*(\{\s*"(apiVersion|kind|items|metadata|spec|status)"|[^{\[\s])'
).match
_MAX_REPARSED_BYTES: Final = 2**20
"""Parsing a whole text finds all of its errors, but takes up to 16 times its size in memory."""
_SERVER_ERROR: Final = b"Error from server"
_has_text_before_json = re.compile(rb'(?:[^\s{#%-][^\n]*+\n){1,1000}+\{\s*"').match


def is_dump(beginning: bytes) -> bool:
    """Whether a file's first bytes look like ``kubectl get`` output rather than JSON Lines."""
    return _begins_an_object(decode_text(beginning)) is not None


def read_dump(name: str, data: bytes) -> Iterator[Manifest | UnreadableDocument]:
    """Yield a dump's objects and parse errors in order."""
    if flaw := _flaw_of_capture(as_utf8(data)):
        yield flaw
        return
    has_error = False
    for part in _read_parts(name, data):
        has_error |= isinstance(part, UnreadableDocument)
        yield part
    # Most errors of kubectl, such as "error: You must be logged in", are valid YAML.
    if not has_error and b"kind" not in as_utf8(data):
        problem = "holds no Kubernetes object; did the command that wrote it fail?"
        yield UnreadableDocument(1, f"{problem} Otherwise, {CUT_OFF}")


def _read_parts(name: str, data: bytes) -> Iterator[Manifest | UnreadableDocument]:
    last = (0, 0)
    try:
        for part in unpack_lists(read_item_by_item(data)):
            last = _place_in_file(part)
            yield part
    except NeedsWholeText as error:
        if error.flaw and len(data) > _MAX_REPARSED_BYTES:
            yield error.flaw
            return
        for part in unpack_lists(read_documents(name, data, is_dump=True)):
            if isinstance(part, UnreadableDocument) or part.problems or _place_in_file(part) > last:
                yield part


def _flaw_of_capture(data: bytes) -> UnreadableDocument | None:
    """Find what a failed kubectl or ``2>&1`` leaves in a dump, although it may be valid YAML."""
    start = data.find(b"\n" + _SERVER_ERROR) + 1
    if data.startswith(_SERVER_ERROR, start):
        message = "has an error message of kubectl, so objects may be missing; create it again"
        return UnreadableDocument(1, message, data.count(b"\n", 0, start) + 1)
    if _has_text_before_json(data):
        message = "has text before its JSON, such as a warning of kubectl; create it without 2>&1"
        return UnreadableDocument(1, message)
    return None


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
