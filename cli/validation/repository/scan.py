"""Search the files that are not parsed for mentions, in constant memory."""

import os
import stat
from collections.abc import Container, Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import IO, Final

from cli.manifests.boundary import is_link_to_outside, real_path
from cli.manifests.searched import MANIFEST_SUFFIXES, is_covered_by_glob, matches_any_glob
from cli.manifests.sources import STANDARD_INPUT, Source, is_directory
from cli.validation.objects.mentions import (
    Line,
    concerns_usher,
    lines_with_mentions,
    names_usher,
    unchecked,
)
from cli.validation.report.findings import Finding
from cli.validation.repository.files import is_missing, read_text
from cli.validation.repository.tree import KUSTOMIZATION_NAMES, is_tool_folder
from cluster.files.content import open_text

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
            if key not in seen and not matches_any_glob(path, excluded) and is_scanned(path, root):
                seen.add(key)
                yield Source(path if key == STANDARD_INPUT else str(Path(path)))
    for failure in failures:
        if os.path.normpath(failure.filename) not in seen:
            yield Source(str(Path(failure.filename)), failure)


def is_scanned(path: str, root: Path | None = None) -> bool:
    """Whether to search a file. That includes an inaccessible one, so that its error is shown."""
    if path.lower().endswith(_MARKDOWN) or is_link_to_outside(path, root):
        return False
    return os.path.isfile(path) or not os.path.exists(path)  # noqa: PTH110, PTH113 - faster


def scan(source: Source) -> list[Finding]:
    """Return a note for each line with a mention."""
    try:
        with source.open() as file, open_text(file) as text:
            if not _is_text_with_mention(text):
                return []
            text.seek(0)
            is_yaml = not {".yaml", ".yml"}.isdisjoint(Path(source.path).suffixes)
            lines = lines_with_mentions(_lines(text), is_yaml=is_yaml)
            return notes_at(lines, "Usher does not read this file as a manifest")
    except OSError as error:
        if is_missing(source.path):
            return []
        return [unchecked(f"could not be read: {error.strerror}")]


def is_unrelated(source: Source) -> bool:
    """Whether a file of any size or encoding is known not to concern Usher.

    A broken link or a pipe has no content. A file that may not be read is unknown.
    """
    try:
        mode = Path(source.path).stat().st_mode
        if not (stat.S_ISREG(mode) or stat.S_ISDIR(mode)):
            return True
        with source.open() as file, open_text(file) as text:
            return not _has_piece_that_concerns_usher(text, "")
    except OSError:
        return is_missing(source.path)


def may_concern_usher(folder: str, known: Container[str]) -> bool:
    """Whether a file below a directory concerns Usher or cannot be read, except ``known`` ones."""
    folders = [folder]
    try:
        while folders:
            for entry in list(os.scandir(folders.pop())):
                if entry.is_dir(follow_symlinks=False) and not is_tool_folder(entry.path):
                    folders.append(entry.path)
                elif _uses_packages(entry) or (entry.path not in known and _concerns_usher(entry)):
                    return True
    except OSError:
        return True
    return False


def mentions_usher(folder: str, known: Container[str]) -> bool:
    """Whether a file below a directory certainly names Usher, except ``known`` ones."""
    for parent, folders, names in os.walk(folder):
        folders[:] = [each for each in folders if not is_tool_folder(f"{parent}/{each}")]
        for path in (f"{parent}{os.sep}{name}" for name in names):
            text = read_text(path) if path not in known and is_scanned(path) else None
            if text and "\0" not in text and names_usher(text):
                return True
    return False


def _uses_packages(entry: os.DirEntry[str]) -> bool:
    """Whether a file is a kustomization with a base in a directory that is not searched."""
    return entry.name in KUSTOMIZATION_NAMES and "node_modules" in (read_text(entry.path) or "")


def _concerns_usher(entry: os.DirEntry[str]) -> bool:
    is_manifest = entry.name.endswith(MANIFEST_SUFFIXES)
    if not entry.is_file(follow_symlinks=False):  # A link's target is searched in its own place.
        return is_manifest and not entry.is_file()
    if entry.name.lower().endswith(_MARKDOWN):
        return False
    with open(entry, "rb", buffering=0) as file, open_text(file) as text:  # noqa: PTH123 - faster
        return _is_text_with_mention(text, if_binary=is_manifest)


def notes_at(lines: Iterable[int], reason: str) -> list[Finding]:
    """Return a note for each line. The last one stands for the rest, if there are too many."""
    notes = [unchecked(reason, line) for line in islice(lines, _MAX_NOTES)]
    if len(notes) == _MAX_NOTES:
        notes[-1] = unchecked(f"{reason}; later lines are not listed", notes[-1].line)
    return notes


def _is_text_with_mention(file: IO[str], *, if_binary: bool = False) -> bool:
    piece = file.read(_BINARY_PROBE)
    if "\0" in piece:
        return if_binary
    return _has_piece_that_concerns_usher(file, piece)


def _has_piece_that_concerns_usher(file: IO[str], piece: str) -> bool:
    """Search ``piece`` and the rest of the file."""
    while not concerns_usher(piece):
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
