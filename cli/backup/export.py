"""Write a cluster's EvictionRequests and Evictions as JSON lines."""

import os
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any, Final

import click
import msgspec

from cli.connection.clients import ClusterOptions, connect, run
from cli.connection.namespaces import confirm_namespace
from cli.terminal.exits import InputError
from cli.terminal.progress import Count, progress_counter
from cluster.connection.kubeconfig import Kubeconfig
from cluster.installation.upstream import PROBE_REQUESTER
from cluster.resources import EVICTION_REQUESTS, EVICTIONS
from cluster.responses.listing import as_document
from rules.model.api import API_VERSION
from rules.text.texts import pluralize, printable

_KINDS: Final = {EVICTION_REQUESTS: "EvictionRequest", EVICTIONS: "Eviction"}
_SERVER_METADATA: Final = ("managedFields", "resourceVersion", "selfLink")
"""Metadata that is only meaningful to the original API server."""
ROLE_PAGE: Final = "docs/backup.md"
"""The page with the RBAC role for export and restore."""


def export(file: str, namespace: str | None, options: ClusterOptions) -> None:
    """Write the EvictionRequests and Evictions of one namespace, or of all, to a new file."""
    with _create_atomically(file) as output, progress_counter("Exporting") as count:
        kubeconfig = options.load_kubeconfig()
        counts = run(_export(kubeconfig, namespace or "", output, count), page=ROLE_PAGE)
    found = ", ".join(pluralize(number, kind) for kind, number in counts.items())
    where = f" from namespace {printable(namespace)}" if namespace else ""
    click.echo(f"{found} exported{where}", err=True)


async def _export(
    kubeconfig: Kubeconfig | None, namespace: str, output: IO[bytes], count: Count
) -> dict[str, int]:
    counts = dict.fromkeys(_KINDS.values(), 0)
    async with connect(kubeconfig, "usher-export") as cluster:
        for resource, kind in _KINDS.items():
            async for document in cluster.list(resource, as_document, namespace):
                if not _is_upstream_probe(document):
                    output.write(msgspec.json.encode(_prepare_for_export(kind, document)) + b"\n")
                    counts[kind] += 1
                count(advance=1)
        if not any(counts.values()):
            await confirm_namespace(cluster, namespace)
    return counts


def _is_upstream_probe(document: Mapping[str, Any]) -> bool:
    """The controller creates that request itself where it needs one."""
    return bool(document.get("spec", {}).get("requester") == PROBE_REQUESTER)


def _prepare_for_export(kind: str, document: Mapping[str, Any]) -> dict[str, Any]:
    metadata = {
        key: value for key, value in document["metadata"].items() if key not in _SERVER_METADATA
    }
    # API servers leave version and kind out of the items of a list.
    return {**document, "apiVersion": API_VERSION, "kind": kind, "metadata": metadata}


@contextmanager
def _create_atomically(name: str) -> Iterator[IO[bytes]]:
    """Open standard output, or a new file that is kept only if the ``with`` block succeeds."""
    if name == "-":
        yield sys.stdout.buffer
        sys.stdout.buffer.flush()
        return
    path = Path(name)
    try:
        if path.exists():
            # Repeating the command after a mode switch would overwrite the backup with nothing.
            raise InputError(f"{path}: exists already. Choose another name, or move the file.")
        with tempfile.NamedTemporaryFile(dir=path.parent, prefix=f".{path.name}-") as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
            os.link(file.name, path)  # Fails if the file has appeared since the check.
    except OSError as error:
        raise InputError(f"{path}: {error.strerror}. Choose another path.") from None
