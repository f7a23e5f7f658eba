"""Build a kustomization with the installed Kustomize, without network access or plugins."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Final

from cli.manifests.objects import Manifest, read_manifests
from cli.validation._repository.applications import Application
from cli.validation._repository.files import real_path
from cli.validation._repository.kustomizations import Kustomization

_PROGRAMS: Final = {"kustomize": "build", "kubectl": "kustomize"}
_TIMEOUT_SECONDS: Final = 120
_ENVIRONMENT: Final = {
    "GIT_ALLOW_PROTOCOL": "none",
    "KUBECONFIG": os.devnull,  # Some kubectl wrappers ask the cluster for its version.
    "KUBERC": "off",  # Its default flags could enable plugins.
}


class BuildError(Exception):
    """A kustomization was not built. The message says why."""


def build(kustomization: Kustomization) -> list[Manifest]:
    """Return the objects that a kustomization applies. Raises BuildError."""
    if kustomization.obstacle:
        raise BuildError(kustomization.obstacle)
    if kustomization.application is None:
        output = _run_kustomize(kustomization.directory)
    else:
        output = _build_application(kustomization.application)
    manifests = []
    for part in read_manifests("output", output):
        if not isinstance(part, Manifest):
            raise BuildError(f"Kustomize's output {part.message}")
        manifests.append(part)
    return manifests


def _build_application(application: Application) -> bytes:
    """Apply an application's components and patches in a temporary overlay."""
    with tempfile.TemporaryDirectory() as name:
        folder = real_path(name)
        base = Path(os.path.relpath(application.directory, folder))  # Bases may not be absolute.
        overlay = {
            "resources": [str(base)],
            "components": [str(base / component) for component in application.components],
            "patches": application.patches,
        }
        (folder / "kustomization.yaml").write_text(json.dumps(overlay), encoding="utf-8")
        return _run_kustomize(folder)


def _find_program() -> list[str]:
    for name, subcommand in _PROGRAMS.items():
        if program := shutil.which(name):
            return [program, subcommand]
    raise BuildError("neither kustomize nor kubectl is on PATH")


def _run_kustomize(directory: Path) -> bytes:
    # Flux also allows files outside the kustomization's directory.
    command = [*_find_program(), "--load-restrictor", "LoadRestrictionsNone", str(directory)]
    try:
        done = subprocess.run(  # noqa: S603 - no shell, and the directory is an absolute path
            command,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            env=os.environ | _ENVIRONMENT,
            timeout=_TIMEOUT_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        raise BuildError(f"Kustomize did not finish in {_TIMEOUT_SECONDS} seconds") from None
    except OSError as error:
        raise BuildError(f"{command[0]} could not be run: {error.strerror}") from None
    if done.returncode != 0:
        lines = done.stderr.decode(errors="replace").splitlines()
        message = " ".join(line.strip() for line in lines if not line.startswith("# Warning"))
        raise BuildError(f"Kustomize failed: {message or f'exit code {done.returncode}'}")
    return done.stdout
