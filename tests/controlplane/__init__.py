"""Fixtures and tests of ``tools.controlplane``, whose modules can also be imported from here."""

import sys
from importlib import import_module

from tools.controlplane import (
    BINARIES,
    IDENTITIES,
    Binary,
    BuildError,
    ControlPlane,
    Identity,
    Mode,
    NoToolchainError,
    ProcessError,
    binary_path,
)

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

_MODULES = (
    "client commands credentials fake_kubelet identities kubeconfig mode parts plane ports process"
)
for _name in _MODULES.split():
    sys.modules[f"{__name__}.{_name}"] = import_module(f"tools.controlplane.{_name}")
