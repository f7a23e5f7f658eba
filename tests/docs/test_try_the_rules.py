"""The commands that try the rules without a cluster print what the manual shows."""

import re
import shlex
import subprocess
from contextlib import contextmanager

import pytest

from rules import FAMILIES
from tests.docs.answer import Answer
from tests.docs.webhook_guide import PAGE, shows, transcript
from tests.e2e.quick_usher import usher_command
from tests.examples.shell import ROOT, run_shell
from tests.needs import needs_program

SERVE, FUNCTION = Answer(PAGE, "With curl").blocks("sh")
_FREE_PORTS = ("--port", "0", "--health-port", "0", "--drain-seconds", "0")


@contextmanager
def serving():
    """Run the page's server, and yield its port."""
    _, *arguments = shlex.split(SERVE)
    command = [*usher_command(), *arguments, *_FREE_PORTS]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as server:
        try:
            urls = (re.search(r"https://localhost:(\d+)/", line) for line in server.stdout)
            yield next(filter(None, urls))[1]
        finally:
            server.terminate()


def check_section(heading, folder, prelude="", port=9443):
    for number, (command, shown) in enumerate(transcript(heading)):
        directory = folder / str(number)
        directory.mkdir()
        (directory / "examples").symlink_to(ROOT / "examples")
        run = run_shell((prelude + command).replace(":9443", f":{port}"), directory)
        assert shows(run.stdout, shown), run.stdout + run.stderr
        assert run.returncode == ("error:" in shown)


@pytest.mark.parametrize("heading", ["With curl", "With usher validate"])
def test_section_tries_every_family(heading):
    commands = " ".join(command for command, _ in transcript(heading))
    assert [family for family in FAMILIES if family not in commands] == []


@pytest.mark.slow
@needs_program("curl")
@pytest.mark.parametrize("heading", ["With curl", "See a mutation"])
def test_reviews_get_the_answers_that_the_page_shows(tmp_path, heading):
    with serving() as port:
        check_section(heading, tmp_path, FUNCTION, port)


@pytest.mark.slow
def test_manifests_get_the_findings_that_the_page_shows(tmp_path):
    check_section("With usher validate", tmp_path)
