"""Downloading prebuilt binaries, from a channel on loopback."""

import hashlib
import json
import tarfile
import threading
from collections.abc import Iterator
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

import pytest
from rattler import Subdir

from tools.binaries import download
from tools.binaries.cache import CACHE_VARIABLE, BuildError, NoToolchainError, cache_folder
from tools.binaries.packages import Package

_FILE = "tool-1.0-0.tar.bz2"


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
        monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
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
