"""Everything except the servers and certificate issuing works without Unix-only modules."""

import json
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Final

import pytest
from packaging.requirements import Requirement

from tests.builders.yaml_manifests import REQUEST
from tests.examples.shell import ROOT

_MISSING: Final = ("fcntl", "grp", "pwd", "resource", "termios", "uvloop")
_PROGRAM: Final = f"""
import sys

class Missing:
    def find_spec(self, name, path=None, target=None):
        if name in {_MISSING}:
            raise ModuleNotFoundError(f"No module named {{name!r}}", name=name)

for name in {_MISSING}:
    sys.modules.pop(name, None)
sys.meta_path.insert(0, Missing())
from cli.main import main
main()
"""


def _usher(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-c", _PROGRAM, *arguments],
        cwd=folder,
        env={"PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
    )


def test_validate_works_without_unix_only_modules(tmp_path: Path) -> None:
    (tmp_path / "request.yaml").write_text(REQUEST, encoding="utf-8")
    # This key belongs to another command, so all commands are imported to recognize it.
    (tmp_path / "usher.yaml").write_text("drain-seconds: 5\n", encoding="utf-8")
    run = _usher(tmp_path, "validate", "-f", "request.yaml", "--config", "usher.yaml", "-o", "json")
    assert run.returncode == 0, run.stderr
    assert json.loads(run.stdout)


@pytest.mark.parametrize(
    ("arguments", "missing"),
    [
        (("controller",), "uvloop"),
        (("certs", "issue", "--dir", "d", "--name", "localhost"), "fcntl"),
        (("serve", "--self-signed", "--offline", "--port", "0", "--health-port", "0"), "resource"),
    ],
)
@pytest.mark.slow
def test_unix_only_commands_exit_2_and_name_the_supported_platforms(
    tmp_path: Path, arguments: tuple[str, ...], missing: str
) -> None:
    run = _usher(tmp_path, *arguments)
    assert run.returncode == 2
    assert f"Error: this needs Linux or macOS: {missing} is unavailable\n" in run.stderr


def test_no_unix_only_dependency_is_required_on_windows() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    wanted = {
        requirement.name
        for requirement in map(Requirement, project["dependencies"])
        if requirement.marker is None or requirement.marker.evaluate({"sys_platform": "win32"})
    }
    assert "pyyaml" in wanted
    assert not wanted & set(_MISSING)
