"""Installs a Python from conda-forge. .ci/run uses it for each of its environments."""

import argparse
import asyncio
import os
import re
import sys
import tomllib
from pathlib import Path

import rattler
from rattler.exceptions import GatewayError, InstallerError, SolverError

from tools import ROOT
from tools.binaries.packages import CHANNEL


def oldest_version() -> str:
    pyproject = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    return pyproject["project"]["requires-python"].removeprefix(">=")


def image_version() -> str:
    dockerfile = (ROOT / "Dockerfile").read_text(encoding="utf-8")
    return re.search(r"^FROM \S*/python:(3\.\d+)", dockerfile, re.MULTILINE)[1]


def requirement(version: str) -> str:
    """Return conda's requirement for ``oldest``, ``image``, ``newest`` or a minor version."""
    if version == "newest":
        return f"python >={oldest_version()}"
    minor = {"oldest": oldest_version(), "image": image_version()}.get(version, version)
    return f"python {minor}.*"


async def install(version: str, prefix: Path) -> None:
    records = await rattler.solve(
        [CHANNEL], [requirement(version)], virtual_packages=rattler.VirtualPackage.detect()
    )
    await rattler.install(records, prefix, show_progress=False)
    (python,) = (record for record in records if record.name.normalized == "python")
    print(f"installed Python {python.version} ({python.build}) for the version '{version}'")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.pythons", description=__doc__)
    parser.add_argument("version", help="oldest, image, newest, or a minor version such as 3.15")
    parser.add_argument("prefix", type=Path, help="the directory to install into")
    arguments = parser.parse_args()
    try:
        asyncio.run(install(arguments.version, arguments.prefix.resolve()))
    except (GatewayError, InstallerError, SolverError) as error:
        message = f"error: cannot install the Python version '{arguments.version}': {error}"
        print(message, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    exit_code = main()
    sys.stdout.flush()
    # On a busy machine, a thread of rattler still runs when Python shuts down, and crashes it.
    os._exit(exit_code)
