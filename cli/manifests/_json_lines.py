"""Read JSON lines: recorded admission reviews, snapshots and exports."""

from codecs import BOM_UTF8
from collections.abc import Iterator
from dataclasses import dataclass
from io import BytesIO
from typing import IO, Any, Final

import click

from cli.manifests.sources import Source
from cluster.files.content import encoding_of, read_stream
from cluster.files.yaml_values import DEPTH_LIMIT
from rules.decode import DecodeError, load

MAX_LINE: Final = 8 * 2**20
"""The longest line that is read, in bytes. API servers send up to about 7 MiB: two objects at
etcd's limit with their managedFields."""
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
            raise DecodeError(f"may not be longer than {MAX_LINE >> 20} MiB")
        try:
            return load(self.data)
        except DecodeError as error:
            if "recursion limit" in error.detail:
                raise DecodeError(DEPTH_LIMIT) from None
            if BOM_UTF8 in self.data:
                raise DecodeError(
                    "has a byte order mark; put a newline between joined files"
                ) from None
            raise

    def __str__(self) -> str:
        return f"{self.file}:{self.number}"


def warn_empty_file(source: Source) -> None:
    click.echo(f"Warning: {source.name} is empty; did the command that wrote it fail?", err=True)


def read_lines(name: str, file: IO[bytes]) -> Iterator[JsonLine]:
    """Yield the JSON values in ``file``: one per line, or indented as ``jq`` prints them."""
    block, first_line = bytearray(), 0
    for number, data in _numbered_lines(file):
        is_continuation = bool(block) and data[:1] in _CONTINUATION_STARTS
        if is_continuation and len(block) <= MAX_LINE:
            block += data
        if is_continuation and data[:1].isspace():
            continue
        if block:
            yield JsonLine(name, first_line, bytes(block))
            block.clear()
        if is_continuation:
            continue
        if data.rstrip() in _OPENING_BRACKETS:
            block, first_line = bytearray(data), number
        else:
            yield JsonLine(name, number, data)
    if block:
        yield JsonLine(name, first_line, bytes(block))


def _numbered_lines(file: IO[bytes]) -> Iterator[tuple[int, bytes]]:
    """Yield the non-blank lines as UTF-8 with their numbers, truncating overlong ones."""
    number = 0
    while data := file.readline(MAX_LINE + 1):
        if number == 0 and (encoding := encoding_of(data)) != "utf-8":
            # Windows PowerShell redirects output as UTF-16.
            file = BytesIO((data + read_stream(file)).decode(encoding, "replace").encode())
            continue
        number += 1
        if len(data) > MAX_LINE and not data.endswith(b"\n"):
            while (rest := file.readline(MAX_LINE)) and not rest.endswith(b"\n"):
                pass
        if len(data) <= MAX_LINE:
            data = data.removeprefix(BOM_UTF8)  # Each of several joined files may have one.
        if data.strip():
            yield number, data
