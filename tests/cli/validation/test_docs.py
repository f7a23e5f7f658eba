"""Every command of docs/validate-and-audit.md does what the page says."""

import json
import os
import re
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Any, Final

import jsonschema_rs
import pytest
import xmlschema
import yaml

from cli.command_line.group import usher as group
from tests.builders.yaml_manifests import EVICTION, HEARTBEAT, REQUEST
from tests.cli.conftest import Usher
from tests.fakes.programs.scripts import write_launcher

pytestmark = pytest.mark.slow

ROOT: Final = Path(__file__).parents[3]
PAGE: Final = "".join(
    (ROOT / "docs" / name).read_text("utf-8")
    for name in ("validate-and-audit.md", "file-formats.md")
)
SCHEMAS: Final = Path(__file__).parents[1] / "schemas"


def _blocks(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE, re.DOTALL | re.MULTILINE)


def _yaml_block(mark: str) -> Any:
    (block,) = (block for block in _blocks("yaml") if mark in block)
    return yaml.safe_load(block)


KUBECTL: Final = """#!/bin/sh
case "$*" in
  "get evictionrequests -A -o yaml") cat "$FAKE/requests.yaml";;
  "get eviction pod-1-db-0 -o yaml") cat "$FAKE/eviction.yaml";;
  *) echo "unexpected: kubectl $*" >&2; exit 1;;
esac
"""


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    """A git repository with manifests, whose branch is one valid change ahead of origin/main."""
    fake = tmp_path / "fake"
    fake.mkdir()
    write_launcher(fake / "usher", sys.executable, "-m", "cli.main")
    (fake / "kubectl").write_text(KUBECTL)
    (fake / "kubectl").chmod(0o755)
    items = "".join(f"  {line}\n" for line in REQUEST.splitlines())
    (fake / "requests.yaml").write_text(f"apiVersion: v1\nkind: List\nitems:\n-\n{items}")
    (fake / "eviction.yaml").write_text(EVICTION)
    work = tmp_path / "work"
    (work / "manifests").mkdir(parents=True)
    (work / "manifests" / "drain.yaml").write_text(REQUEST)
    (work / "changed.yaml").write_text(HEARTBEAT)
    for name in ("requests.jsonl", "recording.jsonl"):
        (work / name).write_text("")
    for name in ("usher.yaml", "cases.yaml"):
        (work / name).write_text(next(b for b in _blocks("yaml") if f"# {name}" in b))
    script = """
        git init -q -b main && git add manifests && git commit -qm one
        git update-ref refs/remotes/origin/main HEAD
        sed -i 's/intent: Eviction/intent: Withdrawn/' manifests/drain.yaml
    """
    _shell(script, work)
    return work


