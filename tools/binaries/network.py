"""What all downloads share: the user's proxies, a stall timeout, and the failures of this run.

The proxies and the run's ID are captured at import, before a test fixture can change the
environment. They are exported, so that pytest's workers and other child processes use them too.
"""

import hashlib
import json
import os
import time
import uuid
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from tools.binaries.cache import cache_folder

RUN_VARIABLE = "USHER_TEST_RUN"
"""Processes with the same value share their failures. The Makefile sets it for all its commands."""
PROXIES_VARIABLE = "USHER_TEST_PROXIES"
"""The user's proxy variables as JSON, for child processes whose environment lacks them."""

stall_seconds = 10.0
"""A download fails after this long without data. A firewall may drop packets without an error."""


def _proxy_variables(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name.lower().endswith("_proxy")}


_run = os.environ[RUN_VARIABLE] = os.environ.get(RUN_VARIABLE) or uuid.uuid4().hex
_proxies: dict[str, str] = json.loads(
    os.environ.setdefault(PROXIES_VARIABLE, json.dumps(_proxy_variables(os.environ)))
)


def download_environment() -> dict[str, str]:
    """Return the environment for a program that downloads. It has the user's proxy variables."""
    current = _proxy_variables(os.environ)
    return {name: value for name, value in os.environ.items() if name not in current} | _proxies


@contextmanager
def user_proxies() -> Iterator[None]:
    """Put the user's proxy variables into ``os.environ``, for a library that reads them there."""
    current = _proxy_variables(os.environ)
    _replace_proxies(_proxies)
    try:
        yield
    finally:
        _replace_proxies(current)


def _replace_proxies(proxies: Mapping[str, str]) -> None:
    for name in _proxy_variables(os.environ):
        del os.environ[name]
    os.environ.update(proxies)


class StallDetector:
    """Notices that a download has stopped making progress."""

    def __init__(self) -> None:
        self._progress = 0
        self._changed_at = time.monotonic()

    def check(self, progress: int) -> None:
        """Raise ``TimeoutError`` if ``progress`` has not changed for ``stall_seconds``."""
        if progress != self._progress:
            self._progress = progress
            self._changed_at = time.monotonic()
        elif time.monotonic() - self._changed_at > stall_seconds:
            raise TimeoutError(f"no data for {stall_seconds:g} seconds")


def remember_failure(source: str, reason: str) -> None:
    """Record why ``source`` is unavailable, so that no other test of this run waits for it."""
    file = _failure_file(source)
    file.parent.mkdir(parents=True, exist_ok=True)
    # Renamed, so that another process never reads half of the reason.
    unfinished = file.with_suffix(f".{uuid.uuid4().hex}")
    unfinished.write_text(reason, encoding="utf-8")
    unfinished.replace(file)


def known_failure(source: str) -> str | None:
    """Return why ``source`` was unavailable earlier in this run. Other runs do not count."""
    try:
        return _failure_file(source).read_text(encoding="utf-8")
    except FileNotFoundError:
        return None


def _failure_file(source: str) -> Path:
    return cache_folder() / "failures" / hashlib.sha256(f"{_run} {source}".encode()).hexdigest()
