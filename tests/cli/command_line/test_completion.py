"""Shell completion for ``usher`` and for the kubectl plugin, and the plugin's name in its help."""

import shlex
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest
import yaml

from cli.command_line import completion
from tests.cli.conftest import Usher
from tests.fakes.programs.scripts import write_launcher
from tests.needs import needs_bash

ROOT: Final = Path(__file__).parents[3]
PLUGIN: Final = "import sys; sys.argv[0] = '/usr/bin/kubectl-usher'; import cli.main as m; m.main()"

Complete = Callable[..., list[str]]


@pytest.fixture
def complete(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Complete:
    """Return the completions that kubectl gets for these words, the last of which is incomplete."""

    def complete(*words: str) -> list[str]:
        monkeypatch.setattr(sys, "argv", ["kubectl_complete-usher", *words])
        completion.complete_for_kubectl()
        return capsys.readouterr().out.splitlines()

    return complete


def test_kubectl_completion_offers_commands_options_values_and_files(complete: Complete) -> None:
    assert complete("resu") == ["resume\tResume evictions after 'usher pause'.", ":4"]
    assert complete("certs", "iss") == ["issue\tIssue a CA and a serving certificate.", ":4"]
    assert complete("explain", "silence-b") == ["silence-before-handover", ":4"]
    assert complete("status", "--output", "j") == ["json", ":4"]
    assert complete("validate", "--enforce", "first-s") == ["first-sync=", ":4"]
    assert complete("validate", "") == [":0"]
    assert complete("nothing") == [":4"]
    assert len(complete()) > 10


def test_contexts_are_completed(
    complete: Complete, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    contexts = [{"name": name, "context": {}} for name in ("production", "test")]
    (tmp_path / "config").write_text(yaml.safe_dump({"contexts": contexts}))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    assert complete("status", "--context", "p") == ["production", ":4"]
    monkeypatch.setenv("KUBECONFIG", __file__)
    assert complete("status", "--context", "p") == [":4"]


@needs_bash(4, 4)
def test_bash_script_completes_a_command(tmp_path: Path) -> None:
    write_launcher(tmp_path / "usher", sys.executable, "-m", "cli.main")
    script = f"""
        PATH={shlex.quote(str(tmp_path))}:$PATH
        source <(usher completion bash)
        COMP_WORDS=(usher contr) COMP_CWORD=1
        _usher_completion usher
        echo "${{COMPREPLY[*]}}"
    """
    run = subprocess.run(
        ["bash", "-c", script], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert (run.stdout, run.stderr) == ("controller\n", "")


@pytest.mark.parametrize("shell", completion.SHELLS)
def test_every_shell_has_a_script(usher: Usher, shell: str) -> None:
    run = usher("completion", shell)
    assert run.exit_code == 0
    assert f"_USHER_COMPLETE={shell}_complete" in run.stdout


def test_plugin_help_calls_the_program_kubectl_usher() -> None:
    for arguments, words in (
        (["pause", "--help"], ("Usage: kubectl usher pause", "    kubectl usher resume")),
        (["certs", "issue", "--help"], ("    kubectl usher certs issue --dir",)),
        (["--help"], ("Example: kubectl usher validate",)),
    ):
        command = [sys.executable, "-c", PLUGIN, *arguments]
        run = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
        for each in words:
            assert each in run.stdout
