"""What is built is used once, as its users will."""

import subprocess
import tempfile
from pathlib import Path
from typing import Final

from tools.binaries import binary_path
from tools.binaries.network import user_proxies
from tools.release.artefacts import PYTHON, UV, run
from tools.release.sources import ROOT

_MANIFEST: Final = ROOT / "examples" / "responder-pod-crd.yaml"


class CheckError(Exception):
    """Something that was built does not do its job."""


def check(folder: Path) -> None:
    """Use wheels and chart of ``folder``. Raises CheckError."""
    try:
        _wheels(folder)
        _chart(folder)
    except subprocess.CalledProcessError as error:
        command = " ".join(map(str, error.cmd))
        raise CheckError(f"{command}\n{error.stdout}{error.stderr}") from None


def _wheels(folder: Path) -> None:
    """The command runs from an environment that has nothing but what the wheels ask for."""
    with tempfile.TemporaryDirectory() as temporary:
        environment = Path(temporary, "venv")
        run([UV, "venv", "--quiet", environment])
        install = (UV, "pip", "install", "--quiet", "--python", environment)
        with user_proxies():
            run([*install, "--require-hashes", "-r", ROOT / "requirements" / "runtime.txt"])
        run([*install, "--no-deps", *(folder / PYTHON).glob("*.whl")])
        run([UV, "pip", "check", "--quiet", "--python", environment])
        run([environment / "bin" / "usher", "validate", _MANIFEST])


def _chart(folder: Path) -> None:
    (chart,) = folder.glob("usher-*.tgz")
    helm = binary_path("helm")
    run([helm, "lint", "--strict", chart])
    run([helm, "template", "usher", chart, "--set", "image.registry=registry.example.com"])
