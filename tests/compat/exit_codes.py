"""Run commands with the last two releases and with today's code, and compare their exit codes."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.compat import RELEASES
from tests.fewer import count

ROOT = Path(__file__).parents[2]
LAST_TWO = RELEASES[-2:]
_COMPARED = LAST_TWO[-count(2, in_ci=1) :]
_VERSIONS = {"3b6c93fa": "0.13", "a9a46b8b": "0.14"}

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
    """An exit code that has changed, and the row of the upgrade notes that explains it."""

    scene: str
    release: str
    old: int
    new: int
    area: str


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
    sources = {release: _extract(release, folder / release) for release in _COMPARED}
    today = exit_codes(ROOT, jobs)
    return {
        (scene, release, old, new)
        for release, source in sources.items()
        for scene, old, new in zip(scenes, exit_codes(source, jobs), today, strict=True)
        if old != new
    }


def expected(listed):
    """Return what ``differences`` must find, given all listed differences."""
    return {each[:4] for each in listed if each.release in _COMPARED}


def upgrade_note(difference):
    """Return the row that a user of that release reads, or ""."""
    page = (ROOT / "CHANGELOG.md").read_text("utf-8")
    own = f"### Upgrade from {_VERSIONS[difference.release]}\n"
    later, _, rest = page.partition(own)
    text = later + rest.partition("\n## ")[0]
    return " ".join(re.findall(rf"^\| {re.escape(difference.area)} \|.*", text, re.MULTILINE))


def is_announced(difference):
    """Whether the upgrade note states the new exit code."""
    return bool(re.search(rf"\bexits? with {difference.new}\b", upgrade_note(difference)))
