"""Expand command-line paths into input files."""

import errno
import os
import stat
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Final

from cli.manifests.searched import (
    MANIFEST_SUFFIXES,
    is_covered_by_glob,
    is_skipped_folder,
    matches_any_glob,
)
from cli.terminal.exits import InputError
from cluster.files.content import MAX_BYTES, FileError, read_stream, size_limit_message
from rules.text.texts import printable

STANDARD_INPUT: Final = "-"


@dataclass(frozen=True, slots=True)
class Source:
    """A file, or standard input."""

    path: str
    """``-`` for standard input."""
    failure: OSError | None = None
    """An error from the directory search, raised when the source is opened."""
    content: bytes | None = None
    """What :meth:`loaded` has read."""

    @property
    def name(self) -> str:
        """The file name to show in reports, with unprintable bytes escaped."""
        return "<stdin>" if self.path == STANDARD_INPUT else _printable_path(self.path)

    @contextmanager
    def open(self) -> Iterator[IO[bytes]]:
        """Open the file for sequential reading. Raises OSError."""
        if self.failure is not None:
            raise self.failure
        if self.path != STANDARD_INPUT:
            with open(self.path, "rb") as file:  # noqa: PTH123 - faster for many small files
                yield file
        elif sys.stdin is None:  # standard input is closed
            raise OSError(errno.EBADF, "it is closed")
        else:
            yield sys.stdin.buffer

    def read(self, limit: int = MAX_BYTES) -> bytes:
        """Read the whole file. Raises OSError if that fails or it exceeds ``limit`` bytes."""
        if self.content is not None:
            return self.content
        with self.open() as file:
            return self.read_opened(file, limit)

    def read_opened(self, file: IO[bytes], limit: int) -> bytes:
        """Like :meth:`read`, for the file that :meth:`open` has returned."""
        if self.path != STANDARD_INPUT and os.fstat(file.fileno()).st_size > limit:
            raise OSError(errno.EFBIG, size_limit_message(limit))
        return read_stream(file, limit)

    def loaded(self) -> Source:
        """Return a source that can be read several times, even if this one is a pipe."""
        try:
            return Source(self.path, content=self.read())
        except OSError as error:
            return Source(self.path, error)

    @contextmanager
    def raise_as_input_error(self) -> Iterator[None]:
        """Turn a failure to read or parse this file into an InputError."""
        try:
            yield
        except OSError as error:
            raise InputError(f"{self.name}: {error.strerror}") from None
        except FileError as error:
            raise InputError(str(error)) from None
        except MemoryError:
            raise InputError(f"{self.name}: does not fit in the available memory") from None


@dataclass(frozen=True, slots=True)
class Sources:
    files: tuple[Source, ...] = ()
    left_out: tuple[str, ...] = ()
    """The printable paths of skipped files and directories."""


class NoManifests(InputError):  # noqa: N818 - named after the condition
    """A path does not exist, or is a directory without manifests."""


def find_sources(paths: Iterable[str]) -> list[Source]:
    """Expand files, directories (recursively) and ``-`` into sources, in order.

    Raises NoManifests, or InputError for an inaccessible path.
    """
    return list(search(paths).files)


def search(paths: Iterable[str], excluded: Sequence[str] = ()) -> Sources:
    """Expand paths into input files, and list the paths skipped for matching ``excluded``.

    A pattern without a slash matches a file or directory name. Other patterns match the end of a
    path. ``*`` also matches slashes.
    """
    files: list[Source] = []
    left_out: list[str] = []
    for path in dict.fromkeys(paths):
        if path == STANDARD_INPUT:
            files.append(Source(path))
        elif is_covered_by_glob(path, excluded):
            left_out.append(_printable_path(path))
        elif is_directory(path):
            found, skipped = _search_directory(path, excluded)
            if not found:
                suffixes = ", ".join(f"*{suffix}" for suffix in MANIFEST_SUFFIXES)
                note = f", except in excluded paths: {', '.join(skipped)}" if skipped else ""
                raise NoManifests(
                    f"{_printable_path(path)}: no {suffixes} in this directory or below{note}"
                )
            files += found
            left_out += skipped
        else:  # a file, or a pipe from the shell's <(command)
            files.append(Source(path))
    return Sources(tuple(files), tuple(left_out))


def is_directory(path: str) -> bool:
    """Whether ``path`` is a directory. Raises NoManifests if missing, or another InputError."""
    try:
        return stat.S_ISDIR(Path(path).stat().st_mode)
    except FileNotFoundError:
        raise NoManifests(f"{_printable_path(path)}: no such file or directory") from None
    except (OSError, ValueError) as error:  # ValueError: a null byte
        raise InputError(f"{_printable_path(path)}: {getattr(error, 'strerror', error)}") from None


def _search_directory(directory: str, excluded: Sequence[str]) -> tuple[list[Source], list[str]]:
    """Return the sorted manifests and excluded paths below ``directory``."""
    found: dict[str, Source] = {}
    left_out: list[str] = []

    def record_error(failure: OSError) -> None:
        path = os.fsdecode(failure.filename)
        found[path] = Source(path, failure)

    for parent, folders, names in os.walk(directory, onerror=record_error):
        skipped = [
            folder
            for folder in folders
            if is_skipped_folder(Path(parent, folder))
            or matches_any_glob(str(Path(parent, folder)), excluded)
        ]
        folders[:] = [folder for folder in folders if folder not in skipped]
        left_out += (_printable_path(str(Path(parent, folder))) for folder in skipped)
        prefix = str(Path(parent, "_")).removesuffix("_")  # A Path for each file would be slow.
        for path in (prefix + name for name in names if name.endswith(MANIFEST_SUFFIXES)):
            if matches_any_glob(path, excluded):
                left_out.append(_printable_path(path))
            elif _is_pipe_or_device(path):  # Reading it may never end.
                found[path] = Source(path, OSError(errno.EINVAL, "it is not a regular file"))
            else:
                found[path] = Source(path)
    return [found[path] for path in sorted(found)], sorted(left_out)


def _is_pipe_or_device(path: str) -> bool:
    return not os.path.isfile(path) and os.path.exists(path)  # noqa: PTH110, PTH113 - faster


def _printable_path(path: str) -> str:
    return printable(os.fsencode(path).decode("utf-8", "backslashreplace"))
