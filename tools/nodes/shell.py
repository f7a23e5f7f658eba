"""Running commands, some in namespaces of their own."""

import os
import subprocess
import sys
from pathlib import Path


def require_isolation() -> None:
    """Exit unless ``isolated`` started this process, which would otherwise change the machine."""
    if os.getpid() != 1:
        sys.exit("error: this module is internal. Run: python -m tools.nodes COMMAND")


def run(*lines: str) -> None:
    """Run commands that change mounts or networks. Their arguments contain no spaces."""
    require_isolation()
    for line in lines:
        subprocess.run(line.split(), check=True)


def isolated(module: str, *arguments: str | Path, namespaces: tuple[str, ...] = ()) -> list[str]:
    """Return the command that runs a module of this package as PID 1, with private mounts.

    When it exits, the kernel kills all that it started and drops its mounts.
    """
    unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    python = [sys.executable, "-m", f"tools.nodes.{module}"]
    return [*unshare, *(f"--{each}" for each in namespaces), *python, *map(str, arguments)]
