"""Decide which files a directory's search takes for manifests, and which ones a glob names."""

import os
from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Final

MANIFEST_SUFFIXES: Final = (".yaml", ".yml", ".json")


def is_skipped_folder(folder: Path) -> bool:
    # Unlike the methods of Path, these functions do not raise in an inaccessible directory.
    return (
        folder.name.startswith(".")
        or folder.name == "node_modules"
        or (folder.name == "templates" and os.path.lexists(folder.with_name("Chart.yaml")))
        or os.path.islink(folder)  # noqa: PTH114 - it may form a cycle
    )


def is_found_by_search(path: str) -> bool:
    """Whether a search of the current directory takes a file for a manifest."""
    folders = (each for each in Path(os.path.relpath(path)).parents if each.name not in ("", ".."))
    return path.endswith(MANIFEST_SUFFIXES) and not any(map(is_skipped_folder, folders))


def matches_any_glob(path: str, patterns: Sequence[str]) -> bool:
    """Match the patterns of ``--exclude`` or ``--allow-unchecked``."""
    if not patterns:
        return False
    plain = Path(path).as_posix()
    return any(
        fnmatchcase(plain, pattern) or fnmatchcase(plain, f"*/{pattern}")
        for pattern in (given.rstrip("/").removeprefix("./") for given in patterns)
    )


def is_covered_by_glob(path: str, patterns: Sequence[str]) -> bool:
    """Whether a pattern matches a path, or one of the directories in it."""
    if not patterns:
        return False
    return any(matches_any_glob(str(each), patterns) for each in (path, *Path(path).parents))
