"""``make playground`` stops at once on a platform that lacks the cluster's binaries."""

import platform
import subprocess
import sys

import pytest

from tools import ROOT
from tools.binaries.cache import ASSETS_VARIABLE
from tools.binaries.packages import PREBUILT
from tools.playground.platforms import CLUSTER_BINARIES, check_platform


def _pretend(monkeypatch: pytest.MonkeyPatch, system: str, machine: str) -> None:
    monkeypatch.setattr(platform, "system", lambda: system)
    monkeypatch.setattr(platform, "machine", lambda: machine)
    monkeypatch.delenv(ASSETS_VARIABLE, raising=False)


@pytest.mark.parametrize(
    ("system", "machine", "missing"),
    [
        ("Linux", "aarch64", "etcd-1.30, kube-apiserver-1.30, "),
        ("Darwin", "arm64", "etcd-1.30."),
        ("Darwin", "x86_64", "kube-apiserver-1.30, "),
    ],
)
def test_unsupported_platform_is_told_what_it_lacks(monkeypatch, system, machine, missing):
    _pretend(monkeypatch, system, machine)
    with pytest.raises(SystemExit) as stopped:
        check_platform()
    assert f"For {system} on {machine}, conda-forge lacks: {missing}" in str(stopped.value)


def test_supplied_binary_replaces_a_missing_package(monkeypatch, tmp_path):
    _pretend(monkeypatch, "Darwin", "x86_64")
    monkeypatch.setenv(ASSETS_VARIABLE, str(tmp_path))
    (tmp_path / "kube-apiserver-1.30").touch(mode=0o755)
    with pytest.raises(SystemExit, match="lacks: kube-controller-manager"):
        check_platform()


def test_linux_on_x86_64_passes_without_any_installed_package():
    script = (
        "import platform, runpy; platform.system = lambda: 'Linux'; "
        "platform.machine = lambda: 'x86_64'; "
        "runpy.run_module('tools.playground.platforms', run_name='__main__')"
    )
    command = [sys.executable, "-S", "-c", script]
    run = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert (run.returncode, run.stderr) == (0, "")


def test_platforms_were_looked_up_for_the_pinned_versions():
    """After a change of version, read its recipe, and update the table and the manual."""
    assert {PREBUILT[name][0].version for name in CLUSTER_BINARIES} == {"3.4.16", "1.30.3"}
