"""Downloads a conda-forge package, verifies its checksum and unpacks its executables."""

import asyncio
import hashlib
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import BinaryIO

from rattler import Channel, Client, Gateway, Subdir
from rattler.exceptions import GatewayError
from rattler.package_streaming import download_to_writer, extract

from tools.binaries.cache import BuildError, NoToolchainError, cache_folder, locked, say
from tools.binaries.packages import CHANNEL, PINNED_PLATFORM, Package

_TIMEOUT_SECONDS = 900
_REPORT_BYTES = 10_000_000
_unavailable: dict[Package, Exception] = {}
"""Failed downloads are not retried, or every test would wait for the same timeout."""


def downloaded(package: Package) -> Path:
    """Return the directory with the package's executables, downloading it on first use."""
    target = cache_folder() / f"{package.name}-{package.version}-{package.sha256[:12]}"
    with locked(target):
        if not target.exists() and package not in _unavailable:
            try:
                # In a thread, because the caller may already be running an event loop.
                with ThreadPoolExecutor(1) as pool:
                    pool.submit(asyncio.run, _install(package, target)).result()
            except (OSError, RuntimeError, LookupError, GatewayError) as error:
                _unavailable[package] = error
    if not target.exists():
        cause = str(_unavailable[package]).partition("\n")[0]
        raise NoToolchainError(f"cannot download {package.name} {package.version}: {cause}")
    return target


async def _install(package: Package, target: Path) -> None:
    url, expected = await _locate(package)
    say(f"downloading {package.name} {package.version} ({package.megabytes} MB, only once)")
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        archive, unpacked = Path(scratch, url.rpartition("/")[2]), Path(scratch, "unpacked")
        with archive.open("w+b") as file:  # noqa: ASYNC230 - the loop has no other task
            client = Client(timeout=_TIMEOUT_SECONDS)
            await download_to_writer(client, url, _Progress(file, package))
            file.seek(0)
            found = hashlib.file_digest(file, "sha256").hexdigest()
        if found != expected:
            raise BuildError(f"{package.name} has the SHA-256 {found}, expected {expected}")
        extract(archive, unpacked)
        # Renamed last, so that an interrupted download never looks complete.
        (unpacked / "bin").rename(target)


async def _locate(package: Package) -> tuple[str, str]:
    """Return the URL and SHA-256. On other platforms the channel's index supplies both."""
    platform = str(Subdir.current())
    if platform == PINNED_PLATFORM:
        file = f"{package.name}-{package.version}-{package.build}"
        return f"{Channel(CHANNEL).base_url}{platform}/{file}", package.sha256
    spec = f"{package.name} =={package.version}"
    gateway = Gateway(cache_dir=cache_folder() / "index")
    for records in await gateway.query([CHANNEL], [platform], [spec], recursive=False):
        for record in records:
            return record.url, record.sha256.hex()
    raise LookupError(f"version {package.version} has no build for {platform}")


class _Progress:
    """A writer that reports every 10 MB."""

    def __init__(self, file: BinaryIO, package: Package) -> None:
        self._file = file
        self._package = package

    def write(self, chunk: bytes) -> int:
        written = self._file.write(chunk)
        if self._file.tell() % _REPORT_BYTES < written:
            say(f"  {self._file.tell() // 10**6} of {self._package.megabytes} MB")
        return written
