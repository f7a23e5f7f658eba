"""Downloading prebuilt binaries, from a channel on loopback."""

import hashlib
import json
import os
import socket
import subprocess
import sys
import tarfile
import threading
from collections.abc import Iterator
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path
from types import SimpleNamespace

import pytest
from rattler import Subdir

from tests.fakes.programs.refusing_proxy import refusing_proxy
from tests.patience import PATIENCE
from tools import ROOT
from tools.binaries import debian, download, network
from tools.binaries.cache import CACHE_VARIABLE, BuildError, NoToolchainError, cache_folder
from tools.binaries.packages import Package
from tools.controlplane.ports import HOST, free_port

_FILE = "tool-1.0-0.tar.bz2"
_CHILD = """
import sys
from tools.binaries import download
from tools.binaries.packages import Package
download.CHANNEL, download.PINNED_PLATFORM, *fields = sys.argv[1:]
download.downloaded(Package(*fields, megabytes=1))
"""


@pytest.fixture(autouse=True)
def _own_cache_and_no_proxy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "a cache"))
    monkeypatch.setenv(network.PROXIES_VARIABLE, "{}")
    monkeypatch.setattr(network, "_proxies", {})
    monkeypatch.setattr(network, "stall_seconds", PATIENCE)


@pytest.fixture
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Package]:
    folder = tmp_path / "channel" / str(Subdir.current())
    folder.mkdir(parents=True)
    (tmp_path / "tool").write_text("program")
    with tarfile.open(folder / _FILE, "w:bz2") as archive:
        archive.add(tmp_path / "tool", "bin/tool")
    sha256 = hashlib.sha256((folder / _FILE).read_bytes()).hexdigest()
    record = {"name": "tool", "version": "1.0", "build": "0", "build_number": 0, "sha256": sha256}
    (folder / "repodata.json").write_text(json.dumps({"packages": {_FILE: record}}))
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setattr(download, "CHANNEL", f"http://127.0.0.1:{server.server_port}/channel")
        monkeypatch.setattr(download, "PINNED_PLATFORM", folder.name)
        yield Package("tool", "1.0", "0.tar.bz2", sha256, 1)
        server.shutdown()


def test_package_is_downloaded_once(package: Package, capsys: pytest.CaptureFixture[str]) -> None:
    for _ in range(2):
        assert (download.downloaded(package) / "tool").read_text() == "program"
    assert capsys.readouterr().err.count("GET /") == 1


def test_wrong_checksum_installs_nothing(package: Package) -> None:
    with pytest.raises(BuildError, match=f"SHA-256 {package.sha256}, expected 000"):
        download.downloaded(package._replace(sha256="0" * 64))
    assert [each.suffix for each in cache_folder().iterdir()] == [".lock"]


def test_missing_package_is_unavailable(package: Package) -> None:
    with pytest.raises(NoToolchainError, match="cannot download tool 2"):
        download.downloaded(package._replace(version="2"))


