"""Shell completion for ``usher`` and ``kubectl usher``.

kubectl runs ``kubectl_complete-usher`` with the words after ``usher``; the last is incomplete. It
expects one value and description per line, then a ``ShellCompDirective`` number of spf13/cobra.
"""

import sys
from typing import Final

import click
from click.shell_completion import ShellComplete, get_completion_class

from cli.command_line.group import COMPLETION_VARIABLE, usher
from cli.terminal.exits import InputError

SHELLS: Final = ("bash", "zsh", "fish")
_PROGRAM: Final = "usher"
_DIRECTIVES: Final = {"plain": 4, "file": 0, "dir": 16}
"""click's completion types as cobra's NoFileComp, Default and FilterDirs."""


def script(shell: str) -> str:
    kind = get_completion_class(shell)
    if kind is None:
        raise InputError(f"no completion for {shell}")
    return kind(usher, {}, _PROGRAM, COMPLETION_VARIABLE).source()


def complete_for_kubectl() -> None:
    """Print the completions for ``kubectl usher``, as the program ``kubectl_complete-usher``."""
    *words, incomplete = sys.argv[1:] or [""]
    items = ShellComplete(usher, {}, _PROGRAM, COMPLETION_VARIABLE).get_completions(
        words, incomplete
    )
    for item in items:
        if item.type == "plain":
            click.echo(f"{item.value}\t{item.help}" if item.help else str(item.value))
    click.echo(f":{_DIRECTIVES[items[0].type if items else 'plain']}")
