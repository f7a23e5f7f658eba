"""Pages of the site that are made while it is built: every command, and every field of the API."""

import inspect
import re
import textwrap
from collections.abc import Iterator
from typing import Any, Final

import click

from cli.command_line.group import usher
from cli.crd import definitions

_COMMANDS: Final = """# Commands

Flags can also come from the environment or a [configuration file](file-formats.md#configuration).
The exit codes are 0 for success, 1 for violations, 2 for bad usage or input, 3 for an internal or
cluster failure, and 130 for Ctrl-C.
"""
_API: Final = """# API

These descriptions come from the CRDs (`usher crds`). [Rules](rules.md) lists the validation that
spans fields and updates.
"""
_FENCE: Final = "```"


def commands() -> str:
    """The page of all commands."""
    context = click.Context(usher)
    found = ((name, usher.get_command(context, name)) for name in usher.list_commands(context))
    sections = (_command(f"usher {name}", each) for name, each in found if each is not None)
    return _COMMANDS + "".join(sections)


def api() -> str:
    """The page of all kinds."""
    return _API + "".join(map(_kind, definitions()))


def _command(path: str, command: click.Command) -> str:
    """A command, and those below it."""
    text = f"\n## {path}\n\n{inspect.cleandoc(command.help or '')}\n"
    if isinstance(command, click.Group):
        return text + "".join(
            _command(f"{path} {name}", each) for name, each in sorted(command.commands.items())
        )
    with click.Context(command, info_name=path, **command.context_settings) as context:
        usage = " ".join(command.collect_usage_pieces(context))
        rows = "".join(_option(each, context) for each in command.params)
    text += f"\n{_FENCE}text\n{path} {usage}\n{_FENCE}\n"
    if rows:
        text += f"\n| Option | Default | Description |\n|---|---|---|\n{rows}"
    _, marked, examples = (command.epilog or "").partition("Examples:\n")
    if marked:
        lines = examples.splitlines()
        shown = textwrap.dedent("\n".join(line for line in lines if line.startswith(" ")))
        said = " ".join(line for line in lines if not line.startswith(" ")).strip("\b ")
        text += f"\n{_FENCE}text\n{shown}\n{_FENCE}\n\n{said}\n"
    return text


def _option(parameter: click.Parameter, context: click.Context) -> str:
    """A row; arguments stand in the usage."""
    if not isinstance(parameter, click.Option):
        return ""
    record = parameter.get_help_record(context)
    if record is None:
        return ""
    # Some defaults are words, and stand in the text.
    text, _, words = (parameter.help or "").partition("  [default: ")
    default = parameter.get_help_extra(context).get("default")
    shown = f"`{default}`" if default not in (None, '""') else words.removesuffix("]")
    return f"| `{_cell(record[0])}` | {_cell(shown)} | {_cell(text)} |\n"


def _kind(definition: dict[str, Any]) -> str:
    spec = definition["spec"]
    (version,) = spec["versions"]
    schema = version["schema"]["openAPIV3Schema"]
    rows = "".join(_fields(schema, ""))
    return (
        f"\n## {spec['names']['kind']}\n\n`{spec['group']}/{version['name']}`. "
        f"{schema['description']}\n\n| Field | Type | Description |\n|---|---|---|\n{rows}"
    )


def _fields(schema: dict[str, Any], path: str) -> Iterator[str]:
    """A row for each field below ``schema``, whose own path is ``path``."""
    for name, each in schema.get("properties", {}).items():
        if not path and name in ("apiVersion", "kind", "metadata"):
            continue
        below, shown = each.get("items", each), f"{path}{name}"
        kind = f"[]{below.get('type', '')}" if "items" in each else each.get("type", "")
        yield f"| `{shown}` | {kind} | {_cell(each.get('description', ''))} |\n"
        yield from _fields(below, f"{shown}[]." if "items" in each else f"{shown}.")


def _cell(text: str) -> str:
    return re.sub(r"\s+", " ", text).replace("|", "\\|").replace("<", "&lt;")
