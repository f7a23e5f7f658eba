"""Read JSON lines: recorded admission reviews, snapshots and exports."""

import errno
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from io import BytesIO
from typing import IO, Any, Final

from cli.manifests.sources import Source
from cli.terminal.log_lines import echo_inert
from cluster.files.content import (
    MAX_DUMP_BYTES,
    as_utf8,
    describe_compression,
    is_utf8,
    read_stream,
)
from cluster.files.documents import CUT_OFF
from cluster.files.yaml_values import DEPTH_LIMIT
from rules.model.decode import DecodeError, load

MAX_LINE: Final = 8 * 2**20
"""The longest line that is read, in bytes. API servers send up to about 7 MiB: two objects at
etcd's limit with their managedFields."""
_MAX_GAP_BYTES: Final = 8 * MAX_LINE
_MAX_GAP_LINES: Final = 1_000_000
_MAX_STRAY_VALUES: Final = 1000
"""These three end the search for the next object, because the input may be endless."""
_OPENING_BRACKETS: Final = (b"{", b"[")
"""The first line of an indented value."""
_CONTINUATION_STARTS: Final = (b" ", b"\t", b"}", b"]")
"""The first character of its other lines. A bracket ends the value."""


@dataclass(frozen=True, slots=True)
class JsonLine:
    """One JSON value in a file, with its line number. A pretty-printed value spans many lines."""

    file: str
    number: int
    """The first line number, counted from 1."""
    data: bytes
    """The content, truncated just above :data:`MAX_LINE`."""

    def load(self) -> Any:
        """Parse the line as JSON, dropping nulls. Raises DecodeError."""
        if len(self.data) > MAX_LINE:
            raise DecodeError(f"may not be longer than {MAX_LINE >> 20} MiB; remove it")
        try:
            return load(self.data)
        except DecodeError as error:
            if "recursion limit" in error.detail:
                raise DecodeError(DEPTH_LIMIT) from None
            if "EOF while parsing" in error.detail:
                raise DecodeError(f"{error.detail}; {CUT_OFF}") from None
            raise

    def __str__(self) -> str:
        return f"{self.file}:{self.number}"


def warn_empty_file(source: Source) -> None:
    echo_inert(f"Warning: {source.name} is empty; did the command that wrote it fail?", err=True)


def read_lines(name: str, file: IO[bytes]) -> Iterator[JsonLine]:
    """Yield the JSON values in ``file``. Raises OSError for input that is no such file at all."""
    lines, stray = _Lines(file), 0
    for value in _values(name, lines):
        yield value
        if value.data.lstrip().startswith(b"{") and len(value.data) <= MAX_LINE:
            lines.restart_limits()
            stray = 0
        elif (stray := stray + 1) == _MAX_STRAY_VALUES:
            raise _give_up(f"{_MAX_STRAY_VALUES} invalid values in a row")


class _Lines:
    """The non-blank lines of a file as UTF-8, with their numbers. Overlong ones are truncated."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self.restart_limits()

    def restart_limits(self) -> None:
        self._bytes = self._lines = 0

    def __iter__(self) -> Iterator[tuple[int, bytes]]:
        data, number = self._read_first(), 1
        while data:
            content = as_utf8(data) if len(data) <= MAX_LINE else data
            if content.strip():
                yield number, content
            while len(data) > MAX_LINE and not data.endswith(b"\n"):
                data = self._read()
            data, number = self._read(), number + 1

    def _read_first(self) -> bytes:
        data = self._read()
        if compression := describe_compression(data):
            raise OSError(errno.EINVAL, compression)
        if is_utf8(data):
            return data
        # Windows PowerShell redirects output as UTF-16.
        self._file = BytesIO(as_utf8(data + read_stream(self._file, MAX_DUMP_BYTES)))
        return self._read()

    def _read(self) -> bytes:
        data = self._file.readline(MAX_LINE + 1)
        self._bytes += len(data)
        self._lines += 1
        if self._bytes > _MAX_GAP_BYTES:
            raise _give_up(f"{_MAX_GAP_BYTES >> 20} MiB without a JSON object")
        if self._lines > _MAX_GAP_LINES:
            raise _give_up(f"{_MAX_GAP_LINES} lines without a JSON object")
        return data


def _give_up(after: str) -> OSError:
    return OSError(errno.EINVAL, f"gave up after {after}; write one object on each line")


def _values(name: str, lines: Iterable[tuple[int, bytes]]) -> Iterator[JsonLine]:
    """Yield one value per line, or indented as ``jq`` prints it. An overlong one comes at once."""
    block, first_line = bytearray(), 0
    is_skipping = False
    for number, data in lines:
        is_continuation = (bool(block) or is_skipping) and data[:1] in _CONTINUATION_STARTS
        is_open = is_continuation and data[:1].isspace()
        if is_continuation and not is_skipping:
            block += data
        if block and (len(block) > MAX_LINE or not is_open):
            yield JsonLine(name, first_line, bytes(block))
            block.clear()
        is_skipping = is_open and not block
        if is_continuation:
            continue
        if data.rstrip() in _OPENING_BRACKETS:
            block, first_line = bytearray(data), number
        else:
            yield JsonLine(name, number, data)
    if block:
        yield JsonLine(name, first_line, bytes(block))
