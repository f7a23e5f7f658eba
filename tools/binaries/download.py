"""Downloads a conda-forge package, verifies its checksum and unpacks its executables."""

import asyncio
import hashlib
import io
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from rattler import Channel, Client, Gateway, Subdir
from rattler.exceptions import GatewayError
from rattler.package_streaming import download_to_writer, extract

from tools.binaries.cache import BuildError, NoToolchainError, cache_folder, locked, say
from tools.binaries.network import StallDetector, known_failure, remember_failure, user_proxies
from tools.binaries.packages import CHANNEL, PINNED_PLATFORM, Package

_TIMEOUT_SECONDS = 900
_INDEX_TIMEOUT_SECONDS = 120
_POLL_SECONDS = 0.1
_REPORT_BYTES = 10_000_000
_HTTP_ERROR = "HTTP status"
"""How rattler's message begins if the server answered with an error. The type does not tell."""


class _UnreachableError(Exception):
    """The channel does not answer, so its other packages are unavailable too."""


def downloaded(package: Package) -> Path:
    """Return the directory with the package's executables, downloading it on first use."""
    target = cache_folder() / f"{package.name}-{package.version}-{package.sha256[:12]}"
    with locked(target):
        if not target.exists() and not _earlier_failure(target):
            try:
                # In a thread, because the caller may already be running an event loop.
                with ThreadPoolExecutor(1) as pool:
                    pool.submit(asyncio.run, _install(package, target)).result()
            except _UnreachableError as error:
                remember_failure(CHANNEL, f"{CHANNEL} is unreachable: {_first_line(error)}")
            except (OSError, RuntimeError, LookupError, GatewayError) as error:
                remember_failure(target.name, _first_line(error))
    if not target.exists():
        cause = _earlier_failure(target)
        raise NoToolchainError(f"cannot download {package.name} {package.version}: {cause}")
    return target


def _earlier_failure(target: Path) -> str | None:
    return known_failure(target.name) or known_failure(CHANNEL)


def _first_line(error: Exception) -> str:
    return str(error).partition("\n")[0] or type(error).__name__


async def _install(package: Package, target: Path) -> None:
    with user_proxies():
        client = Client(timeout=_TIMEOUT_SECONDS)
    url, expected = await _locate(client, package)
    say(f"downloading {package.name} {package.version} ({package.megabytes} MB, only once)")
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        archive, unpacked = Path(scratch, url.rpartition("/")[2]), Path(scratch, "unpacked")
        with archive.open("w+b") as file:  # noqa: ASYNC230 - the loop has no other task
            await _fetch(client, url, _Progress(file, package))
            file.seek(0)
            found = hashlib.file_digest(file, "sha256").hexdigest()
        if found != expected:
            raise BuildError(f"{package.name} has the SHA-256 {found}, expected {expected}")
        extract(archive, unpacked)
        # Renamed last, so that an interrupted download never looks complete.
        (unpacked / "bin").rename(target)


async def _fetch(client: Client, url: str, writer: _Progress | io.BytesIO) -> None:
    """Raises ``RuntimeError`` for an HTTP error, and ``_UnreachableError`` without a response."""
    transfer = asyncio.create_task(download_to_writer(client, url, writer))
    stall = StallDetector()
    try:
        while not transfer.done():
            stall.check(writer.tell())
            await asyncio.wait([transfer], timeout=_POLL_SECONDS)
        transfer.result()
    except (RuntimeError, TimeoutError) as error:
        if str(error).startswith(_HTTP_ERROR):
            raise
        raise _UnreachableError(error) from error
    finally:
        transfer.cancel()


async def _locate(client: Client, package: Package) -> tuple[str, str]:
    """Return the URL and SHA-256. On other platforms the channel's index supplies both."""
    platform = str(Subdir.current())
    if platform == PINNED_PLATFORM:
        file = f"{package.name}-{package.version}-{package.build}"
        return f"{Channel(CHANNEL).base_url}{platform}/{file}", package.sha256
    # A query of the index reports no progress, so first check that the channel answers at all.
    with suppress(RuntimeError):
        await _fetch(client, f"{Channel(CHANNEL).base_url}notices.json", io.BytesIO())
    spec = f"{package.name} =={package.version}"
    gateway = Gateway(cache_dir=cache_folder() / "index", client=client)
    try:
        async with asyncio.timeout(_INDEX_TIMEOUT_SECONDS):
            found = await gateway.query([CHANNEL], [platform], [spec], recursive=False)
    except TimeoutError:
        raise _UnreachableError(f"no index after {_INDEX_TIMEOUT_SECONDS} seconds") from None
    for records in found:
        for record in records:
            return record.url, record.sha256.hex()
    raise LookupError(f"version {package.version} has no build for {platform}")


class _Progress:
    """A writer that reports every 10 MB."""

    def __init__(self, file: BinaryIO, package: Package) -> None:
        self._file = file
        self._package = package

    def tell(self) -> int:
        return self._file.tell()

    def write(self, chunk: bytes) -> int:
        written = self._file.write(chunk)
        if self._file.tell() % _REPORT_BYTES < written:
            say(f"  {self._file.tell() // 10**6} of {self._package.megabytes} MB")
        return written
