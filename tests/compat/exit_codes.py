"""Run commands with the last release and with today's code, and compare their exit codes."""

import json
import os
import re
import subprocess
import sys
from typing import NamedTuple

import pytest

from tests.compat import LAST_RELEASE
from tests.compat.changelog import upgrade_steps
from tools import ROOT

# Each command runs in a fork, so that a release is imported only once.
_RUNNER = """
import importlib, json, os, sys
JOBS = json.load(sys.stdin)
import cli.main
for name in {arguments[0] for _, arguments in JOBS}:
    importlib.import_module(f"cli.commands.{name}")
import cli.validation.validate
codes = []
for folder, arguments in JOBS:
    if (child := os.fork()) == 0:
        os.chdir(folder)
        os.dup2(2, 1)
        sys.exit(cli.main.main(arguments))
    codes.append(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
print(json.dumps(codes))
"""


class Difference(NamedTuple):
    """An exit code that has changed, and some words of the upgrade step that explains it."""

    scene: str
    old: int
    new: int
    step: str


def _extract(release, folder):
    """Write a release's source into ``folder``."""
    command = ["git", "-c", "safe.directory=*", "archive", release, ":!tests", ":!docs"]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip("needs the repository's history")
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-xf", "-"], input=archive.stdout, cwd=folder, check=True)
    return folder


def exit_codes(source, commands):
    """Run each pair of a directory and arguments with the code in ``source``."""
    done = subprocess.run(
        # Without -P, a command that runs in the checkout would import today's packages.
        [sys.executable, "-P", "-c", _RUNNER],
        input=json.dumps([(str(folder), list(map(str, words))) for folder, words in commands]),
        cwd=source,
        env=os.environ | {"PYTHONPATH": f"{source}:{source}/sdk"},
        capture_output=True,
        text=True,
        check=True,
    )
    sys.stderr.write(done.stderr)  # pytest shows it if the test fails
    assert "Traceback" not in done.stderr
    return json.loads(done.stdout)


def differences(commands, folder):
    """Return the exit codes that differ. ``commands`` has the name of a scene before each one."""
    scenes = [scene for scene, *_ in commands]
    jobs = [job for _, *job in commands]
    released = _extract(LAST_RELEASE, folder / LAST_RELEASE)
    codes = zip(scenes, exit_codes(released, jobs), exit_codes(ROOT, jobs), strict=True)
    return {(scene, old, new) for scene, old, new in codes if old != new}


def expected(listed):
    """Return what ``differences`` must find, given all listed differences."""
    return {(each.scene, each.old, each.new) for each in listed}


def is_announced(difference):
    """Whether the upgrade step states the new exit code."""
    new_code = re.compile(rf"\bexits? with {difference.new}\b")
    return any(difference.step in step and new_code.search(step) for step in upgrade_steps())
