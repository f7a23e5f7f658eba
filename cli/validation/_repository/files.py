"""Recognize what a file of a repository is, from its place and its text."""

import os
from pathlib import Path

from cluster.files.content import encoding_of, read_stream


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
    return data.decode(encoding_of(data), "replace").removeprefix("\ufeff")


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
