"""Writes executables that stand in for other programs."""

import shlex
from pathlib import Path


def write_launcher(path: Path, *command: str | Path) -> None:
    """Write an executable that runs ``command`` with its own arguments appended.

    A shebang cannot name an interpreter whose path is long or contains a space.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f'#!/bin/sh\nexec {shlex.join(map(str, command))} "$@"\n', encoding="utf-8")
    path.chmod(0o755)
