""".ci/run with stand-ins for the programs that it calls, and the tests that each run selects."""

import os
import re
import shlex
import shutil
import subprocess
import sys

import pytest
import yaml

from tests.chart.released import RELEASED
from tools import ROOT

EXTENDED_E2E = ("test-extended-chart", "test-extended-drains", "test-extended-api")
IMAGE_PYTHON = "build/python"
SET_UP = (
    "VENV=build/installer build/installer/.playground",
    f"setup PYTHON={IMAGE_PYTHON}/bin/python3",
)
STAND_IN = """#!/bin/sh
echo "${0##*/} $*" >> calls
case " $* " in *" $FAILING "*) echo "FAILED test_of_$1"; exit 1 ;; esac
"""


@pytest.fixture
def ci(tmp_path):
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    programs = tmp_path / "programs"
    pythons = (".venv/bin/python", "build/installer/bin/python", f"{IMAGE_PYTHON}/bin/python3")
    for name in ("programs/make", "programs/go", ".ci/as-newcomer", *pythons):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(STAND_IN)
        (tmp_path / name).chmod(0o755)

    def run(*stages, failing="nothing", **variables):
        env = {"PATH": f"{programs}:{os.environ['PATH']}", "FAILING": failing, **variables}
        command = [tmp_path / ".ci/run", *stages]
        return subprocess.run(command, env=env, capture_output=True, text=True, check=False)

    return run


def results(done):
    return dict(re.findall(r"^([\w-]+) +(passed|FAILED) in +\d+ s", done.stdout, re.MULTILINE))


def calls(program, folder):
    return re.findall(rf"^{program} (.*)", (folder / "calls").read_text(), re.MULTILINE)


def make_targets(folder):
    return calls("make", folder)


def test_default_run_calls_make_test_and_no_extended_tests(ci, tmp_path):
    assert ci().returncode == 0
    wanted = [*SET_UP, "test-models", "test-nodes", "test-offline", "test-prebuilt"]
    assert sorted(make_targets(tmp_path)) == wanted
    assert calls("as-newcomer", tmp_path) == ["make demo test"]


def test_stages_run_on_the_python_of_the_image(ci, tmp_path):
    assert ci("prebuilt").returncode == 0
    assert f"-m tools.conda_python {IMAGE_PYTHON}" in calls("python", tmp_path)
    assert make_targets(tmp_path) == [*SET_UP, "test-prebuilt"]
    assert (tmp_path / ".venv").exists()


def test_virtual_environment_of_another_python_is_replaced(ci, tmp_path):
    (tmp_path / ".venv/bin/python").write_text("#!/bin/sh\necho Python 3.11.2\n")
    assert "replacing .venv" in ci("prebuilt").stdout
    assert not (tmp_path / ".venv").exists()


def workflow_jobs(name):
    return yaml.safe_load((ROOT / ".github/workflows" / name).read_bytes())["jobs"]


def test_pull_request_has_a_job_for_each_default_stage_and_no_other(ci):
    jobs = workflow_jobs("ci.yml")
    assert jobs["nodes"]["steps"][-1]["run"].endswith(".ci/run nodes")
    in_matrix = jobs["test"]["strategy"]["matrix"]["stage"]
    assert {*in_matrix, "nodes"} == results(ci()).keys() - {"setup", "packages", "download"}


def test_extended_workflow_has_a_job_for_each_other_stage(ci):
    stages = ci("unknown").stderr.partition("the stages are ")[2].split()
    in_matrix = workflow_jobs("extended.yml")["test"]["strategy"]["matrix"]["stage"]
    assert set(in_matrix) == set(stages) - {"extended", *results(ci())}


def test_run_prints_its_seed(ci):
    assert "USHER_TEST_SEED=1\n" in ci("test").stdout
    assert "USHER_TEST_SEED=42\n" in ci("extended-api", USHER_TEST_SEED="42").stdout


def test_extended_names_five_stages_that_all_run_after_a_failure(ci, tmp_path):
    done = ci("extended", failing="test-extended-chart")
    stages = ["test-lowest", *EXTENDED_E2E, "test-extended-nodes"]
    assert make_targets(tmp_path) == [*SET_UP, "binaries", *stages]
    assert (done.returncode, results(done)["extended-chart"]) == (1, "FAILED")


