"""A real Kubernetes control plane on loopback, for the playground, benchmarks and tests.

``ControlPlane`` starts one, and so does ``python -m tools.controlplane up``.
"""

from tools.binaries import binary_path
from tools.binaries.cache import BuildError, NoToolchainError
from tools.binaries.go_programs import BINARIES, Binary
from tools.controlplane.identities import IDENTITIES, Identity
from tools.controlplane.mode import Mode
from tools.controlplane.plane import ControlPlane
from tools.controlplane.process import ProcessError

__all__ = [
    "BINARIES",
    "IDENTITIES",
    "Binary",
    "BuildError",
    "ControlPlane",
    "Identity",
    "Mode",
    "NoToolchainError",
    "ProcessError",
    "binary_path",
]
