"""Search the files that are not parsed for mentions, in constant memory."""

import io
import os
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import IO, Final

from cli.manifests._globs import is_covered_by_glob, matches_any_glob
from cli.manifests.sources import STANDARD_INPUT, Source, is_directory
from cli.validation._mentions import Line, has_mention, lines_with_mentions, unchecked
from cli.validation._repository.boundary import is_link_to_outside, real_path
from cli.validation.findings import Finding
from cluster.files.content import encoding_of

_MARKDOWN: Final = (".md", ".markdown", ".mdx")
_BINARY_PROBE: Final = 8000
"""Like Git, take a file for binary if it has a null among this many first characters."""
_PIECE: Final = 256 * 1024
_OVERLAP: Final = 100
"""More than the longest mention."""
_MAX_NOTES: Final = 100


def other_files(
    arguments: Sequence[str], excluded: Sequence[str], known: Iterable[str]
) -> Iterator[Source]:
    """Yield each regular file below the named directories that is not ``known`` or excluded."""
    seen = set(map(os.path.normpath, known))
    for argument in arguments:
        if argument == STANDARD_INPUT or is_covered_by_glob(argument, excluded):
            continue
        if is_directory(argument):
            yield from _walk(argument, excluded, seen)


def _walk(directory: str, excluded: Sequence[str], seen: set[str]) -> Iterator[Source]:
    root = real_path(directory)
    failures: list[OSError] = []
    for parent, folders, names in os.walk(directory, onerror=failures.append):
        folders[:] = sorted(
            each
            for each in folders
            if each != ".git" and not matches_any_glob(f"{parent}/{each}", excluded)
        )
        for name in sorted(names):
            path = f"{parent}/{name}"
            key = os.path.normpath(path)
            if key in seen or name.lower().endswith(_MARKDOWN) or matches_any_glob(path, excluded):
                continue
            seen.add(key)
            if not is_link_to_outside(path, root) and os.path.isfile(path):  # noqa: PTH113
                yield Source(path if key == STANDARD_INPUT else str(Path(path)))
    for failure in failures:
        if os.path.normpath(failure.filename) not in seen:
            yield Source(str(Path(failure.filename)), failure)


def scan(source: Source) -> list[Finding]:
    """Return a note for each line with a mention."""
    try:
        with source.open() as file:
            encoding = encoding_of(file.read(2))
            file.seek(0)
            with io.TextIOWrapper(file, encoding, errors="replace") as text:
                if not _is_text_with_mention(text):
                    return []
                text.seek(0)
                is_yaml = not {".yaml", ".yml"}.isdisjoint(Path(source.path).suffixes)
                lines = lines_with_mentions(_lines(text), is_yaml=is_yaml)
                return notes_at(lines, "Usher does not read this file as a manifest")
    except OSError as error:
        return [unchecked(f"could not be read: {error.strerror}")]


def notes_at(lines: Iterable[int], reason: str) -> list[Finding]:
    """Return a note for each line. The last one stands for the rest, if there are too many."""
    notes = [unchecked(reason, line) for line in islice(lines, _MAX_NOTES)]
    if len(notes) == _MAX_NOTES:
        notes[-1] = unchecked(f"{reason}; later lines are not listed", notes[-1].line)
    return notes


def _is_text_with_mention(file: IO[str]) -> bool:
    piece = file.read(_BINARY_PROBE)
    if "\0" in piece:
        return False
    while not has_mention(piece):
        following = file.read(_PIECE)
        if not following:
            return False
        piece = piece[-_OVERLAP:] + following
    return True


def _lines(file: IO[str]) -> Iterator[Line]:
    number, before = 1, ""
    while piece := file.readline(_PIECE):
        yield Line(number, before + piece)
        number, before = (number + 1, "") if piece.endswith("\n") else (number, piece[-_OVERLAP:])