def test_extended_stage_runs_alone(ci, tmp_path):
    assert ci("extended-api").returncode == 0
    assert make_targets(tmp_path) == [*SET_UP, "binaries", "test-extended-api"]


@pytest.mark.parametrize(
    ("target", "stage"),
    [
        ("test", "test"),
        ("test-models", "models"),
        ("test-offline", "offline"),
    ],
)
def test_failed_stage_fails_the_run_after_the_other_stages(ci, target, stage):
    done = ci(failing=target)
    assert done.returncode == 1
    assert [name for name, result in results(done).items() if result == "FAILED"] == [stage]
    assert results(done)["prebuilt"] == "passed"


def test_end_of_the_log_repeats_an_early_failure(ci):
    last_stage = "prebuilt        passed"
    ending = ci("models", "prebuilt", failing="test-models").stdout.partition(last_stage)[2]
    assert "[models] FAILED test_of_test-models" in ending


def test_arguments_choose_stages(ci):
    assert results(ci("test")) == dict.fromkeys(("setup", "download", "test"), "passed")
    unknown = ci("tests")
    assert unknown.returncode == 2
    assert "there is no stage tests" in unknown.stderr


def test_nodes_stage_alone_skips_the_download_that_may_need_root(ci):
    assert "download" not in results(ci("nodes"))
    assert "download" in results(ci("nodes", "prebuilt"))


def test_tests_that_run_fewer_iterations_in_ci_are_marked_for_the_extended_run():
    texts = {file: file.read_text() for file in (ROOT / "tests").rglob("test_*.py")}
    lowered = [file for file, text in texts.items() if re.search(r"count\(.*in_ci=", text)]
    assert lowered
    assert [f for f in lowered if not re.search(r"mark\.(scaled|needs_go)", texts[f])] == []


def collected(files, *flags, fewer=False):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", *flags, *files]
    env = os.environ | {"USHER_TEST_FEWER": "1" if fewer else ""}
    text = subprocess.check_output(command, cwd=ROOT, env=env, text=True)
    return {line for line in text.splitlines() if "::" in line}


def pytest_commands(target):
    command = ["make", "--dry-run", "--no-print-directory", target]
    recipe = subprocess.check_output(command, cwd=ROOT, text=True)
    return [shlex.split(line) for line in recipe.splitlines() if "/pytest " in line]


def test_last_extended_stage_takes_every_folder_that_the_others_do_not_name():
    chart, drains, (rest,) = map(pytest_commands, EXTENDED_E2E)
    named = [word for words in (*chart, *drains) for word in words if word.startswith("tests/")]
    assert len(set(named)) == len(named)
    assert all((ROOT / folder).is_dir() for folder in named)
    assert [word for word in rest if "tests/" in word] == [f"--ignore={each}" for each in named]


def collected_by(target, files):
    """Return the tests in ``files`` that the markers of a target of the Makefile select."""
    words = pytest_commands(target)[-1]
    markers = words[words.index("-m") + 1]
    return collected(files, "-m", markers, fewer="USHER_TEST_FEWER=1" in words)


@pytest.mark.slow
def test_each_test_case_is_selected_by_exactly_one_make_target():
    files = ("tests/controller/test_e2e_chaos.py", "tests/gate/test_e2e_invariant.py")
    targets = ("test-core", "test-prebuilt", "test-extended-e2e")
    core, prebuilt, extended = (collected_by(target, files) for target in targets)

    assert sorted([*core, *prebuilt, *extended]) == sorted(collected(files))
    assert all("crd-1.30" in each for each in core | prebuilt)
    assert all("native" in each or "chaos" in each for each in extended)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("switch", "releases"), [("0", ()), ("1", RELEASED[2:-1])], ids=["weekly", "release"]
)
def test_upgrades_from_old_releases_run_only_before_a_release(monkeypatch, switch, releases):
    monkeypatch.setenv("USHER_TEST_OLD_UPGRADES", switch)
    cases = collected_by("test-extended-chart", ["tests/chart/test_e2e_held_pods.py"])
    older = RELEASED[:-1]
    assert tuple(each for each in older if any(each.stem in case for case in cases)) == releases
