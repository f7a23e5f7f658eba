"""Runs each compared controller as a process, and measures its CPU time and memory."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tools.controlplane import binary_path
from tools.controlplane.commands import EVICTION_CONTROLLERS, EVICTION_FEATURE_GATE
from tools.controlplane.ports import HOST
from tools.controlplane.process import ChildProcess

CONTROLLER_MANAGER: Final = "kube-controller-manager-1.38"
_TICKS: Final = os.sysconf("SC_CLK_TCK")


@dataclass(frozen=True, slots=True)
class Contender:
    """A controller to benchmark, and the prefix of its user agent."""

    name: str
    user_agent: str

    def command(self, kubeconfig: Path) -> list[str]:
        """Return the controller's command line, with leader election disabled."""
        if self is REFERENCE:
            return [
                *(str(binary_path(CONTROLLER_MANAGER)), f"--kubeconfig={kubeconfig}"),
                *(EVICTION_CONTROLLERS, EVICTION_FEATURE_GATE),
                *("--leader-elect=false", "--secure-port=0"),
                "--kube-api-qps=-1",  # Usher's client has no rate limit either
            ]
        return [
            *(sys.executable, "-m", "cli.main", "controller", "--kubeconfig", str(kubeconfig)),
            *("--no-leader-elect", "--health-bind", HOST, "--health-port", "0"),
        ]


USHER: Final = Contender("usher", "usher-controller")
REFERENCE: Final = Contender("reference", CONTROLLER_MANAGER)
CONTENDERS: Final = (USHER, REFERENCE)


@contextmanager
def started(contender: Contender, kubeconfig: Path, folder: Path) -> Iterator[ChildProcess]:
    """Run a controller until the block ends."""
    process = ChildProcess(contender.name, folder / f"{contender.name}.log")
    process.start(contender.command(kubeconfig), os.environ)
    try:
        yield process
    finally:
        process.stop(patience=0)


def processor_seconds(pid: int) -> float:
    """Return the CPU time that a process has used so far."""
    # The command name is in parentheses and may contain spaces. utime and stime are the 12th and
    # 13th fields after it (proc(5)).
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / _TICKS


def peak_megabytes(pid: int) -> float:
    """Return the peak resident memory of a process."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    peak = next(line for line in lines if line.startswith("VmHWM:"))
    return int(peak.split()[1]) / 1024
