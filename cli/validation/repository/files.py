"""Read the files of a repository."""

import errno
import os
import stat
from collections.abc import Iterator
from pathlib import Path

from cli.manifests.boundary import is_link_to_outside
from cli.manifests.objects import Manifest, read_manifests
from cli.manifests.sources import Source
from cluster.files.content import decode_text, read_stream


def is_own_file(path: str | Path) -> bool:
    """Whether a path names a regular file, and does not lead out of its repository."""
    # Unlike Path.is_file(), this does not raise for an inaccessible or overlong path.
    return os.path.isfile(path) and not is_link_to_outside(path)  # noqa: PTH113


def is_missing(path: str) -> bool:
    """Whether nothing is at a path, as with a broken link. An inaccessible file may exist."""
    try:
        Path(path).stat()
    except OSError as error:
        return error.errno in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP)
    except ValueError:  # a null byte
        return False
    return False


def read_bytes(path: str | Path) -> bytes | None:
    """Return the content of a file, or None if it cannot or may not be read."""
    if not is_own_file(path):  # Reading a pipe would consume it.
        return None
    try:
        with open(path, "rb", buffering=0) as file:  # noqa: PTH123 - faster for many small files
            return read_stream(file)
    except OSError:
        return None


def read_failure(path: Path) -> str | None:
    """Return why a file or a directory cannot be read. None if it can, or if nothing is there."""
    try:
        mode = path.stat().st_mode
        if stat.S_ISDIR(mode):
            for entry in path.iterdir():
                entry.lstat()
        elif not stat.S_ISREG(mode):
            return "it is not a regular file"
        elif is_own_file(path):
            Source(str(path)).read()
    except FileNotFoundError, NotADirectoryError:
        return None
    except OSError as error:
        return error.strerror
    return None


def read_text(path: str | Path) -> str | None:
    data = read_bytes(path)
    return None if data is None else decode_text(data)


def parsable_manifests(name: str, text: str) -> Iterator[Manifest]:
    """Yield the documents in ``text``, except those that cannot be parsed."""
    return (part for part in read_manifests(name, text.encode()) if isinstance(part, Manifest))


def has_only_objects(file: Path) -> bool:
    parts = read_manifests(file.name, (read_text(file) or "").encode())
    return all(isinstance(part, Manifest) and part.name.kind and part.name.name for part in parts)


def is_in_chart_templates(path: Path) -> bool:
    return any(
        folder.name == "templates" and (folder.parent / "Chart.yaml").is_file()
        for folder in path.parents
    )


def is_chart_template(path: Path) -> bool:
    """Whether a file is in a chart's ``templates`` and must be rendered first."""
    return is_in_chart_templates(path) and "{{" in (read_text(path) or "")
