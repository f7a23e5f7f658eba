"""One release, built as ``make release`` does, without a container engine."""

import hashlib
import os
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Final

import pytest
import yaml

from cluster.release import VERSION
from tools.generate.rendering import helm_path
from tools.release.artefacts import CHECKSUMS, PYTHON, build, files
from tools.release.checks import CheckError, check
from tools.release.publishing import Targets, publish, sign

pytestmark = pytest.mark.slow

REGISTRY: Final = "registry.example.com/team"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    helm_path()  # or there is nothing to package the chart with
    folder = tmp_path_factory.mktemp("release")
    build(folder, VERSION, "https://example.com/releases", REGISTRY)
    return folder


def test_release_has_every_artifact_with_its_checksum(folder: Path) -> None:
    names = {str(path.relative_to(folder)) for path in files(folder)}
    assert names == {
        CHECKSUMS,
        "RELEASE_NOTES.md",
        f"kubectl-usher-{VERSION}.tar.gz",
        f"python/kube_usher-{VERSION}-py3-none-any.whl",
        f"python/kube_usher-{VERSION}.tar.gz",
        f"python/usher_responder-{VERSION}-py3-none-any.whl",
        f"python/usher_responder-{VERSION}.tar.gz",
        f"usher-{VERSION}.cdx.json",
        f"usher-{VERSION}.tgz",
        "usher.yaml",
    }
    lines = (folder / CHECKSUMS).read_text().splitlines()
    sums = {name: digest for digest, name in (line.split("  ") for line in lines)}
    assert sums.keys() == names - {CHECKSUMS}
    for name, digest in sums.items():
        assert hashlib.sha256((folder / name).read_bytes()).hexdigest() == digest


def test_wheels_and_chart_install(folder: Path) -> None:
    check(folder)


def test_release_check_detects_a_broken_wheel(folder: Path, tmp_path: Path) -> None:
    (tmp_path / PYTHON).mkdir()
    (tmp_path / PYTHON / f"kube_usher-{VERSION}-py3-none-any.whl").write_bytes(b"broken")
    with pytest.raises(CheckError, match="kube_usher"):
        check(tmp_path)


def test_packaged_chart_lists_its_image_crds_and_changes(folder: Path, tmp_path: Path) -> None:
    subprocess.run(["tar", "-xzf", folder / f"usher-{VERSION}.tgz"], cwd=tmp_path, check=True)
    chart = tmp_path / "usher"
    assert yaml.safe_load((chart / "values.yaml").read_bytes())["image"]["registry"] == REGISTRY
    assert "](../" not in (chart / "README.md").read_text(encoding="utf-8")
    annotations = yaml.safe_load((chart / "Chart.yaml").read_bytes())["annotations"]
    told = {
        name.partition("/")[2]: yaml.safe_load(text)
        for name, text in annotations.items()
        if name.startswith("artifacthub.io/")
    }
    assert [each["image"] for each in told["images"]] == [f"{REGISTRY}/usher:{VERSION}"]
    assert {each["name"] for each in told["crds"]} == {
        path.stem for path in (chart / "files" / "crds").iterdir()
    }
    kinds = {"added", "changed", "deprecated", "removed", "fixed", "security"}
    assert {each["kind"] for each in told["changes"]} <= kinds
    lines = (folder / "RELEASE_NOTES.md").read_text(encoding="utf-8").splitlines()
    assert len(told["changes"]) == sum(line.startswith("- ") for line in lines) > 0


def test_checksums_are_signed(
    folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A stub records cosign's arguments. Nothing is really signed."""
    (tmp_path / "cosign").write_text(f'#!/bin/sh\necho "$@" >> {tmp_path}/calls\n')
    (tmp_path / "cosign").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    sign(folder, "cosign.key")
    sign(folder, "identity")
    sums = folder / CHECKSUMS
    assert (tmp_path / "calls").read_text().splitlines() == [
        f"sign-blob --yes --key=cosign.key --bundle={sums}.sigstore.json {sums}",
        f"sign-blob --yes --bundle={sums}.sigstore.json {sums}",
    ]


def test_pushed_image_and_chart_are_signed_by_digest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The programs are stubs."""
    stubs = {
        "engine": f"""echo '{{"containerimage.digest": "sha256:1"}}' > {tmp_path}/image.json""",
        "helm": "echo Pushed: usher >&2; echo Digest: sha256:2 >&2",
        "cosign": f'echo "$@" >> {tmp_path}/calls',
    }
    for name, script in stubs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr("tools.release.publishing.binary_path", tmp_path.joinpath)
    (tmp_path / f"usher-{VERSION}.tgz").touch()
    publish(tmp_path, VERSION, Targets(REGISTRY), engine="engine", key="identity")
    assert (tmp_path / "calls").read_text().splitlines() == [
        f"sign --yes {REGISTRY}/usher@sha256:1",
        f"sign --yes {REGISTRY}/charts/usher@sha256:2",
    ]


def test_packages_are_uploaded_to_the_configured_index(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("UV_PUBLISH_TOKEN", "secret")
    with _index() as (url, uploads):
        publish(folder, VERSION, Targets(index=url), engine="docker", key="")
    for path in files(folder / PYTHON):
        assert any(path.name.encode() in upload for upload in uploads), path.name
    assert len(uploads) == 4


@contextmanager
def _index() -> Iterator[tuple[str, list[bytes]]]:
    """A package index that takes everything; its URL, and what it was sent."""
    uploads: list[bytes] = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            uploads.append(self._body())
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def _body(self) -> bytes:
            if length := self.headers["Content-Length"]:
                return self.rfile.read(int(length))
            parts = []
            while size := int(self.rfile.readline(), 16):
                parts.append(self.rfile.read(size))
                self.rfile.readline()
            self.rfile.readline()
            return b"".join(parts)

        def log_message(self, *_: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Handler)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    try:
        yield f"http://127.0.0.1:{server.server_port}/legacy/", uploads
    finally:
        server.shutdown()
        thread.join()
        server.server_close()
