"""The executable ``usher``: finds the command, reads the configuration, sets the exit code.

Exit codes: 0 clean, 1 violations, 2 bad usage or input, 3 internal or cluster failure,
130 interrupted by Ctrl-C. Programs that run until they are told to end take that as the end: 0.
"""

import importlib
import os
import re
import sys
from collections.abc import Sequence
from typing import Any, Final, NoReturn

import click
from click.shell_completion import CompletionItem

from cli.exits import BAD_INPUT, CLEAN, INTERNAL, INTERRUPTED, OUTPUT_CLOSED, OutputClosed
from cli.suggestions import nearest
from cluster.release import VERSION

_SUMMARIES: Final = {
    "audit": "Validate the objects stored in a cluster.",
    "certs": "Issue, inspect and rotate the webhook's certificates.",
    "completion": "Print a script by which a shell completes command lines.",
    "conformance": "Try whether a responder keeps to the protocol.",
    "controller": "Run the controller.",
    "crds": "Print the CustomResourceDefinitions, generated from the model.",
    "export": "Back up a cluster's EvictionRequests and Evictions.",
    "drain": "Cordon nodes, evict their pods and wait.",
    "evict": "Request the eviction of pods and wait for it.",
    "explain": "Explain a rule, or list all of them.",
    "nodes": "Show zone health, and when pods would be evicted.",
    "pause": "Pause all evictions that Usher handles.",
    "plan": "Print what the controller would write.",
    "replay": "Replay recorded admission requests offline.",
    "restore": "Recreate EvictionRequests from an export.",
    "resume": "Resume evictions after 'usher pause'.",
    "serve": "Run the admission webhook.",
    "status": "Show what each eviction is waiting for.",
    "supervise": "Keep a command running inside its container.",
    "test": "Run test cases against the admission rules.",
    "validate": "Validate manifests offline, as a cluster would.",
    "version": "Print the version, and whose verdicts it gives.",
}
"""Command → the first sentence of its help. Modules are imported only when their command runs, so
that ``usher --help`` and the short-lived commands do not wait for the web server's libraries."""


COMPLETION_VARIABLE: Final = "_USHER_COMPLETE"
"""By which the scripts of ``usher completion`` ask, whatever the program is called."""
_NOT_ON_WINDOWS: Final = ("fcntl", "resource", "uvloop")
"""What servers import when they start, and who writes certificates. All else runs anywhere."""
_PLUGIN: Final = "kubectl usher"
"""What the program is called that kubectl runs under the name ``kubectl-usher``."""
_OWN_NAME: Final = rf"\busher(?= ({'|'.join(_SUMMARIES)})\b)"
"""The program in a command line."""


class Commands(click.Group):
    """The commands, each in the module ``cli.commands.<name>`` as ``command``."""

    def list_commands(self, ctx: click.Context) -> list[str]:  # noqa: ARG002 - click's signature
        """Every command's name."""
        return sorted(_SUMMARIES)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Import and return the command; an unknown one is an error that names the nearest."""
        if cmd_name not in _SUMMARIES:
            if cmd_name.startswith("-"):
                return None  # an option of ours that does not exist: click's own error
            raise click.UsageError(f"no command '{cmd_name}'{nearest(cmd_name, _SUMMARIES)}", ctx)
        command: click.Command = importlib.import_module(f"cli.commands.{cmd_name}").command
        if ctx.find_root().info_name == _PLUGIN:
            _rename(command)
        return command

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Complete commands without importing them."""
        if incomplete.startswith("-"):
            return super().shell_complete(ctx, incomplete)
        return [
            CompletionItem(name, help=summary)
            for name, summary in sorted(_SUMMARIES.items())
            if name.startswith(incomplete)
        ]

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        """List the commands without importing them."""
        with formatter.section("Commands"):
            formatter.write_dl(sorted(_SUMMARIES.items()))

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Read ``help COMMAND`` as ``COMMAND --help``, as kubectl and helm do."""
        if args[:1] == ["help"]:
            args = [*args[1:], "--help"]
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command; a closed pipe is told from an error."""
        try:
            return super().invoke(ctx)
        except BrokenPipeError:
            raise OutputClosed from None


@click.command(
    cls=Commands,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
    epilog="Example: usher validate -f manifests/  ·  Exit codes: 0 clean, 1 violations, "
    "2 bad usage or input, 3 internal or cluster failure, 130 interrupted.",
)
@click.version_option(VERSION, "-V", "--version", message="usher %(version)s")
def usher() -> None:
    """Graceful, coordinated pod eviction for Kubernetes, and its enforcement."""


def _rename(command: click.Command) -> None:
    """Let the texts of ``command`` call the program as kubectl's users do."""

    def renamed(text: str | None) -> str | None:
        return text and re.sub(_OWN_NAME, _PLUGIN, text)

    command.help, command.epilog = renamed(command.help), renamed(command.epilog)
    for parameter in command.params:
        if isinstance(parameter, click.Option):
            parameter.help = renamed(parameter.help)
    for below in command.commands.values() if isinstance(command, click.Group) else ():
        _rename(below)


def main(args: Sequence[str] | None = None, **extra: Any) -> NoReturn:
    """Run ``usher`` with ``args`` (default: the process's own) and exit.

    ``extra`` goes to :meth:`click.Command.main`, such as ``prog_name``.
    """
    sys.exit(_run(args, **extra))


def _run(args: Sequence[str] | None, **extra: Any) -> int:
    try:
        if sys.argv[0].endswith(_PLUGIN.replace(" ", "-")):
            extra.setdefault("prog_name", _PLUGIN)
            _rename(usher)
        extra.setdefault("complete_var", COMPLETION_VARIABLE)
        # click takes colours out where the output is no terminal, but knows nothing of NO_COLOR.
        # Logs of CI are none, either, and show colours where FORCE_COLOR asks for them.
        forced = True if os.environ.get("FORCE_COLOR") else None
        extra.setdefault("color", False if os.environ.get("NO_COLOR") else forced)
        # Outside of standalone mode click returns the code of ctx.exit().
        code = usher.main(args=args, standalone_mode=False, **extra)
        sys.stdout.flush()
    except click.ClickException as error:
        error.show()
        return error.exit_code
    except click.Abort:
        return INTERRUPTED
    except (OutputClosed, BrokenPipeError):
        # What is left in the buffer has nowhere to go; without this Python would complain.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return OUTPUT_CLOSED
    except Exception as error:  # noqa: BLE001 - the last line of defence: exit code 3, never 1
        if isinstance(error, ModuleNotFoundError) and error.name in _NOT_ON_WINDOWS:
            click.echo(f"Error: this needs Linux or macOS: there is no {error.name} here", err=True)
            return BAD_INPUT
        sys.excepthook(type(error), error, error.__traceback__)
        click.echo("usher: internal error; please report it with the lines above", err=True)
        return INTERNAL
    return code if isinstance(code, int) else CLEAN


if __name__ == "__main__":
    main()
