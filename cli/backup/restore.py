"""Recreate the unfinished EvictionRequests of an export."""

import json
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from enum import StrEnum
from io import BytesIO
from typing import Any, Final, NamedTuple

import click

from cli.backup.export import ROLE_PAGE
from cli.connection.clients import ClusterOptions, connect, explain_failure, run
from cli.manifests.json_lines import read_lines, warn_empty_file
from cli.manifests.sources import Source
from cli.terminal.exits import CLEAN, VIOLATIONS, ClusterError, InputError
from cli.terminal.log_lines import echo_inert
from cli.terminal.progress import progress_bar_if_piped
from cluster.client import Cluster
from cluster.connection.kubeconfig import Kubeconfig
from cluster.failures import ClusterFailure, Conflict, Forbidden, NotFound, Rejected
from cluster.files.content import MAX_DUMP_BYTES
from cluster.files.documents import MAX_UNREADABLE
from cluster.resources import EVICTION_REQUESTS
from cluster.responses.listing import as_json
from controller.eviction.planning.restoration import (
    RestoreDecision,
    decode_backup_object,
    plan_restoration,
)
from drain.objects.key import Key
from rules.model.decode import DecodeError
from rules.text.texts import printable


class RestoreOutcome(StrEnum):
    CREATED = "created"
    EXISTS = "exists"
    LEFT_OUT = "leftOut"
    DIFFERS = "differs"
    REFUSED = "refused"


_LABELS: Final = {each: each.name.lower().replace("_", " ") for each in RestoreOutcome}
_FAILURES: Final = {RestoreOutcome.DIFFERS, RestoreOutcome.REFUSED}


class _ExportedLine(NamedTuple):
    line: int
    restoration: RestoreDecision


type _Report = Callable[[_ExportedLine, RestoreOutcome, str], None]


def restore(file: str, output: str, options: ClusterOptions, *, dry_run: bool) -> int:
    """Run ``usher restore`` and return its exit code."""
    counts: Counter[RestoreOutcome] = Counter()
    show = _outcome_json if output == "json" else _outcome_text

    def print_outcome(item: _ExportedLine, outcome: RestoreOutcome, reason: str) -> None:
        counts[outcome] += 1
        echo_inert(show(item, outcome, printable(reason)))

    source = Source(file)
    with source.raise_as_input_error():
        items = _read_export(source)
    kubeconfig = options.load_kubeconfig()
    try:
        run(_restore(kubeconfig, items, print_outcome, dry_run=dry_run), page=ROLE_PAGE)
    finally:
        summary = ", ".join(f"{counts[outcome]} {label}" for outcome, label in _LABELS.items())
        click.echo(f"{summary}{' (dry run)' if dry_run else ''}", err=True)
    return VIOLATIONS if any(counts[outcome] for outcome in _FAILURES) else CLEAN


def _read_export(source: Source) -> list[_ExportedLine]:
    """Parse the whole export, so that a damaged file restores nothing. Raises InputError."""
    lines, documents, errors = [], [], []
    for line in read_lines(source.name, BytesIO(source.read(MAX_DUMP_BYTES))):
        try:
            document = line.load()
            decode_backup_object(document)
        except DecodeError as error:
            errors.append(printable(f"{line}: {error}"))
            if len(errors) == MAX_UNREADABLE:
                break
        else:
            lines.append(line.number)
            documents.append(document)
    if errors:
        raise InputError(
            "\n".join(["nothing was restored, because these lines are invalid:", *errors])
        )
    if not lines:
        warn_empty_file(source)
    return [_ExportedLine(*pair) for pair in zip(lines, plan_restoration(documents), strict=True)]


async def _restore(
    kubeconfig: Kubeconfig | None, items: Sequence[_ExportedLine], report: _Report, *, dry_run: bool
) -> None:
    async with connect(kubeconfig, "usher-restore") as cluster:
        # Fail once if the API is not served, instead of once per line.
        await cluster.list(EVICTION_REQUESTS, as_json).first_page()
        for item in progress_bar_if_piped(items, "Restoring"):
            kind, key, document, reason = item.restoration
            if document is None:
                report(item, RestoreOutcome.LEFT_OUT, reason)
                continue
            try:
                outcome, reason = await _create_request(cluster, key, document, dry_run=dry_run)
            except ClusterFailure as failure:
                location = printable(f"line {item.line}, {kind} {'/'.join(key)}")
                reason = explain_failure(failure, page=ROLE_PAGE)
                hint = "Restored objects are kept; it is safe to run the command again."
                raise ClusterError(f"{location}: {reason} {hint}") from None
            report(item, outcome, reason)


async def _create_request(
    cluster: Cluster, key: Key, document: Mapping[str, Any], *, dry_run: bool
) -> tuple[RestoreOutcome, str]:
    """Create one EvictionRequest. Raises ClusterFailure if a retry could succeed."""
    try:
        await cluster.create(EVICTION_REQUESTS, key.namespace, dict(document), dry_run=dry_run)
    except (Conflict, Rejected, NotFound, Forbidden) as failure:
        if isinstance(failure, Forbidden) and not failure.is_terminating:
            raise
        # Admission runs before the name check, and denies an existing request whose pod is gone.
        with suppress(NotFound):
            stored = await cluster.get(EVICTION_REQUESTS, key)
            return _compare_specs(stored["spec"], document["spec"])
        return RestoreOutcome.REFUSED, str(failure)
    return RestoreOutcome.CREATED, ""


def _compare_specs(
    stored: Mapping[str, Any], exported: Mapping[str, Any]
) -> tuple[RestoreOutcome, str]:
    """Return EXISTS if the stored and exported specs match apart from intent, else DIFFERS."""
    if stored == exported:
        return RestoreOutcome.EXISTS, ""
    if {**stored, "intent": exported.get("intent")} == exported:
        return RestoreOutcome.EXISTS, f"its intent is now '{stored.get('intent')}'"
    return RestoreOutcome.DIFFERS, f"the existing request has the spec {json.dumps(stored)}"


def _outcome_text(item: _ExportedLine, outcome: RestoreOutcome, reason: str) -> str:
    restoration = item.restoration
    name = "/".join(restoration.key)
    text = f"line {item.line}: {restoration.kind} {name}: {_LABELS[outcome]}"
    return printable(f"{text}: {reason}" if reason else text)


def _outcome_json(item: _ExportedLine, outcome: RestoreOutcome, reason: str) -> str:
    kind, key = item.restoration.kind, item.restoration.key
    identity = {"line": item.line, "kind": kind, "namespace": key.namespace, "name": key.name}
    return json.dumps(identity | {"outcome": outcome.value, "reason": reason})
