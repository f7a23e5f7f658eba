"""``usher nodes`` shows its progress on a terminal, and not in a pipe."""

import os
import pty
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

import pytest

from tests.builders.node_dump import NODES, NOW, PODS, dump

pytestmark = pytest.mark.slow

FILE: Final = "x[/tmp]/cluster [prod].json"
"""As markup, this name would be invalid."""
COMMAND: Final = [sys.executable, "-m", "cli.main", "nodes", FILE, *NOW]
ROOT: Final = Path(__file__).parents[3]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / FILE).parent.mkdir(parents=True)
    (tmp_path / FILE).write_text(dump([*NODES, *PODS]))
    return tmp_path


def started(folder: Path, stderr: int) -> subprocess.Popen[bytes]:
    environment = os.environ | {"PYTHONPATH": str(ROOT), "TERM": "xterm"}
    return subprocess.Popen(
        COMMAND, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=stderr
    )


def test_progress_is_shown_on_a_terminal(folder: Path) -> None:
    ours, theirs = pty.openpty()
    shown = b""
    with started(folder, theirs) as process:
        os.close(theirs)
        with suppress(OSError):  # how a terminal says that its other end is closed
            while part := os.read(ours, 4096):
                shown += part
        printed, _ = process.communicate()
    os.close(ours)
    assert process.returncode == 0
    assert f"reading {FILE}".encode() in shown
    assert b"simulating" in shown
    assert printed.startswith(b"ZONE")
    assert b"simulating" not in printed


def test_progress_is_not_written_to_a_pipe(folder: Path) -> None:
    with started(folder, subprocess.PIPE) as process:
        printed, told = process.communicate()
    assert (process.returncode, told) == (0, b"")
    assert printed.startswith(b"ZONE")
