"""The plugin that krew installs: its manifest fits its archive, and the archive runs usher."""

import hashlib
import os
import re
import subprocess
from pathlib import Path
from typing import Any, Final

import pytest
import yaml

from tools.krew.build import build

URL: Final = "https://example.com/releases/v1"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("krew")
    build(folder, f"{URL}/")
    return folder


@pytest.fixture
def unpacked(folder: Path, tmp_path: Path) -> Path:
    (archive,) = folder.glob("*.tar.gz")
    subprocess.run(["tar", "-xzf", archive], cwd=tmp_path, check=True)
    return tmp_path


def test_manifest_passes_krews_validation(folder: Path, unpacked: Path) -> None:
    """What ``ValidatePlugin`` of krew asks for (internal/index/validation/validate.go)."""
    manifest: dict[str, Any] = yaml.safe_load((folder / "usher.yaml").read_text())
    assert manifest["apiVersion"] == "krew.googlecontainertools.github.com/v1alpha2"
    assert (manifest["kind"], manifest["metadata"]["name"]) == ("Plugin", "usher")
    spec = manifest["spec"]
    assert re.fullmatch(r"v\d+\.\d+\.\d+(-[\w.]+)?", spec["version"])
    assert 0 < len(spec["shortDescription"]) <= 50
    (platform,) = spec["platforms"]
    archive = folder / platform["uri"].removeprefix(f"{URL}/")
    assert platform["sha256"] == hashlib.sha256(archive.read_bytes()).hexdigest()
    assert os.access(unpacked / platform["bin"], os.X_OK)
    assert (unpacked / "LICENSE").is_file()


def test_prerelease_has_a_semantic_version(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    project = tmp_path / "project"
    (project / "requirements").mkdir(parents=True)
    for name in ("LICENSE", "kube_usher.py", "requirements/runtime.txt"):
        (project / name).touch()
    version = "1.2.0-rc.1"
    (project / "pyproject.toml").write_text(f'[project]\nname="kube-usher"\nversion="{version}"')
    monkeypatch.setattr("tools.krew.build._ROOT", project)
    monkeypatch.setattr("tools.krew.build.VERSION", version)
    manifest = yaml.safe_load(build(tmp_path / "krew", URL).read_text())
    assert manifest["spec"]["version"] == "v1.2.0-rc.1"


def test_plugin_installs_into_a_path_with_a_space(unpacked: Path, tmp_path: Path) -> None:
    """Python is a stub, whose virtual environment has programs that print their arguments."""
    python = tmp_path / "python"
    python.write_text(
        '#!/bin/sh\n[ "$1" = -m ] || exit 0\nmkdir -p "$4/bin" && cd "$4/bin"\n'
        """printf '#!/bin/sh\\necho "$@"\\n' | tee pip > kubectl-usher && chmod +x *\n"""
    )
    python.chmod(0o755)
    home = tmp_path / "Jane Doe"
    variables = {"PATH": os.environ["PATH"], "HOME": str(home), "USHER_PYTHON": str(python)}
    output = subprocess.check_output(
        [unpacked / "kubectl-usher", "status"], env=variables, text=True
    )
    assert re.fullmatch(r".*requirements\.txt\n.*\.whl\nstatus\n", output)


def test_plugin_runs_from_its_cached_virtual_environment(unpacked: Path, tmp_path: Path) -> None:
    """An existing environment is reused. Its creation by pip is not tested."""
    (wheel,) = unpacked.glob("*.whl")
    environment = tmp_path / "cache" / "usher" / wheel.stem
    program = environment / "bin" / "kubectl-usher"
    program.parent.mkdir(parents=True)
    program.write_text('#!/bin/sh\necho "$@"\n')
    program.chmod(0o755)
    (environment / "ready").touch()
    link = tmp_path / "linked"
    link.symlink_to(unpacked / "kubectl-usher")  # as krew does
    variables = {"PATH": os.environ["PATH"], "XDG_CACHE_HOME": str(tmp_path / "cache")}
    run = subprocess.run(
        [link, "status", "-A"], env=variables, capture_output=True, text=True, check=True
    )
    assert run.stdout == "status -A\n"


def test_unsupported_python_exits_2_with_a_hint(unpacked: Path, tmp_path: Path) -> None:
    variables = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "USHER_PYTHON": "false"}
    run = subprocess.run(
        [unpacked / "kubectl-usher"], env=variables, capture_output=True, text=True, check=False
    )
    assert run.returncode == 2
    assert "name it by USHER_PYTHON" in run.stderr
