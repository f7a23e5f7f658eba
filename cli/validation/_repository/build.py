"""Build a kustomization with the installed Kustomize, without network access or plugins."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Final, NamedTuple

from cli.manifests.objects import Manifest, nested_value, read_manifests
from cli.validation._repository.files import git_root, parsable_manifests, real_path
from cli.validation._repository.kustomizations import Kustomization, Obstacle, with_additions
from cli.validation._repository.tree import KUSTOMIZATION_NAMES

_PROGRAMS: Final = {"kustomize": "build", "kubectl": "kustomize"}
_TIMEOUT_SECONDS: Final = 120
_ENVIRONMENT: Final = {
    "GIT_ALLOW_PROTOCOL": "none",
    "KUBECONFIG": os.devnull,  # Some kubectl wrappers ask the cluster for its version.
    "KUBERC": "off",  # Its default flags could enable plugins.
}
_ORIGIN: Final = "config.kubernetes.io/origin"


class BuildError(Exception):
    """A kustomization was not built."""

    def __init__(self, reason: str, *, is_fault: bool = False) -> None:
        super().__init__(reason)
        self.obstacle = Obstacle(reason, is_fault)


class Built(NamedTuple):
    manifest: Manifest
    origin: Path | None
    """The resource that it comes from, or the kustomization that generates it."""


class Builder:
    """Builds each kustomization once."""

    def __init__(self) -> None:
        self._results: dict[tuple[Path, str], list[Built] | BuildError] = {}

    def build(self, kustomization: Kustomization) -> list[Built]:
        """Return the objects that a kustomization applies. Raises BuildError."""
        if kustomization.obstacle:
            reason, is_fault = kustomization.obstacle
            raise BuildError(reason, is_fault=is_fault)
        with_origins = {"buildMetadata": ["originAnnotations"]}
        text = json.dumps(with_additions(kustomization.document, with_origins))
        key = (kustomization.directory, text)
        if key not in self._results:
            try:
                self._results[key] = _build(kustomization, text)
            except BuildError as error:
                self._results[key] = error
        result = self._results[key]
        if isinstance(result, BuildError):
            raise result
        return result


def _build(kustomization: Kustomization, text: str) -> list[Built]:
    program = _find_program()
    directory = kustomization.directory
    root = git_root(directory) or Path(os.path.commonpath([directory, *kustomization.files]))
    with tempfile.TemporaryDirectory() as name:
        folder = real_path(name) / "root"
        try:
            mirror = _mirror(root, directory, folder)
            (mirror / KUSTOMIZATION_NAMES[0]).write_text(text, encoding="utf-8")
        except OSError as error:
            raise BuildError(f"a temporary link could not be made: {error.strerror}") from None
        done = _run_kustomize(program, mirror)
    if done.returncode != 0:
        lines = done.stderr.decode(errors="replace").replace(str(folder), str(root)).splitlines()
        message = " ".join(line.strip() for line in lines if not line.startswith("# Warning"))
        reason = f"Kustomize failed: {message or f'exit code {done.returncode}'}"
        raise BuildError(reason, is_fault=True)
    built = []
    for part in read_manifests("output", done.stdout):
        if not isinstance(part, Manifest):
            raise BuildError(f"Kustomize's output {part.message}", is_fault=True)
        built.append(Built(part, _pop_origin(part, directory)))
    return built


def _mirror(root: Path, directory: Path, folder: Path) -> Path:
    """Link everything around ``directory`` into ``folder``, except its kustomization file.

    Flux and Argo CD edit that file. An overlay would apply their additions in another order.
    """
    folder.mkdir()
    steps = directory.relative_to(root).parts
    for entry in root.iterdir():
        if entry.name not in (steps[:1] or KUSTOMIZATION_NAMES):
            (folder / entry.name).symlink_to(entry, target_is_directory=entry.is_dir())
    return _mirror(root / steps[0], directory, folder / steps[0]) if steps else folder


def _pop_origin(manifest: Manifest, directory: Path) -> Path | None:
    text = manifest.annotations.pop(_ORIGIN, "")
    for part in parsable_manifests("origin", str(text)):
        if path := nested_value(part.value, "path") or nested_value(part.value, "configuredIn"):
            return real_path(directory / str(path))
    return None


def _find_program() -> list[str]:
    for name, subcommand in _PROGRAMS.items():
        if program := shutil.which(name):
            return [program, subcommand]
    raise BuildError("neither kustomize nor kubectl is on PATH")


def _run_kustomize(program: list[str], directory: Path) -> subprocess.CompletedProcess[bytes]:
    # Flux also allows files outside the kustomization's directory.
    command = [*program, "--load-restrictor", "LoadRestrictionsNone", str(directory)]
    try:
        return subprocess.run(  # noqa: S603 - no shell, and the directory is an absolute path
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
