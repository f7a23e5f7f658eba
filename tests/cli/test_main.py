"""The executable: exit codes, help, mistyped commands."""

import json
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import click
import pytest

from cli.command_line.group import usher as group
from cli.validation import validate
from rules.model.api import API_VERSION, UPSTREAM_VERSION
from tests.cli.conftest import Usher
from tests.needs import needs_program

ROOT: Final = Path(__file__).parents[2]
COMMANDS: Final = tuple(group.list_commands(click.Context(group)))
OVERVIEW_WIDTH: Final = 80 - len("  conformance  ")
"""The width that a standard terminal leaves for a summary."""


def _command(name: str) -> click.Command:
    command = group.get_command(click.Context(group), name)
    assert command is not None
    return command


def _options() -> Iterator[tuple[str, click.Option]]:
    """Every option, with the command that has it."""
    for name in COMMANDS:
        command = _command(name)
        below = command.commands.values() if isinstance(command, click.Group) else ()
        for each in (command, *below):
            for parameter in each.params:
                if isinstance(parameter, click.Option):
                    yield f"{name} {each.name}", parameter


def test_the_overview_lists_the_commands_without_importing_them() -> None:
    program = "import sys; from cli.main import main\ntry: main(['--help'])\nfinally: "
    program += "print([name for name in sys.modules if name in ('yaml', 'msgspec', 'aiohttp')])"
    run = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert "validate" in run.stdout
    assert run.stdout.endswith("[]\n")


@pytest.mark.parametrize("name", COMMANDS)
def test_overview_matches_each_commands_short_help(name: str) -> None:
    context = click.Context(group)
    summaries = {item.value: item.help for item in group.shell_complete(context, "")}
    assert summaries[name] == _command(name).get_short_help_str(limit=OVERVIEW_WIDTH)


