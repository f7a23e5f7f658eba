"""Builds the unmodified Dockerfiles with buildah, and writes the images to a folder as archives.

No image registry is needed. The base images are stand-ins, extracted from Debian 13 packages like
the real runtime base. Run this with private mounts: buildah's storage is a tmpfs over /var/lib.
"""

import os
import shutil
import subprocess
import sys
import zipfile
import zlib
from pathlib import Path
from typing import Final

from cluster.release import VERSION
from tools import ROOT
from tools.binaries.cache import cache_folder, locked, say
from tools.nodes.shell import run

USHER: Final = f"registry.example.com/usher:{VERSION}"
RESPONDER: Final = "db-responder:1"
PAUSE: Final = "registry.k8s.io/pause:3.10"
"""The names are those of the quick start and the examples, which can then be applied unchanged."""

_RUNTIME: Final = "base-files libpython3.13-stdlib libstdc++6 netbase python3-minimal tzdata"
_BUILD: Final = f"{_RUNTIME} catatonit coreutils dash findutils grep python3-pip-whl"
_WORK: Final = Path("/var/lib")
_CERTIFICATES: Final = "/etc/ssl/certs"
_PIP_VARIABLES: Final = ("PIP_INDEX_URL", "PIP_DEFAULT_TIMEOUT")


def main(target: Path) -> None:
    runtime, build = _debian("runtime", _RUNTIME), _debian("build", _BUILD)
    say("building the images")
    run(f"mount -t tmpfs tmpfs {_WORK}")
    _commit(_runtime_base(runtime))
    pip = {name: os.environ[name] for name in _PIP_VARIABLES if name in os.environ}
    pip["PIP_CERT"] = f"{_CERTIFICATES}/ca-certificates.crt"
    _commit(_build_base(build), *(f"--env={name}={value}" for name, value in pip.items()))
    _commit(_pause(), '--entrypoint=["/catatonit", "-P"]', "--user=65535")
    bases = ("--build-arg=BUILD_IMAGE=build", "--build-arg=RUNTIME_IMAGE=runtime")
    _build("usher", "Dockerfile", *bases)
    _build("responder", "examples/responder.Dockerfile", "--from=build")
    for local, name in (("usher", USHER), ("responder", RESPONDER), ("pause", PAUSE)):
        _buildah("push", "--quiet", local, f"docker-archive:{target / local}.tar:{name}")


def _debian(name: str, packages: str) -> Path:
    """Return a cached archive of the packages and their dependencies."""
    archive = cache_folder() / f"trixie-{name}-{zlib.crc32(packages.encode()):08x}.tar"
    with locked(archive):
        if not archive.exists():
            say(f"downloading Debian packages for the {name} base (only once)")
            # mmdebstrap ignores the machine's APT configuration, which may name a proxy.
            dump = subprocess.check_output(
                ["apt-config", "dump", "--no-empty", "Acquire"], text=True
            )
            options = "\n".join(line for line in dump.splitlines() if "IndexTargets" not in line)
            partial = archive.with_suffix(".partial.tar")
            command = ["mmdebstrap", "--quiet", "--variant=extract", f"--include={packages}"]
            subprocess.run([*command, f"--aptopt={options}", "trixie", partial], check=True)
            partial.rename(archive)
    return archive


def _extract(archive: Path, name: str) -> Path:
    root = _WORK / name
    root.mkdir()
    subprocess.run(["tar", "-xf", archive, "-C", root, "--exclude=./usr/share/doc"], check=True)
    return root


def _runtime_base(archive: Path) -> Path:
    """Stand in for distroless: Python is the only program."""
    root = _extract(archive, "runtime")
    for program in (*root.glob("usr/bin/*"), *root.glob("usr/sbin/*")):
        if not program.name.startswith("python3"):
            program.unlink()
    (root / "etc/passwd").write_text("nonroot:x:65532:65532::/home/nonroot:/sbin/nologin\n")
    return root


def _build_base(archive: Path) -> Path:
    """Stand in for python:slim: a shell, and Python with pip in /usr/local/bin."""
    root = _extract(archive, "build")
    programs = root / "usr/local/bin"
    programs.mkdir(parents=True, exist_ok=True)
    (root / "usr/bin/python3.13").rename(programs / "python3.13")
    (programs / "python").symlink_to("python3.13")
    (programs / "pip").write_text('#!/bin/sh\nexec python -m pip "$@"\n')
    (programs / "pip").chmod(0o755)
    (root / "usr/lib/python3.13/EXTERNALLY-MANAGED").unlink()
    (wheel,) = root.glob("usr/share/python-wheels/pip-*.whl")
    with zipfile.ZipFile(wheel) as files:
        files.extractall(root / "usr/local/lib/python3.13/dist-packages")
    return root


def _pause() -> Path:
    """Stand in for the pause image with catatonit, a static program that has a pause mode."""
    root = _WORK / "pause"
    root.mkdir()
    shutil.copy(_WORK / "build/usr/bin/catatonit", root)
    return root


def _commit(root: Path, *configuration: str) -> None:
    container = _buildah("from", "scratch")
    _buildah("add", "--quiet", container, str(root), "/")
    _buildah("config", "--env=PATH=/usr/local/bin:/usr/bin", *configuration, container)
    _buildah("commit", "--quiet", "--rm", container, root.name)


def _build(name: str, file: str, *flags: str) -> None:
    network = ("--network=host", f"--volume={_CERTIFICATES}:{_CERTIFICATES}:ro")
    options = ("--isolation=chroot", "--pull-never", f"--file={ROOT / file}", f"--tag={name}")
    _buildah("build", *network, *options, *flags, str(ROOT))


def _buildah(*arguments: str) -> str:
    storage = (f"--root={_WORK}/images", f"--runroot={_WORK}/state", "--storage-driver=overlay")
    done = subprocess.run(
        ["buildah", *storage, *arguments],
        env=os.environ | {"TMPDIR": str(_WORK)},
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        sys.exit(f"error: buildah {arguments[0]} failed:\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
