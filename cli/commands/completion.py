"""``usher completion``: print a shell completion script."""

from typing import Final

import click

from cli.command_line.completion import SHELLS, script
from cli.command_line.options import CONTEXT_SETTINGS

_EPILOG: Final = """\b
Examples:
  source <(usher completion bash)                                   # in ~/.bashrc
  source <(usher completion zsh)                                    # in ~/.zshrc, after compinit
  usher completion fish > ~/.config/fish/completions/usher.fish

The commands also run as a kubectl plugin, as in 'kubectl usher status'. kubectl completes them by
itself (1.26 and newer), as long as kubectl_complete-usher is in PATH: it is installed beside usher.
"""


@click.command(name="completion", context_settings=CONTEXT_SETTINGS, epilog=_EPILOG)
@click.argument("shell", type=click.Choice(SHELLS))
def command(shell: str) -> None:
    """Print a shell completion script.

    It completes commands, options and their values, files and kubeconfig contexts.
    """
    click.echo(script(shell))
