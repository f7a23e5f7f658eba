"""Which files are read. No named file is skipped silently."""

import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from cli.manifests.sources import search
from tests.builders.yaml_manifests import REQUEST
from tests.cli.conftest import Usher
from tests.cli.unprivileged import run_unprivileged

BROKEN = REQUEST.replace("intent: Eviction", "intent: x")


def _write(*names: str, text: str = REQUEST) -> None:
    for name in names:
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text, encoding="utf-8")


@pytest.fixture
def closed(tmp_path: Path, usher: Usher) -> Iterator[Path]:
    """The current directory, with a manifest and an unreadable subdirectory."""
    _write("all/a.yaml")
    _write("all/closed/b.yaml", text=BROKEN)
    folder = tmp_path / "all" / "closed"
    folder.chmod(0)
    yield tmp_path
    folder.chmod(0o755)


def test_a_directory_that_cannot_be_read_is_an_error(closed: Path) -> None:
    run = run_unprivileged("validate", "all")
    assert run.returncode == 2
    assert "all/closed:1:1: error: could not be read: Permission denied" in run.stdout
    for flag in ("--old", "--rbac"):
        run = run_unprivileged("validate", "--as", "jane", flag, "all", "all/a.yaml")
        assert run.returncode == 2, flag
        assert "all/closed:1:1: error: could not be read" in run.stdout


def test_unreadable_old_directory_is_an_error(closed: Path) -> None:
    run = run_unprivileged("validate", "--old", "all/closed/stored", "all")
    assert (run.returncode, run.stderr) == (2, "Error: all/closed/stored: Permission denied\n")


def test_directory_with_only_excluded_files_exits_2(usher: Usher) -> None:
    _write(".git/x.yaml", "old/a.yaml")
    run = usher("validate", "--exclude", "old", ".")
    assert run.exit_code == 2
    assert "or below, except in excluded paths: .git, old" in run.stderr


def test_a_link_to_a_directory_is_left_out_and_counted(usher: Usher) -> None:
    _write("all/a.yaml", "other/b.yaml")
    Path("all/link").symlink_to("../other")
    assert "1 left out" in usher("validate", "all").stdout
    assert "1 file, 1 document" in usher("validate", "all/link").stdout


def test_file_in_an_unreadable_directory_gives_a_one_line_error(closed: Path) -> None:
    run = run_unprivileged("validate", "all/closed/b.yaml")
    assert (run.returncode, run.stderr) == (2, "Error: all/closed/b.yaml: Permission denied\n")


@pytest.mark.parametrize("command", ["validate", "nodes", "replay"])
@pytest.mark.parametrize(
    ("path", "message"), [("x" * 300, "File name too long"), ("a.yaml/b", "Not a directory")]
)
def test_invalid_path_exits_2_with_the_os_error(
    usher: Usher, command: str, path: str, message: str
) -> None:
    _write("a.yaml")
    run = usher(command, path)
    assert run.exit_code == 2
    assert run.stderr.endswith(f"{path}: {message}\n")


def test_node_modules_and_chart_templates_are_skipped_and_counted(usher: Usher) -> None:
    _write("a.yaml", "chart/Chart.yaml", "chart/crds/b.yaml", "templates/c.yaml")
    _write(".git/x.yaml", "node_modules/x/x.yaml", "chart/templates/x.yaml", text="{{ a }} b: [")
    run = usher("validate", ".")
    assert run.exit_code == 0
    assert run.stdout == "4 files, 4 documents: 0 errors, 0 warnings, 0 skipped, 2 left out\n"
    assert "left out: chart/templates, node_modules\n" in run.stderr
    assert usher("validate", "chart/templates").exit_code == 0


@pytest.mark.parametrize(
    ("pattern", "left"),
    [
        ("legacy", ["a.yaml", "team/b.json", "team/new/c.yaml"]),
        ("legacy/", ["a.yaml", "team/b.json", "team/new/c.yaml"]),
        ("*.json", ["a.yaml", "team/legacy/d.yaml", "team/new/c.yaml"]),
        ("team/*/d.yaml", ["a.yaml", "team/b.json", "team/new/c.yaml"]),
        ("./team", ["a.yaml"]),
        ("b", ["a.yaml", "team/b.json", "team/legacy/d.yaml", "team/new/c.yaml"]),
    ],
)
def test_exclude_patterns_skip_matching_files(usher: Usher, pattern: str, left: list[str]) -> None:
    written = ["a.yaml", "team/b.json", "team/legacy/d.yaml", "team/new/c.yaml"]
    _write(*written)
    assert [source.path for source in search(["."], [pattern]).files] == left
    assert [source.path for source in search(written, [pattern]).files] == left


def test_exclude_patterns_can_be_set_in_the_config_file(usher: Usher) -> None:
    _write("a.yaml")
    _write("old/b.yaml", text=BROKEN)
    _write("usher.conf", text="exclude: [old]\n")
    run = usher("validate", "--config", "usher.conf", ".")
    assert (run.exit_code, "1 left out" in run.stdout) == (0, True)


@pytest.mark.parametrize(
    "arguments", ["plan -", "restore -", "replay -", "nodes -", "audit -", "validate -", "test -"]
)
@pytest.mark.slow
def test_closed_standard_input_exits_2_in_every_command(arguments: str) -> None:
    run = subprocess.run(
        ["sh", "-c", f"{shlex.quote(sys.executable)} -m cli.main {arguments} <&-"],
        cwd=Path(__file__).parents[3],
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.returncode == 2, run.stderr
    assert "it is closed" in run.stdout + run.stderr


@pytest.mark.parametrize("command", ["plan", "restore", "export", "audit", "test"])
def test_overlong_file_name_exits_2_in_every_command(usher: Usher, command: str) -> None:
    run = usher(command, "x" * 300)
    assert run.exit_code == 2
    assert "File name too long" in run.stderr
