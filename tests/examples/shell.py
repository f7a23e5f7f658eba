"""Runs what a page of the documentation tells its readers to type."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Final

from tests.e2e.quick_usher import usher_command

ROOT: Final = Path(__file__).parents[2]


def page(name: str) -> str:
    """The text of a page in docs/."""
    return (ROOT / "docs" / name).read_text(encoding="utf-8")


def role_example(name: str) -> str:
    """The text of a manifest in examples/rbac/."""
    return (ROOT / "examples" / "rbac" / f"{name}.yaml").read_text(encoding="utf-8")


def blocks(text: str, language: str) -> list[str]:
    """The blocks of a page in ``language``."""
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.DOTALL | re.MULTILINE)


def fill_in(script: str, **values: str) -> str:
    """Replace a page's words in capitals, as its reader does: ``node="a"`` replaces ``NODE``."""
    for name, value in values.items():
        if name.islower():  # the others are environment variables
            script = re.sub(rf"(?<![\w$.]){name.upper()}(?![\w:=.])", value, script)
    return script


def run_shell(
    script: str, folder: Path, programs: Path | None = None, **environment: str
) -> subprocess.CompletedProcess[str]:
    """Run ``script`` in ``folder``, with ``usher``, ``python`` and ``programs`` on the path."""
    own = folder / "programs"
    own.mkdir(parents=True)
    for name, words in {"usher": usher_command(), "python": [sys.executable]}.items():
        (own / name).write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
        (own / name).chmod(0o755)
    path = ":".join(map(str, filter(None, (own, programs, os.environ["PATH"]))))
    return subprocess.run(
        ["bash", "-euo", "pipefail", "-c", script],
        cwd=folder,
        env=os.environ | {"PATH": path, "PYTHONPATH": str(ROOT)} | environment,
        capture_output=True,
        text=True,
        check=False,
    )
