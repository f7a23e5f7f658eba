"""The GitHub workflow."""

import subprocess

from tests.controlplane import binary_path
from tools.release.sources import ROOT


def test_workflow_passes_actionlint() -> None:
    command = [binary_path("actionlint"), ROOT / ".github/workflows/ci.yml"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
