"""Installs the image's version of Python from conda-forge, for .ci/run and the tests' images."""

import argparse
import asyncio
import os
import re
import sys
from pathlib import Path

import rattler
from rattler.exceptions import GatewayError, InstallerError, SolverError

from tools import ROOT
from tools.binaries.packages import CHANNEL


def image_version() -> str:
    dockerfile = (ROOT / "Dockerfile").read_text(encoding="utf-8")
    return re.search(r"^FROM \S*/python:(3\.\d+)", dockerfile, re.MULTILINE)[1]


async def install(prefix: Path) -> None:
    records = await rattler.solve(
        [CHANNEL], [f"python {image_version()}.*"], virtual_packages=rattler.VirtualPackage.detect()
    )
    await rattler.install(records, prefix, show_progress=False)
    (python,) = (record for record in records if record.name.normalized == "python")
    print(f"installed Python {python.version} ({python.build})")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.conda_python", description=__doc__)
    parser.add_argument("prefix", type=Path, help="the directory to install into")
    arguments = parser.parse_args()
    try:
        asyncio.run(install(arguments.prefix.resolve()))
    except (GatewayError, InstallerError, SolverError) as error:
        print(f"error: cannot install Python {image_version()}: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    exit_code = main()
    sys.stdout.flush()
    # On a busy machine, a thread of rattler still runs when Python shuts down, and crashes it.
    os._exit(exit_code)
