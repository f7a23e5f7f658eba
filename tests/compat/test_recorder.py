"""The command that records a release."""

import json
import subprocess
import sys

import pytest

from tests.compat import LAST_RELEASE, RELEASED
from tools import ROOT


def record(commit, *flags):
    exists = ["git", "-c", "safe.directory=*", "cat-file", "-e", commit]
    if not (ROOT / ".git").exists() or subprocess.run(exists, cwd=ROOT, check=False).returncode:
        pytest.skip("needs the repository's history")
    command = [sys.executable, "-m", "tests.compat.recorder", commit, *flags]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.slow
def test_recorded_release_is_not_overwritten():
    done = record(LAST_RELEASE)
    assert done.returncode == 2
    assert f"{LAST_RELEASE} is already recorded" in done.stderr


@pytest.mark.e2e
@pytest.mark.exhaustive
def test_current_commit_can_be_recorded(tmp_path):
    """The recorder's scenes use the test rig, so a change to the rig can break them."""
    done = record("HEAD", "--output", tmp_path)
    assert done.returncode == 0, done.stderr
    (folder,) = (tmp_path / "tests/compat/released").iterdir()
    assert (tmp_path / f"tests/chart/released/{folder.name}.tgz").is_file()
    files = {each.name: each.read_text("utf-8") for each in folder.iterdir()}
    assert files.keys() >= {each.name for each in (RELEASED / LAST_RELEASE).iterdir()}
    objects = map(json.loads, files["objects.jsonl"].splitlines())
    (secret,) = (each["data"] for each in objects if each["kind"] == "Secret")
    assert (secret["ca.key"], secret["tls.key"]) == ("", "")
