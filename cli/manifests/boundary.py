"""Decide where a repository ends. Nothing that it contains can make a run read beyond that."""

import errno
import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from cli.manifests.sources import STANDARD_INPUT, Source


class LinkLeavesRepositoryError(OSError):
    def __init__(self) -> None:
        super().__init__(errno.EPERM, "it is a link that leads out of the repository")


def real_path(path: str | Path) -> Path:
    """Resolve links. Unlike Path.resolve(), this does not raise for a loop."""
    return Path(os.path.realpath(path))


def git_root(directory: Path) -> Path | None:
    """Return the enclosing Git work tree."""
    folders = (directory, *directory.parents)
    return next((each for each in folders if os.path.exists(each / ".git")), None)  # noqa: PTH110


def repository_of(directory: Path) -> Path | None:
    """Return the Git work tree around a directory, or else the current directory if that is."""
    if root := git_root(directory):
        return root
    current = Path.cwd()
    is_project = current not in (current.parent, Path(os.path.expanduser("~")))  # noqa: PTH111
    return current if is_project and directory.is_relative_to(current) else None


def is_inside(path: Path, root: Path) -> bool:
    """Whether a path is in a work tree. Git's own files are not, and can hold credentials."""
    return path.is_relative_to(root) and ".git" not in path.relative_to(root).parts


def is_link_to_outside(path: str | Path, default_root: Path | None = None) -> bool:
    """Whether a file is a link out of its repository, or out of ``default_root`` if it has none."""
    if not os.path.islink(path):  # noqa: PTH114 - it does not raise
        return False
    root = repository_of(real_path(Path(path).parent)) or default_root
    return root is not None and not is_inside(real_path(path), root)


def confined(sources: Sequence[Source], arguments: Sequence[str]) -> Iterator[Source]:
    """Make the links unreadable that a search has found and that lead out of the repository.

    The user has chosen the files in ``arguments``, so those are read wherever they are.
    """
    named = {STANDARD_INPUT, *arguments}
    for source in sources:
        if source.path in named or not os.path.islink(source.path):  # noqa: PTH114
            yield source
            continue
        searched = next(filter(Path(source.path).is_relative_to, arguments), os.curdir)
        is_outside = is_link_to_outside(source.path, real_path(searched))
        yield Source(source.path, LinkLeavesRepositoryError()) if is_outside else source
