"""Builds the archive that krew installs, and its manifest: ``make krew URL=…``."""

import hashlib
import tarfile
import tempfile
from pathlib import Path
from string import Template
from typing import Final

import click
from hatchling.builders.wheel import WheelBuilder

from cluster.release import VERSION

_HERE: Final = Path(__file__).parent
_ROOT: Final = _HERE.parents[1]


def build(folder: Path, url: str) -> Path:
    """Write archive and manifest into ``folder``; returns the manifest.

    ``url`` is where the archive will be found, without its name.
    """
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as temporary:
        wheel = Path(next(WheelBuilder(str(_ROOT)).build(directory=temporary)))
        archive = folder / f"kubectl-usher-{VERSION}.tar.gz"
        with tarfile.open(archive, "w:gz") as tar:
            for file, name in (
                (wheel, wheel.name),
                (_HERE / "kubectl-usher", "kubectl-usher"),
                (_ROOT / "requirements" / "runtime.txt", "requirements.txt"),
                (_ROOT / "LICENSE", "LICENSE"),
            ):
                tar.add(file, name)
    manifest = folder / "usher.yaml"
    template = Template((_HERE / "usher.yaml").read_text())
    sha256 = hashlib.sha256(archive.read_bytes()).hexdigest()
    # krew requires a semantic version such as 1.2.0-rc.1, which the wheel spells 1.2.0rc1.
    values = {"version": VERSION, "url": url.rstrip("/"), "archive": archive.name, "sha256": sha256}
    manifest.write_text(template.substitute(values))
    return manifest


@click.command()
@click.argument("url")
def command(url: str) -> None:
    """Build the plugin, whose archive will be found at URL, into build/krew."""
    click.echo(build(_ROOT / "build" / "krew", url))


if __name__ == "__main__":
    command()
