"""The group of all commands, which loads each one by its name.

Besides ``usher`` itself, shell completion and the configuration file need the commands' flags.
"""

import gc
import importlib
import re
import sys
from typing import Any, Final

import click
from click.shell_completion import CompletionItem

from cli.terminal.exits import OutputClosed
from cli.terminal.suggestions import did_you_mean
from cluster.release import VERSION

_COMMANDS_BY_TASK: Final = {
    "Everyday commands": {
        "status": "Show what each eviction is waiting for.",
        "check": "Show what is protected, and whether drains will finish.",
        "drain": "Cordon nodes, evict their pods and wait.",
        "evict": "Request the eviction of pods and wait for it.",
        "validate": "Validate manifests offline, as a cluster would.",
        "pause": "Pause all evictions that Usher handles.",
        "resume": "Resume evictions after 'usher pause'.",
    },
    "Inspect and test": {
        "audit": "Validate the objects stored in a cluster.",
        "explain": "Explain a rule, or list all of them.",
        "nodes": "Show zone health, and when pods would be evicted.",
        "test": "Run test cases against the admission rules.",
        "replay": "Replay recorded admission requests offline.",
        "plan": "Print what the controller would write.",
        "conformance": "Test a running responder against the protocol.",
    },
    "Run in a cluster": {
        "serve": "Run the admission webhook.",
        "controller": "Run the controller.",
        "certs": "Issue, inspect and rotate the webhook's certificates.",
        "crds": "Print the CustomResourceDefinitions.",
        "supervise": "Keep a command running inside its container.",
        "probe": "Check that the API server can call Usher, for 'helm test'.",
        "leader": "Wait until a controller renews its Lease, for 'helm test'.",
    },
    "Back up": {
        "export": "Back up a cluster's EvictionRequests and Evictions.",
        "restore": "Recreate EvictionRequests from an export.",
    },
    "Other": {
        "completion": "Print a shell completion script.",
        "version": "Print the versions of Usher and of its Kubernetes rules.",
    },
}
"""The first sentence of each command's help, repeated so that ``--help`` imports no command."""
_SUMMARIES: Final = {
    name: text for task in _COMMANDS_BY_TASK.values() for name, text in task.items()
}
COMPLETION_VARIABLE: Final = "_USHER_COMPLETE"
"""The environment variable of the completion scripts, independent of the program's name."""
PLUGIN: Final = "kubectl usher"
"""The program's name in help texts when kubectl runs it as a plugin."""
_OWN_NAME: Final = rf"\busher(?= ({'|'.join(_SUMMARIES)})\b)"
"""Matches ``usher`` at the start of an example command."""


def _import_command(name: str) -> click.Command:
    """Import a subcommand. Modules live until exit, so collecting their objects only costs time."""
    module = f"cli.commands.{name}"
    if module not in sys.modules:
        gc.disable()
        try:
            importlib.import_module(module)
            gc.freeze()
        finally:
            gc.enable()
    command: click.Command = importlib.import_module(module).command
    return command


class Commands(click.Group):
    """Loads each subcommand on demand from ``cli.commands.<name>.command``."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002 - click's signature
        return sorted(_SUMMARIES)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import the command, or suggest a similar name if it is unknown."""
        if cmd_name not in _SUMMARIES:
            if cmd_name.startswith("-"):
                return None  # click reports unknown options itself
            raise click.UsageError(
                f"no command '{cmd_name}'{did_you_mean(cmd_name, _SUMMARIES)}", ctx
            )
        command = _import_command(cmd_name)
        if ctx.find_root().info_name == PLUGIN:
            rewrite_help_for_kubectl(command)
        return command

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Return shell completions for subcommand names, without importing the subcommands."""
        if incomplete.startswith("-"):
            return super().shell_complete(ctx, incomplete)
        return [
            CompletionItem(name, help=summary)
            for name, summary in sorted(_SUMMARIES.items())
            if name.startswith(incomplete)
        ]

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        """Write the grouped subcommand list of ``--help``, without importing the subcommands."""
        width = max(map(len, _SUMMARIES))
        for task, commands in _COMMANDS_BY_TASK.items():
            with formatter.section(task):
                formatter.write_dl([(name.ljust(width), text) for name, text in commands.items()])

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Read ``help COMMAND`` as ``COMMAND --help``, as kubectl and helm do."""
        if args[:1] == ["help"]:
            args = [*args[1:], "--help"]
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command, keeping click from turning a closed pipe into exit code 1."""
        try:
            return super().invoke(ctx)
        except BrokenPipeError:
            raise OutputClosed from None


@click.command(
    cls=Commands,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog="Example: usher validate -f manifests/\n\nExit codes: 0 success, 1 violations, "
    "2 bad usage or input, 3 internal or cluster failure, 130 interrupted.",
)
@click.version_option(VERSION, "-V", "--version", message="usher %(version)s")
def usher() -> None:
    """Graceful, coordinated pod eviction for Kubernetes."""


def rewrite_help_for_kubectl(command: click.Command) -> None:
    """Replace ``usher`` with ``kubectl usher`` in the command's help."""

    def with_plugin_name(text: str | None) -> str | None:
        return text and re.sub(_OWN_NAME, PLUGIN, text)

    command.help, command.epilog = with_plugin_name(command.help), with_plugin_name(command.epilog)
    for parameter in command.params:
        if isinstance(parameter, click.Option):
            parameter.help = with_plugin_name(parameter.help)
    for subcommand in command.commands.values() if isinstance(command, click.Group) else ():
        rewrite_help_for_kubectl(subcommand)
