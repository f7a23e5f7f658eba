"""Recognize what a file of a repository is, from its place and its text."""

import os
from collections.abc import Iterator
from pathlib import Path

from cli.manifests.objects import Manifest, read_manifests
from cluster.files.content import BOM, encoding_of, read_stream


def real_path(path: str | Path) -> Path:
    """Resolve links. Unlike Path.resolve(), this does not raise for a loop."""
    return Path(os.path.realpath(path))


def read_text(path: str | Path) -> str | None:
    """Return the text of a regular file, or None if it cannot be read."""
    if not os.path.isfile(path):  # noqa: PTH113 - Reading a pipe would consume it.
        return None
    try:
        with open(path, "rb", buffering=0) as file:  # noqa: PTH123 - faster for many small files
            data = read_stream(file)
    except OSError:
        return None
    return data.decode(encoding_of(data), "replace").removeprefix(BOM)


def parsable_manifests(name: str, text: str) -> Iterator[Manifest]:
    """Yield the documents in ``text``, except those that cannot be parsed."""
    return (part for part in read_manifests(name, text.encode()) if isinstance(part, Manifest))


def is_chart_template(path: Path) -> bool:
    """Whether a file is in a chart's ``templates`` and must be rendered first."""
    in_chart = any(
        folder.name == "templates" and (folder.parent / "Chart.yaml").is_file()
        for folder in path.parents
    )
    return in_chart and "{{" in (read_text(path) or "")


def git_root(directory: Path) -> Path | None:
    """Return the enclosing Git work tree."""
    folders = (directory, *directory.parents)
    return next((each for each in folders if os.path.exists(each / ".git")), None)  # noqa: PTH110
