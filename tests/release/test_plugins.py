"""The plugins in tests/plugins, each in a run of pytest on sample tests."""

import os
import subprocess
import sys

import pytest

from tests.plugins.skip_summary import summary
from tools import ROOT

pytestmark = pytest.mark.slow

SETTINGS = """
[pytest]
testpaths = suite
addopts = -p pytest_timeout -p tests.plugins
timeout = 300
markers =
    e2e
    needs_go
    real_nodes
    slow
"""
EACH_KIND = """
import pytest

def test_quick(): ...

@pytest.mark.slow
def test_slow(): ...

@pytest.mark.e2e
def test_e2e(): ...

@pytest.mark.real_nodes
def test_real_nodes(): ...
"""
TIMEOUTS = """
import signal

import pytest

def minutes_left():
    return round(signal.getitimer(signal.ITIMER_REAL)[0] / 300) * 5

def test_quick():
    assert minutes_left() == 5

@pytest.mark.e2e
def test_e2e():
    assert minutes_left() == 20

@pytest.mark.e2e
@pytest.mark.needs_go
def test_compiled():
    assert minutes_left() == 60

@pytest.mark.slow
@pytest.mark.timeout(600)
def test_own_timeout():
    assert minutes_left() == 10
"""
HANGING = """
import asyncio
import time

import pytest

async def spin():
    while True: ...

async def wait_beside_a_spinning_task():
    task = asyncio.create_task(spin())
    await asyncio.Event().wait()

def test_task_takes_the_first_alarm():
    asyncio.run(wait_beside_a_spinning_task())

@pytest.fixture
def stuck_teardown():
    yield
    time.sleep(3600)

def test_teardown_after_a_failure(stuck_teardown):
    assert False
"""
ENVIRONMENT = """
import os

import pytest

SIZE = os.environ["USHER_SCHEDULES"]

@pytest.fixture(scope="module")
def variables():
    return dict(os.environ)

def test_variables(variables):
    assert not {"FORCE_COLOR", "COLUMNS", "https_proxy", "ALL_PROXY", "USHER_PORT"} & set(variables)
    assert variables["KUBECONFIG"] == os.devnull
    assert (variables["USHER_TEST_SEED"], SIZE) == ("7", "9")
"""
SKIPPING = """
import pytest

@pytest.mark.parametrize("number", [1, 2])
def test_linux(number):
    pytest.skip("needs Linux")

@pytest.mark.skipif(True, reason="needs git")
def test_git(): ...

def test_passes(): ...
"""


@pytest.fixture
def run_pytest(tmp_path):
    (tmp_path / "pytest.ini").write_text(SETTINGS)
    (tmp_path / "suite").mkdir()

    def run(source, *arguments, **variables):
        (tmp_path / "suite/test_sample.py").write_text(source)
        own = {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        done = subprocess.run(
            [sys.executable, "-m", "pytest", "--color=no", *arguments],
            cwd=tmp_path,
            env=os.environ | own | variables,
            capture_output=True,
            text=True,
            check=False,
        )
        return done.stdout + done.stderr

    return run


@pytest.mark.parametrize("arguments", [(), (".",)], ids=["no path", "the root"])
def test_bare_run_selects_the_quick_tests_and_names_the_command_for_the_rest(run_pytest, arguments):
    *_, advice, counts = run_pytest(EACH_KIND, *arguments).splitlines()
    assert " 1 passed, 3 deselected in " in counts
    assert "`make test-all` runs the rest" in advice


@pytest.mark.parametrize(
    ("arguments", "counts"),
    [(("suite",), " 4 passed in "), (("-m", "e2e or slow"), " 2 passed, 2 deselected in ")],
    ids=["a path", "markers"],
)
def test_run_with_a_selection_of_its_own_loses_no_test(run_pytest, arguments, counts):
    output = run_pytest(EACH_KIND, *arguments)
    assert counts in output
    assert "make test-all" not in output


def test_each_kind_of_test_has_a_timeout(run_pytest):
    assert " 4 passed in " in run_pytest(TIMEOUTS, "suite")


def test_timeout_applies_to_this_project(request):
    assert float(request.config.getini("timeout")) > 0


def test_hanging_task_and_hanging_teardown_fail(run_pytest):
    output = run_pytest(HANGING, "--timeout=2")
    assert " 2 failed, 1 error in " in output
    assert "Timeout (>2.0s)" in output


def test_tests_do_not_see_the_settings_of_the_shell(run_pytest):
    shell = dict.fromkeys(
        ("FORCE_COLOR", "COLUMNS", "https_proxy", "ALL_PROXY", "USHER_PORT"), "80"
    )
    kept = {"USHER_TEST_SEED": "7", "USHER_SCHEDULES": "9"}
    assert " 1 passed in " in run_pytest(ENVIRONMENT, KUBECONFIG="production", **shell, **kept)


def test_summary_counts_the_skips_of_several_runs(run_pytest, tmp_path):
    skips = tmp_path / "build/skips"
    run_pytest(SKIPPING, f"--skips={skips}", "-k", "passes")
    assert summary(skips) == "No test was skipped."

    run_pytest(SKIPPING, f"--skips={skips}", "-k", "linux", "-p", "xdist.plugin", "-n", "1")
    run_pytest(SKIPPING, f"--skips={skips}", "-k", "git")
    assert summary(skips).splitlines() == [
        "These tests were skipped:",
        "     2 in suite/test_sample.py: needs Linux",
        "     1 in suite/test_sample.py: needs git",
    ]