def test_validate_avoids_heavy_imports(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text("apiVersion: v1\nkind: Pod\n", encoding="utf-8")
    heavy = ("aiohttp", "structlog", "rich", "ssl", "subprocess", "drain.hold.phases")
    program = (
        "import sys; from cli.main import main\n"
        f"try: main(['validate', {str(tmp_path)!r}])\nfinally: "
        f"print([name for name in sys.modules if name in {heavy}])"
    )
    run = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert run.stdout.endswith("[]\n")


def test_cli_runs_as_a_python_module(tmp_path: Path) -> None:
    run = subprocess.run(
        [sys.executable, "-m", "cli.main", "validate", str(tmp_path)],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.returncode == 2
    assert "in this directory or below" in run.stderr


@pytest.mark.parametrize("name", COMMANDS)
def test_help_mentions_every_option_and_has_an_example(usher: Usher, name: str) -> None:
    run = usher(name, "--help")
    assert run.exit_code == 0
    for parameter in _command(name).params:
        for option in parameter.opts if isinstance(parameter, click.Option) else ():
            assert parameter.hidden or option in run.stdout
    assert "Example" in run.stdout
    assert f"\n    usher {name}" in run.stdout


def test_every_option_has_help_and_an_environment_variable_of_its_name() -> None:
    for command, option in _options():
        assert option.help, (command, option.name)
        is_text = isinstance(option.type, click.types.StringParamType)
        assert option.metavar or not is_text, (command, option.name)
        flag = next(opt for opt in option.opts if opt.startswith("--"))
        variable = "USHER_" + flag.removeprefix("--").replace("-", "_").upper()
        if option.allow_from_autoenv:
            assert variable in (option.envvar, f"USHER_{option.name}".upper()), command


def test_files_are_completed_wherever_one_is_wanted() -> None:
    wanted = [
        (command, option)
        for command, option in _options()
        if (option.metavar or "").startswith(("FILE", "DIR"))
    ]
    assert len(wanted) > 5
    for command, option in wanted:
        assert isinstance(option.type, click.Path), (command, option.name)


def test_option_is_boolean_in_all_commands_or_in_none() -> None:
    """One configuration file serves all commands."""
    flags = {option.name for _, option in _options() if option.is_flag}
    others = {option.name for _, option in _options() if not option.is_flag}
    assert flags & others == {"dry_run"}  # kubectl's drain has three kinds of it


def test_help_command_equals_the_help_flag(usher: Usher) -> None:
    assert usher("help", "validate") == usher("validate", "--help")
    assert usher("help") == usher("--help")


def test_version_flag_and_command_print_the_version(usher: Usher) -> None:
    assert usher("--version").stdout.startswith("usher 0.")
    assert usher("-V").stdout == usher("--version").stdout
    about = json.loads(usher("version", "-o", "json").stdout)
    assert (about["kubernetes"], about["api"]) == (UPSTREAM_VERSION, API_VERSION)
    assert usher("version").stdout.startswith(f"usher {about['version']}: ")


def test_mistyped_command_exits_2_with_a_suggestion(usher: Usher) -> None:
    run = usher("valdate")
    assert run.exit_code == 2
    assert "no command 'valdate'; did you mean 'validate'?" in run.stderr


def test_mistyped_global_option_exits_2_with_a_suggestion(usher: Usher) -> None:
    run = usher("--verson")
    assert run.exit_code == 2
    assert "--version" in run.stderr


def test_internal_error_exits_3(usher: Usher, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: Any, **__: Any) -> None:
        raise RuntimeError("a bug")

    monkeypatch.setattr(validate.RepositoryRun, "add_to", fail)
    Path("a.yaml").write_text("kind: Job", encoding="utf-8")
    run = usher("validate", "a.yaml")
    assert run.exit_code == 3
    assert "RuntimeError: a bug" in run.stderr
    assert "internal error; please report it" in run.stderr


def test_keyboard_interrupt_exits_130(usher: Usher, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*_: Any, **__: Any) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(validate, "find_inputs", interrupt)
    assert usher("validate", "a.yaml").exit_code == 130


@pytest.mark.slow
@needs_program("bash")
def test_closed_pipe_exits_141_without_a_traceback(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text("---\nkind: Pod\nspec: {}\n" * 20_000, encoding="utf-8")
    command = shlex.join([sys.executable, "-m", "cli.main", "validate", str(tmp_path / "a.yaml")])
    run = subprocess.run(
        ["bash", "-c", f"{command} | head -1; exit ${{PIPESTATUS[0]}}"],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.returncode == 141
    assert run.stderr == ""
    assert len(run.stdout.splitlines()) == 1


def test_help_leads_with_the_everyday_commands(usher: Usher) -> None:
    section = usher("--help").stdout.split("\n\n")[3]
    names = [line.split()[0] for line in section.splitlines()[1:]]
    assert names == ["status", "check", "drain", "evict", "validate", "pause", "resume"]


def _run_as_program(arguments: list[str], *, before: str = "", after: str = "pass"):
    program = f"import sys\n{before}\nfrom cli.main import main\ntry: main()\nfinally: {after}"
    command = [sys.executable, "-c", program, *arguments]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("name", ["status", "audit", "nodes"])
def test_command_imports_only_what_it_uses(tmp_path: Path, name: str) -> None:
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(
        "current-context: c\n"
        "contexts: [{name: c, context: {cluster: c, user: u}}]\n"
        "users: [{name: u, user: {token: t}}]\n"
        "clusters: [{name: c, cluster: {server: 'https://127.0.0.1:1'}}]\n",
        encoding="utf-8",
    )
    run = _run_as_program([name, f"--kubeconfig={kubeconfig}"], after="print(*sys.modules)")
    assert run.returncode == 3
    assert "Is the API server up" in run.stderr
    unused = {"kubernetes_asyncio.client.models", "aiohttp.web", "rich.table"}
    assert unused & set(run.stdout.split()) == set()


@pytest.mark.parametrize("name", ["certs", "controller", "serve", "supervise"])
def test_server_defers_no_import(name: str) -> None:
    run = _run_as_program([name, "--help"], after="print(sys.get_lazy_imports())")
    assert run.stdout.endswith("\nnormal\n")


@pytest.mark.parametrize("module", ["yaml", "rules.evaluate"])
def test_failed_lazy_import_exits_3(module: str) -> None:
    run = _run_as_program(
        ["validate", "examples/policies"], before=f"sys.modules[{module!r}] = None"
    )
    assert run.returncode == 3
    assert "usher: internal error" in run.stderr
