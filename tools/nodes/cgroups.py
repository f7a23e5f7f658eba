"""Gives each node cgroups below the caller's, so that the caller's limits still apply."""

import ctypes
import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

ROOT: Final = Path("/sys/fs/cgroup")
_CLONE_NEWCGROUP: Final = 0x02000000
_REMOVAL_SECONDS: Final = 60


class Hierarchy(NamedTuple):
    """A cgroup v1 hierarchy, such as ``cpu,cpuacct`` or ``name=systemd``, and our cgroup in it."""

    controllers: str
    own: str

    @property
    def mount_point(self) -> Path:
        return ROOT / self.controllers.removeprefix("name=")

    def below(self, name: str) -> Path:
        return self.mount_point / self.own.lstrip("/") / name


def hierarchies() -> list[Hierarchy]:
    """Return the mounted v1 hierarchies. There are none on a machine with only cgroup v2."""
    lines = Path("/proc/self/cgroup").read_text().splitlines()
    found = [Hierarchy(*line.split(":", 2)[1:]) for line in lines]
    return [each for each in found if each.controllers and each.mount_point.is_mount()]


def enter(name: str) -> None:
    """Move into new cgroups, and make them the root of all that this mount namespace shows."""
    found = hierarchies()
    for hierarchy in found:
        group = hierarchy.below(name)
        group.mkdir()
        if "cpuset" in hierarchy.controllers:  # a new cpuset is empty and accepts no process
            for file in ("cpuset.cpus", "cpuset.mems"):
                (group / file).write_text((group.parent / file).read_text())
        (group / "cgroup.procs").write_text("0")
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWCGROUP):
        raise OSError(ctypes.get_errno(), "cannot create a cgroup namespace")
    subprocess.run(["umount", "--recursive", ROOT], check=True)
    # A new sysfs also shows the network devices of the node instead of the machine's.
    subprocess.run(["mount", "-t", "sysfs", "-o", "ro", "sysfs", "/sys"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", ROOT], check=True)
    for hierarchy in found:
        hierarchy.mount_point.mkdir()
        options = hierarchy.controllers.replace("name=", "none,name=")
        mount = ["mount", "-t", "cgroup", "-o", options, "cgroup", hierarchy.mount_point]
        subprocess.run(mount, check=True)


def remove(prefix: str) -> None:
    """Remove our child cgroups whose names start with ``prefix``, once their processes are gone."""
    deadline = time.monotonic() + _REMOVAL_SECONDS
    while groups := list(_deepest_first(prefix)):
        if time.monotonic() > deadline:
            raise TimeoutError(f"cannot remove the cgroup {groups[0]}")
        for group in groups:
            with suppress(OSError):
                group.rmdir()
        time.sleep(0.1)


def _deepest_first(prefix: str) -> Iterator[Path]:
    for hierarchy in hierarchies():
        for top in hierarchy.below("").glob(f"{prefix}*"):
            yield from (Path(folder) for folder, _, _ in os.walk(top, topdown=False))
