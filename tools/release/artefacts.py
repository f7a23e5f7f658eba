"""Builds what is published into a folder."""

import hashlib
import json
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from hatchling.builders.sdist import SdistBuilder
from hatchling.builders.wheel import WheelBuilder
from uv import find_uv_bin

from tools.binaries import binary_path
from tools.krew.build import build as build_plugin
from tools.release.chart import PLATFORMS, prepare
from tools.release.sources import ROOT, notes

CHECKSUMS: Final = "SHA256SUMS"
PYTHON: Final = "python"
"""The folder of what goes to a package index."""
NOTES: Final = "RELEASE_NOTES.md"
UV: Final = find_uv_bin()


def files(folder: Path) -> list[Path]:
    """All files of a release."""
    # Builders of Python packages leave a .gitignore behind.
    return [path for path in sorted(folder.rglob("[!.]*")) if path.is_file()]


def run(command: Sequence[str | Path]) -> str:
    """What ``command`` prints, run in the repository. Raises CalledProcessError."""
    done = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True)  # noqa: S603 - ours
    return done.stdout


def build(folder: Path, version: str, url: str, registry: str = "") -> None:
    """Write packages, chart, plugin, bill of materials, notes and checksums into ``folder``.

    ``url`` is where the folder will be found: krew's manifest names it. ``registry`` is where the
    image will be: the chart takes it from there unless its user says otherwise.
    """
    for project in (ROOT, ROOT / "sdk"):
        for builder in (WheelBuilder, SdistBuilder):
            list(builder(str(project)).build(directory=str(folder / PYTHON)))
    text, _ = notes((ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), version)
    with tempfile.TemporaryDirectory() as temporary:
        chart = prepare(Path(temporary), version, text, registry)
        run([binary_path("helm"), "package", chart, "--destination", folder])
    build_plugin(folder, url)
    run(["make", "sbom"])
    bill = json.loads((ROOT / "build" / "sbom.cdx.json").read_bytes())
    bill["metadata"]["component"]["version"] = version
    (folder / f"usher-{version}.cdx.json").write_text(json.dumps(bill, indent=2), encoding="utf-8")
    (folder / NOTES).write_text(text, encoding="utf-8")
    lines = [
        f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.relative_to(folder)}\n"
        for path in files(folder)
    ]
    (folder / CHECKSUMS).write_text("".join(lines), encoding="utf-8")


def has_engine(engine: str) -> bool:
    """Whether images can be built here, for several architectures at once."""
    try:
        run([engine, "buildx", "inspect", "--bootstrap"])
    except OSError, subprocess.CalledProcessError:
        return False
    return True


def image_command(engine: str, version: str, target: str, metadata: Path) -> list[str]:
    """Builds the image for all platforms, with its provenance and its bill of materials.

    ``target`` is an ``--output`` of buildx; ``metadata`` gets the digest.
    """
    arguments = {
        "VERSION": version,
        "REVISION": run(["git", "rev-parse", "HEAD"]).strip(),
        "SOURCE_DATE_EPOCH": run(["git", "log", "-1", "--format=%ct"]).strip(),
    }
    return [
        *(engine, "buildx", "build", f"--platform={','.join(PLATFORMS)}"),
        *(f"--build-arg={name}={value}" for name, value in arguments.items()),
        *("--provenance=mode=max", "--sbom=true"),
        *(f"--output={target}", f"--metadata-file={metadata}", "."),
    ]
