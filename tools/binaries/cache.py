"""The cache of test binaries, shared by all checkouts and safe for concurrent runs."""

import fcntl
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

ASSETS_VARIABLE = "KUBEBUILDER_ASSETS"
CACHE_VARIABLE = "USHER_TEST_CACHE"


class BuildError(Exception):
    """A build failed, or a download had the wrong checksum."""


class NoToolchainError(BuildError):
    """A binary is unavailable: Go is not installed, or the download failed. Tests skip on it."""


def cache_folder() -> Path:
    """Return the cache directory, which is outside the checkout."""
    if chosen := os.environ.get(CACHE_VARIABLE):
        return Path(chosen)
    base = os.environ.get("XDG_CACHE_HOME") or "~/.cache"
    return Path(base).expanduser() / "usher-tests"


@contextmanager
def locked(entry: Path) -> Iterator[None]:
    """Hold the exclusive lock of one cache entry."""
    entry.parent.mkdir(parents=True, exist_ok=True)
    with Path(f"{entry}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def say(line: str) -> None:
    """Report progress on stderr, because stdout carries paths."""
    print(line, file=sys.stderr, flush=True)
