"""The installed command beside other projects that use the same top-level package names."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PACKAGES = ("rules", "drain", "cluster", "webhook", "controller", "certs", "cli")


def launch(*path):
    return subprocess.run(
        [sys.executable, "-P", "-c", "from kube_usher import main; main()", "validate", "-"],
        input="{apiVersion: v1, kind: Pod}",
        env={**os.environ, "PYTHONPATH": os.pathsep.join(map(str, path))},
        capture_output=True,
        text=True,
        check=False,
    )


def test_packages_on_pythonpath_do_not_shadow_ours(tmp_path):
    for name in PACKAGES:
        (tmp_path / name).mkdir()
        (tmp_path / name / "__init__.py").write_text("raise SystemExit(1)")
    run = launch(tmp_path, ROOT)
    assert run.returncode == 0, run.stderr
    assert "0 errors" in run.stdout


@pytest.mark.parametrize("name", ["rules", "cli"])
def test_an_overwritten_package_is_named(tmp_path, name):
    shutil.copy(ROOT / "kube_usher.py", tmp_path)
    (tmp_path / name).mkdir()
    (tmp_path / name / "__init__.py").write_text("")
    run = launch(tmp_path, ROOT)
    assert run.returncode == 3
    assert f"replaced the package '{name}'" in run.stderr
    assert "pipx install" in run.stderr