def test_package_for_an_unpinned_platform_is_looked_up_in_the_channel_index(
    package: Package, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(download, "PINNED_PLATFORM", "another")
    pinned = package._replace(build="another.conda", sha256="0" * 64)
    assert (download.downloaded(pinned) / "tool").read_text() == "program"
    with pytest.raises(NoToolchainError, match="no build for"):
        download.downloaded(pinned._replace(version="3"))


def test_missing_package_is_requested_once_and_blocks_no_other(package, capsys):
    for _ in range(2):
        with pytest.raises(NoToolchainError, match="404"):
            download.downloaded(package._replace(version="2"))
    assert capsys.readouterr().err.count("GET /") == 1
    assert (download.downloaded(package) / "tool").exists()


@pytest.mark.parametrize("platform", [str(Subdir.current()), "another"], ids=["pinned", "unpinned"])
def test_silent_channel_times_out_once_for_all_packages(package, monkeypatch, platform):
    monkeypatch.setattr(network, "stall_seconds", 0.2)
    monkeypatch.setattr(download, "PINNED_PLATFORM", platform)
    with socket.create_server((HOST, 0)) as silent:
        monkeypatch.setattr(download, "CHANNEL", f"http://{HOST}:{silent.getsockname()[1]}/channel")
        with pytest.raises(NoToolchainError, match=r"is unreachable: no data for 0\.2 seconds"):
            download.downloaded(package)
    # Another attempt would be refused now, and fail with another message.
    with pytest.raises(NoToolchainError, match=r"cannot download other 1\.0: .* no data for"):
        download.downloaded(package._replace(name="other"))


def test_slow_download_is_not_a_stall(monkeypatch):
    monkeypatch.setattr(network, "stall_seconds", 10)
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(network, "time", clock)
    stall = network.StallDetector()
    clock.monotonic = lambda: 100
    stall.check(1)
    clock.monotonic = lambda: 105
    stall.check(1)
    clock.monotonic = lambda: 111
    with pytest.raises(TimeoutError, match="no data for 10 seconds"):
        stall.check(1)


def _download_in_child(package: Package) -> subprocess.CompletedProcess[str]:
    arguments = [download.CHANNEL, download.PINNED_PLATFORM, *package[:-1]]
    command = [sys.executable, "-c", _CHILD, *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.slow
def test_failure_is_shared_within_a_run_but_not_with_the_next(package, monkeypatch):
    with monkeypatch.context() as offline:
        offline.setattr(network, "_proxies", {"http_proxy": f"http://{HOST}:{free_port()}"})
        with pytest.raises(NoToolchainError, match="is unreachable"):
            download.downloaded(package)
    assert "is unreachable" in _download_in_child(package).stderr
    monkeypatch.delenv(network.RUN_VARIABLE)
    assert _download_in_child(package).returncode == 0


@pytest.mark.parametrize("variable", ["http_proxy", "HTTP_PROXY", "ALL_PROXY"])
def test_download_uses_a_proxy_that_is_no_longer_in_the_environment(package, monkeypatch, variable):
    before = dict(os.environ)
    with refusing_proxy() as proxy:
        monkeypatch.setattr(network, "_proxies", {variable: proxy.url})
        with pytest.raises(NoToolchainError, match="403"):
            download.downloaded(package)
    assert len(proxy.requests) == 1
    assert os.environ == before


def test_child_process_inherits_proxies_that_were_removed_after_the_import(monkeypatch):
    child = "from tools.binaries import network; print(network.download_environment()['ALL_PROXY'])"
    parent = (
        "import os, subprocess, sys, tools.binaries; del os.environ['ALL_PROXY']; "
        f"subprocess.run([sys.executable, '-c', {child!r}])"
    )
    monkeypatch.delenv(network.PROXIES_VARIABLE)
    monkeypatch.setenv("ALL_PROXY", "http://proxy.example.com")
    output = subprocess.check_output([sys.executable, "-c", parent], cwd=ROOT, text=True)
    assert output == "http://proxy.example.com\n"


@pytest.fixture
def programs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty directory that is the whole PATH."""
    folder = tmp_path / "bin"
    folder.mkdir()
    monkeypatch.setenv("PATH", str(folder))
    return folder


def _write_script(path: Path, script: str) -> None:
    path.write_text(f"#!/bin/sh\nPATH={os.defpath}\n{script}\n")
    path.chmod(0o755)


def test_debian_package_is_unavailable_without_apt(programs):
    with pytest.raises(NoToolchainError, match="promtool: this machine has no apt-get"):
        debian.unpacked("promtool")


def test_stalled_apt_is_stopped_and_not_run_again(programs, monkeypatch):
    monkeypatch.setattr(network, "stall_seconds", 0.2)
    _write_script(programs / "apt-get", "sleep 3600")
    with pytest.raises(NoToolchainError, match="no data for"):
        debian.unpacked("promtool")
    _write_script(programs / "apt-get", "exit 100")
    monkeypatch.setattr(network, "stall_seconds", PATIENCE)
    with pytest.raises(NoToolchainError, match="no data for"):
        debian.unpacked("promtool")
    monkeypatch.setattr(network, "_run", "the next run")
    with pytest.raises(NoToolchainError, match="apt-get failed"):
        debian.unpacked("promtool")


def test_apt_uses_the_captured_proxy_and_falls_back_to_the_older_package(programs, monkeypatch):
    monkeypatch.setattr(network, "_proxies", {"http_proxy": "http://proxy.example.com"})
    _write_script(programs / "apt-get", '[ "$4" = prometheus ] && echo "$http_proxy" > "$4.deb"')
    _write_script(programs / "dpkg-deb", 'mkdir -p usr/bin && cp "$2" usr/bin/promtool')
    assert debian.unpacked("promtool").read_text() == "http://proxy.example.com\n"
