"""Runs ``usher`` so that file permissions apply to it, also if the tests run as root."""

import os
import shutil
import stat
import subprocess
import sys
from pathlib import Path
from typing import Final

import pytest

from tools import ROOT

_CAPABILITIES: Final = "-dac_override,-dac_read_search"
"""Root can read everything unless it drops these."""


def run_unprivileged(*arguments: str) -> subprocess.CompletedProcess[str]:
    """Run ``usher ARGUMENTS`` in the current directory."""
    prefix = _setpriv_command() if os.geteuid() == 0 else []
    return subprocess.run(
        [*prefix, sys.executable, "-m", "cli.main", *arguments],
        env=os.environ | {"PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
    )


def _setpriv_command() -> list[str]:
    if shutil.which("setpriv") is None:
        pytest.skip("needs setpriv on the PATH, or a user other than root")
    command = ["setpriv", f"--bounding-set={_CAPABILITIES}", f"--inh-caps={_CAPABILITIES}"]
    if groups := _groups_of_closed_directories():
        command.append(f"--groups={','.join(map(str, sorted(groups)))}")
    return command


def _groups_of_closed_directories() -> set[int]:
    """Return the groups that root needs, without its capabilities, to reach Usher and Python.

    Under sudo, they may lie below another user's home of mode 0750.
    """
    groups = set()
    for place in (ROOT, sys.prefix, sys.base_prefix, Path.cwd()):
        resolved = Path(place).resolve()
        for directory in (resolved, *resolved.parents):
            status = directory.stat()
            if status.st_uid != 0 and not status.st_mode & stat.S_IXOTH:
                groups.add(status.st_gid)
    return groups
