"""Decide which files the search of a directory takes for manifests."""

import os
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
