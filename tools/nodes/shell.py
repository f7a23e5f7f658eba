"""Running commands, some in namespaces of their own."""

import subprocess
import sys
from pathlib import Path


def run(*lines: str) -> None:
    """Run commands whose arguments contain no spaces."""
    for line in lines:
        subprocess.run(line.split(), check=True)


def isolated(module: str, *arguments: str | Path, namespaces: tuple[str, ...] = ()) -> list[str]:
    """Return the command that runs a module of this package as PID 1, with private mounts.

    When it exits, the kernel kills all that it started and drops its mounts.
    """
    unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    python = [sys.executable, "-m", f"tools.nodes.{module}"]
    return [*unshare, *(f"--{each}" for each in namespaces), *python, *map(str, arguments)]
