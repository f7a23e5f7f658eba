"""Read saved cluster state, and print the controller's planned writes as JSON lines."""

from collections.abc import Iterator
from datetime import datetime
from io import BufferedReader, RawIOBase
from typing import Any, Final, cast

import click
import msgspec

from cli.manifests.dumps import is_dump
from cli.manifests.json_lines import JsonLine, read_lines, warn_empty_file
from cli.manifests.snapshots import COMMAND, DumpedSnapshot, read_snapshot
from cli.manifests.sources import Source
from cli.plan.as_json import PlanInput, plan_as_json
from cli.plan.blockers import Blockers, PodsAndPdbs
from cli.plan.index import DumpIndex
from cli.terminal.exits import BAD_INPUT, CLEAN, InputError
from cli.terminal.log_lines import echo_inert
from cli.terminal.progress import progress_bar_if_piped
from cli.terminal.suggestions import did_you_mean
from cluster.files.content import MAX_DUMP_BYTES
from controller.eviction.plan import EVICTOR, ReconcileKind
from controller.eviction.planning.snapshot import Snapshot
from drain.objects.key import Key
from rules.field import Path
from rules.model.api import Time
from rules.model.decode import DecodeError, decode_model
from rules.text.texts import pluralize, printable


class _SnapshotLine(Snapshot):
    now: Time | None = None
    sync: str = ""
    key: str = ""
    refusal: str = ""


_BUDGETS: Final = "podDisruptionBudgets"
_KEYS: Final = {_BUDGETS, *(field.encode_name for field in msgspec.structs.fields(_SnapshotLine))}


def print_plans(source: Source, now: datetime) -> int:
    """Run ``usher plan`` and return its exit code. A kubectl dump is evaluated at time ``now``."""
    planned = bad = 0
    for content in progress_bar_if_piped(_plans_from_file(source, now), "Planning"):
        if "error" in content:
            bad += 1
            echo_inert(printable("{file}:{line}: {error}".format_map(content)), err=True)
        else:
            planned += 1
        echo_inert(msgspec.json.encode(content).decode())
    if not planned and not bad:
        warn_empty_file(source)
    unread = f"; {pluralize(bad, 'line')} could not be read" if bad else ""
    click.echo(f"{planned} planned{unread}", err=True)
    return BAD_INPUT if bad else CLEAN


def _plans_from_file(source: Source, now: datetime) -> Iterator[dict[str, Any]]:
    with source.raise_as_input_error(), source.open() as file:
        reader = BufferedReader(cast("RawIOBase", file))  # for peek()
        try:
            if is_dump(reader.peek(1)):
                dump = read_snapshot(source.name, source.read_opened(reader, MAX_DUMP_BYTES))
                yield from _plans_from_dump(dump, now.replace(microsecond=0))
                return
            for line in read_lines(source.name, reader):
                try:
                    yield _plan_from_json_line(line)
                except DecodeError as error:
                    yield {"file": line.file, "line": line.number, "error": str(error)}
        finally:
            reader.detach()  # Otherwise it would close standard input.


def _plans_from_dump(dump: DumpedSnapshot, now: datetime) -> Iterator[dict[str, Any]]:
    snapshot = dump.decode(Snapshot)
    if not dump.due:
        raise InputError(f"{dump.file}: holds no Eviction and no EvictionRequest; use {COMMAND}")
    index = DumpIndex(snapshot)
    blockers = Blockers(dump.decode(PodsAndPdbs), now) if _BUDGETS in dump.lists else None
    for number, (sync, key) in enumerate(dump.due, 1):
        try:
            plan_input = index.plan_input_for(sync, _parse_object_key(key))
            yield {"sync": sync, "key": key} | plan_as_json(plan_input, now, blockers)
        except DecodeError as error:
            yield {"file": dump.file, "line": number, "error": str(error)}


def _plan_from_json_line(line: JsonLine) -> dict[str, Any]:
    value = line.load()
    for name in value if isinstance(value, dict) else ():
        # Extra keys are allowed, but a misspelled one would silently change the plan.
        if name not in _KEYS and (hint := did_you_mean(name, _KEYS)):
            raise DecodeError(f"no such key{hint}", Path(name))
    snapshot = decode_model(_SnapshotLine, value)
    if snapshot.now is None:
        raise DecodeError("now: must be the timestamp to plan at")
    if snapshot.sync not in (*ReconcileKind, EVICTOR):
        raise DecodeError(f"sync: must be one of {', '.join((*ReconcileKind, EVICTOR))}")
    given = PlanInput(snapshot.sync, _parse_object_key(snapshot.key), snapshot, snapshot.refusal)
    if _BUDGETS not in value:
        return plan_as_json(given, snapshot.now, None)
    blockers = Blockers(decode_model(PodsAndPdbs, value), snapshot.now)
    return plan_as_json(given, snapshot.now, blockers)


def _parse_object_key(text: str) -> Key:
    try:
        return Key.parse(text)
    except ValueError as error:
        raise DecodeError(f"key: {error}") from None
