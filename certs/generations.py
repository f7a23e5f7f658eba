"""Replaces the files of a certificate directory atomically. Callers hold the directory's lock.

As in a kubelet's Secret volume, each file is a link into ``..data``, which is a link to the current
generation. A reader gets a mismatched certificate and key only if the switch of ``..data`` falls
between its two reads.

Generations are identified by name, never by path, because a directory's path has many spellings.
"""

import errno
import os
import re
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog

from certs.contents import CA_CERTIFICATES, CA_KEY, CERTIFICATE, KEY, Files
from certs.gate_secret import GATE_SECRET

_log = structlog.get_logger()

_DATA_LINK: Final = "..data"
_GENERATION_PREFIX: Final = "..generation-"
_GENERATION_NAME: Final = re.compile(re.escape(_GENERATION_PREFIX) + "[a-z0-9_]{8}")
"""The names that mkdtemp chooses."""
_BACKUP_PREFIX: Final = "..replaced-"
_PRIVATE_FILES: Final = (CA_KEY, KEY, GATE_SECRET)
_KNOWN_FILES: Final = (CA_CERTIFICATES, CERTIFICATE, *_PRIVATE_FILES)


def replace_files(directory: Path, files: Files) -> None:
    """Switch ``directory`` to a new generation with ``files``. Raises OSError.

    No earlier generation is deleted until the files have been read back through their links.
    """
    _back_up_plain_files(directory, files)
    if CA_KEY not in files and (key := _read(directory / _DATA_LINK / CA_KEY)):
        files = {**files, CA_KEY: key}  # the directory was a store, and this may be the only copy
    previous = _current_generation(directory)
    generation = _create_subdirectory(directory, _GENERATION_PREFIX)
    try:
        _write_files(generation, files)
        _link_generation(directory, generation.name, files)
        _verify(directory, files)
    except OSError:
        if generation.name != _current_generation(directory):
            _delete_generation(generation, files)
        raise
    for old in _generations(directory):
        if old.name not in (generation.name, previous):  # the previous one may be being read
            _delete_generation(old, files)


def repair_links(directory: Path) -> bool:
    """Link a CA key that broken links have cut off, and return whether there was one."""
    key = directory / CA_KEY
    is_dangling = key.is_symlink() and not key.exists()
    if not is_dangling and (directory / _DATA_LINK).exists():
        return False
    candidates = [each for each in _generations(directory) if _read(each / CA_KEY)]
    if not candidates:
        return False
    current = _current_generation(directory)
    generation = max(candidates, key=lambda each: (each.name == current, each.stat().st_mtime_ns))
    files = {name: content for name in _KNOWN_FILES if (content := _read(generation / name))}
    _back_up_plain_files(directory, files)
    _link_generation(directory, generation.name, files)
    _verify(directory, files)
    _log.warning("broken links repaired", directory=str(directory), generation=generation.name)
    return True


def _generations(directory: Path) -> list[Path]:
    return [
        each
        for each in directory.iterdir()
        if _GENERATION_NAME.fullmatch(each.name) and _is_plain_directory(each)
    ]


def _current_generation(directory: Path) -> str:
    """Return the name of the generation that ``..data`` links to, or "" if it is no link."""
    data = directory / _DATA_LINK
    return data.readlink().name if data.is_symlink() else ""


def _create_subdirectory(directory: Path, prefix: str) -> Path:
    # mkdtemp returns an absolute path, which is wrong for "link/../certs".
    return directory / Path(tempfile.mkdtemp(prefix=prefix, dir=directory)).name


def _write_files(directory: Path, files: Files) -> None:
    for name, content in files.items():
        path = directory / name
        path.touch(mode=0o600 if name in _PRIVATE_FILES else 0o644)
        with path.open("wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
    _verify(directory, files)


def _verify(directory: Path, files: Files) -> None:
    for name, content in files.items():
        if _read(directory / name) != content:
            raise OSError(errno.EIO, "cannot read back what was written", str(directory / name))


def _back_up_plain_files(directory: Path, files: Files) -> None:
    """Save the files that are about to become links and are in no generation: a user's own.

    That includes unchanged files, because later writes delete the generation that takes them over.
    """
    plain = {
        name: content
        for name in files
        if not (directory / name).is_symlink() and (content := _read(directory / name))
    }
    if not plain:
        return
    if any(_read_all(each, plain) == plain for each in directory.glob(f"{_BACKUP_PREFIX}*")):
        return  # an earlier attempt has saved them
    backup = _create_subdirectory(directory, _BACKUP_PREFIX)
    try:
        _write_files(backup, plain)
    except OSError:
        _delete_generation(backup, plain)
        raise
    _log.warning("existing files saved before replacing them", to=str(backup))


def _link_generation(directory: Path, generation: str, names: Iterable[str]) -> None:
    data = directory / _DATA_LINK
    if _is_plain_directory(data):  # a copy that followed links; a link cannot replace it
        data.replace(_create_subdirectory(directory, _GENERATION_PREFIX))
    _replace_symlink(data, generation)
    for name in names:
        target = f"{_DATA_LINK}/{name}"
        path = directory / name
        if not (path.is_symlink() and str(path.readlink()) == target):
            _replace_symlink(path, target)


def _replace_symlink(path: Path, target: str) -> None:
    """Atomically create or replace ``path`` as a symlink to ``target``."""
    temporary = path.with_name(f"..new-{path.name}")
    temporary.unlink(missing_ok=True)
    temporary.symlink_to(target)
    temporary.replace(path)


def _delete_generation(generation: Path, names: Iterable[str]) -> None:
    """Delete Usher's files. The directory stays if it has any others."""
    with suppress(OSError):
        for name in (*_KNOWN_FILES, *names):
            (generation / name).unlink(missing_ok=True)
        generation.rmdir()


def _is_plain_directory(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink()


def _read_all(directory: Path, names: Iterable[str]) -> Files:
    return {name: _read(directory / name) for name in names}


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError, NotADirectoryError:
        return b""
