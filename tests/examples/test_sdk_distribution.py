"""How the SDK is shipped, and the code in its README."""

import os
import subprocess
import sys
import zipfile

import pytest
from hatchling.builders.wheel import WheelBuilder

from tests.examples.shell import ROOT, blocks

README = (ROOT / "sdk/README.md").read_text(encoding="utf-8")
*EXAMPLES, EXAMPLE_TEST = blocks(README, "python")


@pytest.mark.slow
def test_wheel_contains_the_sdk_and_never_requires_it_by_name(tmp_path):
    with zipfile.ZipFile(next(WheelBuilder(str(ROOT)).build(directory=str(tmp_path)))) as wheel:
        assert "usher_responder/_runner.py" in wheel.namelist()
        (metadata,) = (name for name in wheel.namelist() if name.endswith("/METADATA"))
        assert b"Requires-Dist: usher" not in wheel.read(metadata)


def test_readme_code_runs():
    names = {"__name__": "readme"}
    exec("\n".join(EXAMPLES), names)
    assert names["fail_over"].undo is names["fail_over"].undo_completed is names["restore"]


@pytest.mark.slow
def test_readme_test_passes_as_printed_without_a_pytest_plugin(tmp_path):
    (tmp_path / "failover.py").write_text(EXAMPLES[0], encoding="utf-8")
    (tmp_path / "test_failover.py").write_text(EXAMPLE_TEST, encoding="utf-8")
    command = blocks(README, "sh")[-1].splitlines()[-1].split()
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    run = subprocess.run(
        [sys.executable, "-m", *command],
        cwd=tmp_path,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (run.returncode, "1 passed" in run.stdout) == (0, True), run.stdout + run.stderr