def _shell(script: str, directory: Path) -> subprocess.CompletedProcess[str]:
    identity = {
        f"GIT_{who}_{what}": "a@example.com"
        for who in ("AUTHOR", "COMMITTER")
        for what in ("NAME", "EMAIL")
    }
    fake = directory.parent / "fake"
    return subprocess.run(
        ["bash", "-euo", "pipefail", "-c", script],
        cwd=directory,
        env=os.environ
        | identity
        | {"PATH": f"{fake}:{os.environ['PATH']}", "FAKE": str(fake), "PYTHONPATH": str(ROOT)}
        | {"USHER_NOW": "2026-07-01T12:00:00Z"},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize("script", _blocks("sh"), ids=lambda script: script.splitlines()[-1])
def test_every_shell_block_runs(repository: Path, script: str) -> None:
    run = _shell(script, repository)
    assert run.returncode == 0, run.stdout + run.stderr


@pytest.mark.parametrize("script", _blocks("sh")[1:3])
def test_documented_old_flag_examples_detect_a_forbidden_change(
    repository: Path, script: str
) -> None:
    assert "--old" in script
    _shell("sed -i s/ops.acme.io/vpa.acme.io/ manifests/drain.yaml", repository)
    run = _shell(script, repository)
    assert run.returncode == 1
    assert "[immutable-fields]" in run.stdout


def test_documented_pull_request_check_accepts_a_new_directory(repository: Path) -> None:
    without_manifests = "git commit-tree -m empty $(git mktree </dev/null)"
    _shell(f"git update-ref refs/remotes/origin/main $({without_manifests})", repository)
    run = _shell(_blocks("sh")[2], repository)
    assert run.returncode == 0, run.stdout + run.stderr
    assert "every object is validated as new" in run.stderr


@pytest.fixture(scope="module")
def runner(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A fresh CI machine, with Python, pip and git but without Usher.

    The documented URL of Usher's repository leads to this checkout. Usher's dependencies are
    already installed, so nothing is downloaded.
    """
    folder = tmp_path_factory.mktemp("runner")
    upstream, python = folder / "usher", folder / "python"
    _git("clone", "--quiet", str(ROOT), str(upstream))
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", python], check=True)
    (packages,) = python.glob("lib/python*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    pip = python / "bin" / "pipx"  # A stand-in: the real one would download the dependencies.
    write_launcher(pip, sys.executable, "-m", "pip", "--python", python / "bin" / "python")
    return folder


def _git(*arguments: str) -> None:
    subprocess.run(["git", "-c", "safe.directory=*", *arguments], check=True)


def _run_job(steps: list[str], repository: Path, runner: Path) -> subprocess.CompletedProcess[str]:
    """Run all steps of a job, with the commit that the page asks for."""
    commit = f"$(git -C {runner / 'usher'} rev-parse HEAD)"
    settings = {
        "PATH": f"{runner / 'python' / 'bin'}:{os.environ['PATH']}",
        "GIT_CONFIG_COUNT": "2",
        "GIT_CONFIG_KEY_0": f"url.{runner / 'usher'}.insteadOf",
        "GIT_CONFIG_VALUE_0": "https://git.example.com/usher",
        "GIT_CONFIG_KEY_1": "safe.directory",
        "GIT_CONFIG_VALUE_1": "*",
        "PIP_NO_INDEX": "1",
        "PIP_NO_DEPS": "1",
        "PIP_NO_BUILD_ISOLATION": "0",  # which turns it off
        "PIP_DISABLE_PIP_VERSION_CHECK": "1",
        "PIP_QUIET": "1",
        "USHER_NOW": "2026-07-01T12:00:00Z",
    }
    return subprocess.run(
        ["bash", "-eo", "pipefail", "-c", "\n".join(steps).replace("@COMMIT", f"@{commit}")],
        cwd=repository,
        env=os.environ | settings,
        capture_output=True,
        text=True,
        check=False,
    )


def test_documented_github_actions_job_writes_valid_sarif(repository: Path, runner: Path) -> None:
    steps = _yaml_block("codeql-action")["jobs"]["usher"]["steps"]
    _shell("sed -i s/Withdrawn/x/ manifests/drain.yaml", repository)
    run = _run_job([step["run"] for step in steps if "run" in step], repository, runner)
    assert run.returncode == 1, run.stderr
    assert run.stdout.startswith("::error file=manifests/drain.yaml,line=9,col=3,")
    (name,) = (
        step["with"]["sarif_file"] for step in steps if "upload-sarif" in step.get("uses", "")
    )
    log = json.loads((repository / name).read_bytes())
    jsonschema_rs.validate(json.loads((SCHEMAS / "sarif-2.1.0.json").read_bytes()), log)
    location = log["runs"][0]["results"][0]["locations"][0]["physicalLocation"]
    assert location["artifactLocation"]["uri"] == "manifests/drain.yaml"


def test_documented_gitlab_job_writes_valid_junit(repository: Path, runner: Path) -> None:
    job = _yaml_block("reports:")["manifests"]
    run = _run_job(job["script"], repository, runner)
    assert run.returncode == 0, run.stderr
    assert run.stdout.startswith("1 file, 1 document: 0 errors")
    report = repository / job["artifacts"]["reports"]["junit"]
    xmlschema.XMLSchema(str(SCHEMAS / "junit-10.xsd")).validate(str(report))


def test_documented_pre_commit_hook_runs(repository: Path) -> None:
    (hook,) = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_bytes())
    used = _yaml_block(".pre-commit-config")["repos"][0]["hooks"][0]
    assert hook["id"] == used["id"]
    command = f"{hook['entry']} manifests/drain.yaml"
    assert _shell(command, repository).returncode == 0


def test_documented_json_example_matches_the_output(usher: Usher) -> None:
    (example,) = map(json.loads, _blocks("json"))
    Path("manifests").mkdir()
    Path("manifests/drain.yaml").write_text(REQUEST.replace("intent: Eviction", "intent: evict"))
    run = usher("validate", "-o", "json", "--now", example["now"], "manifests")
    assert json.loads(run.stdout) == example


def test_every_flag_that_the_page_names_exists() -> None:
    import click  # noqa: PLC0415

    known = {"--help"}
    for name in ("validate", "replay", "explain", "serve", "audit", "nodes", "status", "drain"):
        command = group.get_command(click.Context(group), name)
        assert command is not None
        known |= {
            option
            for parameter in command.params
            for option in (*parameter.opts, *parameter.secondary_opts)
        }
    other_program = r"(?:^(?:\$ )?|(?<=\| )|(?<=run: ))(?:git|helm|kubectl|kustomize|pipx) [^|\n]*"
    ours = re.sub(other_program, "", PAGE.replace("\\\n", ""), flags=re.MULTILINE)
    assert set(re.findall(r"(?<![\w-])--[a-z][a-z-]+", ours)) <= known


def test_documented_configuration_example_works(repository: Path) -> None:
    run = _shell("usher validate --config usher.yaml manifests/", repository)
    assert run.returncode == 0, run.stderr
