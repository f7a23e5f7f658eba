"""Installs PostgreSQL and Python 3.15 from conda-forge, and Patroni from PyPI."""

import asyncio
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import rattler
from rattler.exceptions import GatewayError, InstallerError

from tests.controlplane.availability import skip_or_fail
from tools.binaries.network import user_proxies
from tools.binaries.packages import CHANNEL


@user_proxies()
def install(prefix: Path) -> None:
    """Python is included because PostgreSQL refuses root, whose Python others may not read."""
    try:
        with ThreadPoolExecutor(1) as pool:
            pool.submit(asyncio.run, _create(prefix)).result()
    except (GatewayError, InstallerError) as error:
        skip_or_fail(f"PostgreSQL cannot be installed from conda-forge: {error}")
    requirements = Path(__file__).with_name("requirements.txt")
    subprocess.run([prefix / "bin/python", "-m", "ensurepip"], check=True)
    pip = [prefix / "bin/python", "-m", "pip"]
    subprocess.run([*pip, "install", "--quiet", "--no-deps", "-r", requirements], check=True)


async def _create(prefix: Path) -> None:
    records = await rattler.solve(
        [CHANNEL],
        ["postgresql ==17.10", "python ==3.15.1 *_cp315"],
        virtual_packages=rattler.VirtualPackage.detect(),
    )
    await rattler.install(records, prefix, show_progress=False)
