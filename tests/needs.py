"""Markers for tests that need something which a developer's machine may lack.

Prefer a test that works everywhere. A download needs no marker: see
tests/controlplane/availability.py.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

import pytest

from tests.patience import PATIENCE

NON_UTF8_NAME: Final = os.fsdecode(b"\xff")
"""A file name that Linux's file systems accept, and those of macOS do not."""


def needs_linux(interface: str) -> pytest.MarkDecorator:
    """Skip on other systems. ``interface`` names what the test uses, such as ``/proc``."""
    return pytest.mark.skipif(sys.platform != "linux", reason=f"needs Linux, for {interface}")


def needs_program(name: str) -> pytest.MarkDecorator:
    return pytest.mark.skipif(shutil.which(name) is None, reason=f"needs {name} on the PATH")


def needs_bash(major: int, minor: int) -> pytest.MarkDecorator:
    """Skip without this version of bash or a newer one. macOS comes with 3.2."""
    return pytest.mark.skipif(
        _bash_version() < (major, minor), reason=f"needs bash {major}.{minor} or newer on the PATH"
    )


def needs_non_utf8_file_names() -> pytest.MarkDecorator:
    return pytest.mark.skipif(
        not can_create_file(NON_UTF8_NAME), reason="needs file names that are not valid UTF-8"
    )


def can_create_file(name: str) -> bool:
    """Return whether the file system of the temporary directory accepts this name."""
    with tempfile.TemporaryDirectory() as folder:
        try:
            Path(folder, name).touch()
        except OSError:
            return False
    return True


def _bash_version() -> tuple[int, ...]:
    if shutil.which("bash") is None:
        return (0, 0)
    command = ["bash", "-c", 'echo "${BASH_VERSINFO[0]} ${BASH_VERSINFO[1]}"']
    printed = subprocess.check_output(command, text=True, timeout=PATIENCE)
    return tuple(int(number) for number in printed.split())
