"""``make release``: one folder with all that is published, built and tried out."""

import shutil
import subprocess
from pathlib import Path

import click

from tools.release.artefacts import build, files, has_engine, image_command, run
from tools.release.checks import CheckError, check
from tools.release.publishing import Targets, publish, sign
from tools.release.sources import ROOT, complaints, notes


@click.command()
@click.argument("version")
@click.option("--url", default="https://example.com/releases", help="Where the folder will be.")
@click.option("--engine", default="docker", help="Builds the image; needs buildx.")
@click.option("--key", default="", help="cosign's key, or 'identity' to sign without one.")
@click.option("--registry", default="", help="Push image and chart to this registry and path.")
@click.option("--index", default="", help="Upload the wheels to this package index.")
def command(version: str, url: str, engine: str, key: str, registry: str, index: str) -> None:
    """Build, check and sign VERSION in build/release, and publish it where one is told."""
    targets = Targets(registry.rstrip("/"), index)
    is_published = targets != Targets()
    _refuse(list(complaints(version)) + (_not_final(version) if is_published else []))
    has_images = has_engine(engine)
    if registry and not has_images:
        _refuse([f"--registry {registry}: there is no image without {engine} buildx, which fails"])
    folder = ROOT / "build" / "release" / version
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    try:
        build(folder, version, url, targets.registry)
        check(folder)
        if key:
            sign(folder, key)
        if has_images and not registry:
            _image(folder, version, engine)
        publish(folder, version, targets, engine=engine, key=key)
    except CheckError as error:
        raise click.ClickException(f"what was built does not work: {error}") from None
    except subprocess.CalledProcessError as error:
        raise click.ClickException(f"{error}\n{error.stderr or ''}") from None
    for path in files(folder):
        click.echo(f"{path.relative_to(ROOT)}  {path.stat().st_size / 1024:.0f} KiB")
    if not has_images:
        click.echo(f"left out: the image; '{engine} buildx' finds no container engine")
    if not key:
        click.echo("not signed: no KEY")
    if not is_published:
        click.echo("not published: no REGISTRY and no INDEX")


def _image(folder: Path, version: str, engine: str) -> None:
    output = f"type=oci,dest={folder / f'usher-image-{version}.tar'}"
    run(image_command(engine, version, output, folder / "image.json"))


def _not_final(version: str) -> list[str]:
    """What must not be published, though it may be built."""
    found = []
    if run(["git", "status", "--porcelain"]):
        found.append("the work tree has changes that are not committed")
    if f"v{version}" not in run(["git", "tag", "--points-at", "HEAD"]).split():
        found.append(f"the commit has no tag v{version}")
    if not notes((ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), version)[1]:
        found.append(f"CHANGELOG.md has no heading [{version}]")
    return found


def _refuse(reasons: list[str]) -> None:
    if reasons:
        raise click.ClickException("\n  ".join(["this is no release yet:", *reasons]))


if __name__ == "__main__":
    command()
