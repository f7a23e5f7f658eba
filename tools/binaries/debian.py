"""Unpacks the programs that conda-forge lacks from Debian's packages, which apt verifies.

The packages are not installed, because that would start their servers.
"""

import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path

from tools.binaries.cache import NoToolchainError, cache_folder, locked, say

PACKAGED: Mapping[str, tuple[str, ...]] = {"promtool": ("promtool", "prometheus")}
"""The package of each program: in Debian 13, and then in Debian 12."""


def unpacked(program: str) -> Path:
    """Return the program from the PATH, or else from the cache, downloading it on first use."""
    if installed := shutil.which(program):
        return Path(installed)
    target = cache_folder() / f"{program}-debian"
    with locked(target):
        attempts = (_unpack(package, program, target) for package in PACKAGED[program])
        if not (target.exists() or any(attempts)):
            raise NoToolchainError(f"cannot download {program}: run apt-get update, or install it")
    return target


def _unpack(package: str, program: str, target: Path) -> bool:
    """Return whether the package is available, and has the program."""
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        try:
            _run(scratch, "apt-get", "download", "-o", "Acquire::Retries=3", package)
            (archive,) = Path(scratch).glob("*.deb")
            _run(scratch, "dpkg-deb", "--extract", archive.name, ".")
            Path(scratch, "usr/bin", program).rename(target)
        except (OSError, ValueError, subprocess.CalledProcessError):
            return False
    say(f"unpacked {program} from {archive.name}")
    return True


def _run(folder: str, *command: str) -> None:
    subprocess.run(command, cwd=folder, capture_output=True, check=True)
