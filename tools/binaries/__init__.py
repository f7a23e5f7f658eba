"""Provides the binaries that tests run: from conda-forge or Debian, or else built with Go."""

import os
from pathlib import Path

from tools.binaries.cache import ASSETS_VARIABLE
from tools.binaries.debian import PACKAGED, unpacked
from tools.binaries.go_build import built
from tools.binaries.go_programs import BINARIES
from tools.binaries.packages import PREBUILT


def binary_path(name: str) -> Path:
    """Return the executable ``name``, downloading or building it on first use.

    Raises ``KeyError`` for an unknown name, ``NoToolchainError`` if the binary is unavailable on
    this machine, and ``BuildError`` if the build or the checksum fails.
    """
    if name in PREBUILT:
        # Imported late: Go builds do not need its dependencies.
        from tools.binaries.download import downloaded  # noqa: PLC0415

        package, file = PREBUILT[name]
        return _asset(name) or downloaded(package) / file
    if name in PACKAGED:
        return unpacked(name)
    binary = BINARIES[name]
    return _asset(binary.asset) or built(binary)


def _asset(file: str | None) -> Path | None:
    folder = os.environ.get(ASSETS_VARIABLE)
    if not folder or file is None:
        return None
    candidate = Path(folder) / file
    return candidate if os.access(candidate, os.X_OK) else None
