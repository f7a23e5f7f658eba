"""The patterns of ``--exclude`` and ``--allow-unchecked``."""

from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path


def matches_any_glob(path: str, patterns: Sequence[str]) -> bool:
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
