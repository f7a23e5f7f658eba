"""Checks that the playground's binaries exist for this platform.

``make playground`` runs this before it installs anything, so it uses only the standard library.
"""

import os
import platform
import sys
from pathlib import Path

_ETCD = ("etcd-1.30",)
_KUBERNETES = (
    "kube-apiserver-1.30",
    "kube-controller-manager-1.30",
    "kube-scheduler",
    "kubectl-1.30",
)
CLUSTER_BINARIES = _ETCD + _KUBERNETES
_PACKAGED = {
    ("Linux", "x86_64"): CLUSTER_BINARIES,
    ("Darwin", "x86_64"): _ETCD,
    ("Darwin", "arm64"): _KUBERNETES,
}
"""What conda-forge's recipes build of the versions in ``tools/binaries/packages.py``."""


def check_platform() -> None:
    """Exit with an explanation if a binary can neither be downloaded nor is supplied."""
    system, machine = platform.system(), platform.machine()
    packaged = _PACKAGED.get((system, machine), ())
    missing = [name for name in CLUSTER_BINARIES if not (name in packaged or _is_supplied(name))]
    if missing:
        sys.exit(
            "error: the playground needs Linux on x86-64. "
            f"For {system} on {machine}, conda-forge lacks: {', '.join(missing)}.\n"
            "To use your own builds, put them under these names into a directory, "
            "and set KUBEBUILDER_ASSETS to it.\n"
            "'make demo' needs none of them. See docs/limits-and-support.md."
        )


def _is_supplied(name: str) -> bool:
    folder = os.environ.get("KUBEBUILDER_ASSETS", "")
    return bool(folder) and os.access(Path(folder, name), os.X_OK)


if __name__ == "__main__":
    check_platform()
