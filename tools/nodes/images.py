"""Builds the unmodified Dockerfiles with buildah, and writes the images to a folder as archives.

No image registry is needed. The base images are stand-ins, made of Debian 13 packages and
conda-forge's Python. Run this with private mounts: buildah's storage is a tmpfs over /var/lib.
"""

import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path
from typing import Final

from cluster.release import VERSION
from tools import ROOT
from tools.binaries.cache import say
from tools.conda_python import image_version
from tools.nodes._stand_ins import WORK, buildah, commit, debian_archive, export, extract, prepare

USHER: Final = f"registry.example.com/usher:{VERSION}"
RESPONDER: Final = "db-responder:1"
PAUSE: Final = "registry.k8s.io/pause:3.10"
"""The names are those of the quick start and the examples, which can then be applied unchanged."""

_RUNTIME: Final = "base-files libssl3t64 libstdc++6 libzstd1 netbase tzdata zlib1g"
_BUILD: Final = (
    f"{_RUNTIME} catatonit coreutils dash findutils libbz2-1.0 libexpat1 libffi8 liblzma5 libmpdec4"
)
_CERTIFICATES: Final = "/etc/ssl/certs"
_PIP_VARIABLES: Final = ("PIP_INDEX_URL", "PIP_DEFAULT_TIMEOUT")


def main(target: Path) -> None:
    runtime, build = debian_archive("runtime", _RUNTIME), debian_archive("build", _BUILD)
    say("building the images")
    prepare()
    commit(_runtime_base(runtime))
    pip = {name: os.environ[name] for name in _PIP_VARIABLES if name in os.environ}
    pip["PIP_CERT"] = f"{_CERTIFICATES}/ca-certificates.crt"
    commit(_build_base(build), *(f"--env={name}={value}" for name, value in pip.items()))
    commit(_pause(), '--entrypoint=["/catatonit", "-P"]', "--user=65535")
    bases = ("--build-arg=BUILD_IMAGE=build", "--build-arg=RUNTIME_IMAGE=runtime")
    _build("usher", "Dockerfile", *bases)
    _build("responder", "examples/responder.Dockerfile", "--from=build")
    for local, name in (("usher", USHER), ("responder", RESPONDER), ("pause", PAUSE)):
        export(local, name, target)


def _runtime_base(archive: Path) -> Path:
    """Stand in for distroless: libraries, but no program."""
    root = extract(archive, "runtime")
    for program in (*root.glob("usr/bin/*"), *root.glob("usr/sbin/*")):
        program.unlink()
    (root / "etc/passwd").write_text("nonroot:x:65532:65532::/home/nonroot:/sbin/nologin\n")
    return root


def _build_base(archive: Path) -> Path:
    """Stand in for python:slim: a shell, and Python with pip in /usr/local.

    The libraries that come with conda-forge's Python are left out, so that it loads Debian's.
    """
    root, version = extract(archive, "build"), image_version()
    name, source, local = f"python{version}", _conda_python(), root / "usr/local"
    for folder in ("bin", "lib"):
        (local / folder).mkdir(parents=True, exist_ok=True)
    shutil.copy(source / "bin" / name, local / "bin")
    # This Python is linked statically, but the Dockerfile copies the real base's library.
    (local / f"lib/lib{name}.so.1.0").touch()
    library = local / "lib" / name
    shutil.copytree(source / "lib" / name, library, ignore=shutil.ignore_patterns("__pycache__"))
    (local / "bin/python").symlink_to(name)
    (local / "bin/pip").write_text('#!/bin/sh\nexec python -m pip "$@"\n')
    (local / "bin/pip").chmod(0o755)
    (wheel,) = library.glob("ensurepip/_bundled/pip-*.whl")
    with zipfile.ZipFile(wheel) as files:
        files.extractall(library / "site-packages")
    return root


def _conda_python() -> Path:
    prefix = WORK / "python"
    subprocess.run([sys.executable, "-m", "tools.conda_python", prefix], check=True)
    return prefix


def _pause() -> Path:
    """Stand in for the pause image with catatonit, a static program that has a pause mode."""
    root = WORK / "pause"
    root.mkdir()
    shutil.copy(WORK / "build/usr/bin/catatonit", root)
    return root


def _build(name: str, file: str, *flags: str) -> None:
    network = ("--network=host", f"--volume={_CERTIFICATES}:{_CERTIFICATES}:ro")
    options = ("--isolation=chroot", "--pull-never", f"--file={ROOT / file}", f"--tag={name}")
    buildah("build", *network, *options, *flags, str(ROOT))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
