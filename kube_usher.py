"""Entry points of the installed commands.

Usher's packages have generic top-level names, which a project on ``PYTHONPATH`` or another
distribution may use too. These functions load Usher's own packages first.
"""

import gc
import os
import sys
from importlib import import_module
from types import ModuleType

_PACKAGES = ("rules", "drain", "cluster", "webhook", "controller", "certs", "cli")
_INTERNAL_ERROR = 3
"""Python would exit with 1 on a failed import, which for Usher means violations."""


def main() -> None:
    """Run ``usher`` or ``kubectl-usher``."""
    if "_USHER_SERVER" in os.environ:
        sys.exit(_load("cli.servers.process").resume())
    program = _load("cli.main")
    gc.freeze()  # Modules live until exit. Not scanning them makes short commands faster.
    program.main()


def complete_for_kubectl() -> None:
    """Run ``kubectl_complete-usher``."""
    _load("cli.command_line.completion").complete_for_kubectl()


def _load(module: str) -> ModuleType:
    root = os.path.dirname(__file__)  # noqa: PTH120 - importing pathlib would slow down --help
    try:
        sys.path.insert(0, root)
        for name in _PACKAGES:
            _import_own(name)
        sys.path.remove(root)
        return import_module(module)
    except Exception as error:  # noqa: BLE001 - another project's code can raise anything
        sys.stderr.write(
            f"Error: cannot load Usher from {root}: {error}\n"
            "Install it in its own environment, with 'pipx install' or 'uv tool install'.\n"
        )
        sys.exit(_INTERNAL_ERROR)


def _import_own(name: str) -> None:
    package = import_module(name)
    if getattr(package, "DISTRIBUTION", None) != "kube-usher":
        raise ImportError(f"another distribution has replaced the package '{name}'")
