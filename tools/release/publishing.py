"""Signs what was built, and sends it where one is told. Nothing has a default address."""

import json
import re
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tools.binaries import binary_path
from tools.release.artefacts import CHECKSUMS, PYTHON, UV, files, image_command
from tools.release.sources import ROOT

IDENTITY: Final = "identity"
"""In place of a key: cosign asks an identity provider who is signing."""


@dataclass(frozen=True, slots=True)
class Targets:
    """Where to; "" leaves that out."""

    registry: str = ""
    """Of images and charts, with a path: registry.example.com/team."""
    index: str = ""
    """The URL by which a Python package index takes uploads."""


def sign(folder: Path, key: str) -> None:
    """Sign the checksums, and by them every file. ``key`` is cosign's, or :data:`IDENTITY`."""
    bundle = folder / f"{CHECKSUMS}.sigstore.json"
    _show("cosign", "sign-blob", *_by(key), f"--bundle={bundle}", folder / CHECKSUMS)


def publish(folder: Path, version: str, targets: Targets, *, engine: str, key: str) -> None:
    """Send image, chart and wheels to their targets, the image first: the chart names it."""
    if targets.registry:
        image = f"{targets.registry}/usher"
        metadata = folder / "image.json"
        output = f"type=image,name={image}:{version},push=true"
        _show(*image_command(engine, version, output, metadata))
        digest = json.loads(metadata.read_bytes())["containerimage.digest"]
        if key:
            _show("cosign", "sign", *_by(key), f"{image}@{digest}")
        (chart,) = folder.glob("usher-*.tgz")
        digest = _push_chart(chart, targets.registry)
        if key:
            _show("cosign", "sign", *_by(key), f"{targets.registry}/charts/usher@{digest}")
    if targets.index:
        _show(UV, "publish", f"--publish-url={targets.index}", *files(folder / PYTHON))


def _push_chart(chart: Path, registry: str) -> str:
    """Push the chart, and return its digest. Raises CalledProcessError."""
    command = [str(binary_path("helm")), "push", str(chart), f"oci://{registry}/charts"]
    done = subprocess.run(command, check=True, capture_output=True, text=True)  # noqa: S603 - ours
    (digest,) = re.findall(r"^Digest: (\S+)$", done.stdout + done.stderr, re.MULTILINE)
    return str(digest)


def _by(key: str) -> Sequence[str]:
    return ("--yes",) if key == IDENTITY else ("--yes", f"--key={key}")


def _show(*command: str | Path) -> None:
    """Run ``command``, which may ask questions. Raises CalledProcessError."""
    subprocess.run(command, cwd=ROOT, check=True)  # noqa: S603 - ours, and what the caller names
