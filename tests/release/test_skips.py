"""In CI, a skip fails the run unless it is listed. Cases that never apply are deselected."""

import os
import subprocess
import sys

import pytest

from tests.fewer import ALLOWED_SKIPS
from tools import ROOT

SETTINGS = "[pytest]\nmarkers = deselect_if\n  needs_go\n"
CONFTEST = """
from tests.fewer import ALLOWED_SKIPS

ALLOWED_SKIPS["test_listed.py::test_all_cases"] = "a reason"
ALLOWED_SKIPS["test_listed.py::test_one_case[1]"] = "a reason"
ALLOWED_SKIPS["test_listed_module.py"] = "a reason"

from tests.conftest import pytest_collection_modifyitems, pytest_configure
"""
SKIPPED_MODULE = """
import pytest

pytest.importorskip("a_missing_module")
"""
LISTED = """
import pytest

from tests.skips import deselect_if

@pytest.mark.parametrize("number", [1, 2])
def test_all_cases(number):
    pytest.skip("no tool")

@pytest.mark.parametrize("number", [1, 2])
def test_one_case(number):
    pytest.skip("no tool")

@deselect_if(lambda params: params["number"] == 2)
@pytest.mark.parametrize("number", [1, 2])
def test_deselected(number):
    assert number == 1

@pytest.mark.xfail
def test_expected_failure():
    raise AssertionError
"""
UNLISTED = """
import pytest

@pytest.fixture(scope="module")
def tool():
    pytest.skip("no tool")

def test_fixture(tool): ...

def test_cached_fixture(tool): ...

@pytest.mark.skipif(True, reason="no tool")
def test_marker(): ...

@pytest.mark.parametrize("number", [])
def test_empty_parameter_list(number): ...
"""


@pytest.fixture
def run_pytest(tmp_path):
    """Run pytest on sample files, with the hooks of tests/conftest.py."""
    files = {
        "pytest.ini": SETTINGS,
        "conftest.py": CONFTEST,
        "test_listed.py": LISTED,
        "test_unlisted.py": UNLISTED,
        "test_listed_module.py": SKIPPED_MODULE,
        "test_unlisted_module.py": SKIPPED_MODULE,
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)

    def run(*arguments, ci="true"):
        env = os.environ | {
            "CI": ci,
            "PYTHONPATH": str(ROOT),
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        }
        command = [sys.executable, "-m", "pytest", "-p", "xdist.plugin", *arguments]
        return subprocess.run(
            command, cwd=tmp_path, env=env, capture_output=True, text=True, check=False
        )

    return run


@pytest.mark.parametrize("processes", [0, 1], ids=["one process", "xdist"])
@pytest.mark.slow
def test_every_unlisted_skip_fails_and_names_the_remedy(run_pytest, processes):
    done = run_pytest(f"--numprocesses={processes}", "--continue-on-collection-errors")
    assert done.returncode == pytest.ExitCode.TESTS_FAILED, done.stdout + done.stderr
    assert "1 failed, 1 passed, 4 skipped, 1 xfailed, 5 errors" in done.stdout
    for name in (
        "test_listed.py::test_one_case[2]",
        "test_unlisted.py::test_fixture",
        "test_unlisted.py::test_cached_fixture",
        "test_unlisted.py::test_marker",
    ):
        assert f"{name} was skipped in CI: no tool" in done.stdout
        assert f'add "{name}" to ALLOWED_SKIPS in tests/fewer.py' in done.stdout
    assert "test_unlisted_module.py was skipped in CI: could not import" in done.stdout


@pytest.mark.slow
def test_skips_pass_outside_ci(run_pytest):
    done = run_pytest(ci="")
    assert done.returncode == pytest.ExitCode.OK, done.stdout + done.stderr
    assert "1 passed, 10 skipped, 1 xfailed" in done.stdout


@pytest.mark.parametrize("name", ALLOWED_SKIPS)
def test_allowed_skip_names_an_existing_test_and_a_reason(name):
    file, _, test = name.partition("[")[0].partition("::")
    assert f"def {test.rpartition('::')[2]}" in (ROOT / "tests" / file).read_text()
    assert ALLOWED_SKIPS[name]
