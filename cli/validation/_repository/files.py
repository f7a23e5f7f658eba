"""Recognize what a file of a repository is, from its place and its text."""

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from cli.manifests.sources import NoManifests, Source, search
from cluster.files.content import encoding_of

_USHER: Final = re.compile(r"usher\.dev|lifecycle\.k8s\.io|evictionResponders|ResponderPolicy")


def real_path(path: str | Path) -> Path:
    """Resolve links. Unlike Path.resolve(), this does not raise for a loop."""
    return Path(os.path.realpath(path))


def read_text(path: Path) -> str | None:
    """Return the text of a regular file, or None if it cannot be read."""
    try:
        if not path.is_file():  # Reading a pipe would consume it.
            return None
        data = Source(str(path)).read()
    except OSError:
        return None
    return data.decode(encoding_of(data), "replace").removeprefix("\ufeff")


def mentions_usher(text: str) -> bool:
    return bool(_USHER.search(text))


def is_chart_template(path: Path) -> bool:
    """Whether a file is in a chart's ``templates`` and must be rendered first."""
    in_chart = any(
        folder.name == "templates" and (folder.parent / "Chart.yaml").is_file()
        for folder in path.parents
    )
    return in_chart and "{{" in (read_text(path) or "")


def repository_root(directory: Path) -> Path:
    """Return the enclosing Git work tree, or else the current directory, or else ``directory``."""
    for folder in (directory, *directory.parents):
        if (folder / ".git").exists():
            return folder
    return Path.cwd() if directory.is_relative_to(Path.cwd()) else directory


def files_below(directory: Path) -> Iterator[Path]:
    """Yield the YAML and JSON files that validating ``directory`` would read."""
    try:
        yield from (Path(source.path) for source in search([str(directory)]).files)
    except NoManifests:
        return
