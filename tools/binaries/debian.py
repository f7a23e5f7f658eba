"""Unpacks the programs that conda-forge lacks from Debian's packages, which apt verifies.

The packages are not installed, because that would start their servers.
"""

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from tools.binaries.cache import NoToolchainError, cache_folder, locked, say
from tools.binaries.network import (
    StallDetector,
    download_environment,
    known_failure,
    remember_failure,
)

PACKAGED: Mapping[str, tuple[str, ...]] = {"promtool": ("promtool", "prometheus")}
"""The package of each program: in Debian 13, and then in Debian 12."""
_POLL_SECONDS = 0.1


def unpacked(program: str) -> Path:
    """Return the program from the PATH, or else from the cache, downloading it on first use."""
    if installed := shutil.which(program):
        return Path(installed)
    target = cache_folder() / f"{program}-debian"
    with locked(target):
        if not target.exists() and not known_failure(target.name):
            try:
                _install(program, target)
            except (LookupError, TimeoutError) as error:
                remember_failure(target.name, str(error))
    if not target.exists():
        cause = known_failure(target.name)
        raise NoToolchainError(f"cannot download {program}: {cause}; install it on the PATH")
    return target


def _install(program: str, target: Path) -> None:
    if not shutil.which("apt-get"):
        raise LookupError("this machine has no apt-get")
    if not any(_unpack(package, program, target) for package in PACKAGED[program]):
        raise LookupError("apt-get failed, and may need apt-get update")


def _unpack(package: str, program: str, target: Path) -> bool:
    """Return whether the package is available, and has the program. Raises ``TimeoutError``."""
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        if not _download(package, Path(scratch)):
            return False
        try:
            (archive,) = Path(scratch).glob("*.deb")
            extract = ["dpkg-deb", "--extract", archive.name, "."]
            subprocess.run(extract, cwd=scratch, capture_output=True, check=True)
            Path(scratch, "usr/bin", program).rename(target)
        except OSError, ValueError, subprocess.CalledProcessError:
            return False
    say(f"unpacked {program} from {archive.name}")
    return True


def _download(package: str, folder: Path) -> bool:
    """Return whether apt-get succeeded. Its own timeouts add up to minutes, so this watches it."""
    command = ["apt-get", "download", "-o", "Acquire::Retries=1", package]
    stall = StallDetector()
    with subprocess.Popen(
        command,
        cwd=folder,
        env=download_environment(),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        process_group=0,  # its helper processes must end with it
    ) as apt:
        try:
            while apt.poll() is None:
                stall.check(_received_bytes(folder))
                with suppress(subprocess.TimeoutExpired):
                    apt.wait(_POLL_SECONDS)
        except BaseException:
            os.killpg(apt.pid, signal.SIGKILL)
            raise
    return apt.returncode == 0


def _received_bytes(folder: Path) -> int:
    try:
        return sum(archive.stat().st_size for archive in folder.glob("*.deb"))
    except FileNotFoundError:  # apt-get has just discarded a failed download
        return 0
