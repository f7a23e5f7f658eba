"""Write the JSON Schemas of the files that users write to docs/schemas/."""

import json
from collections import defaultdict
from pathlib import Path
from typing import Any, Final

import click

from cli.cases.schema import CaseTable
from cli.command_line.configuration import (
    configurable_options,
    takes_map,
    takes_map_of_objects,
    takes_nested_map,
)
from cli.command_line.group import usher
from cli.nodes.timeline import TimelineFile

FOLDER: Final = Path(__file__).parents[2] / "docs" / "schemas"
_DIALECT: Final = {"$schema": "https://json-schema.org/draft/2020-12/schema"}


def schemas() -> dict[str, dict[str, Any]]:
    """Return each schema by its file name."""
    return {
        "config.json": _DIALECT | _configuration(),
        "cases.json": _DIALECT | CaseTable.model_json_schema(),
        "timeline.json": _DIALECT | TimelineFile.model_json_schema(),
    }


def _configuration() -> dict[str, Any]:
    options: dict[str, dict[str, click.Option]] = defaultdict(dict)
    for command, key, option in configurable_options(usher):
        options[key][command] = option
    return {
        "title": "Usher configuration file",
        "type": "object",
        "additionalProperties": False,
        "properties": {key: _property(options[key]) for key in sorted(options)},
    }


def _property(options: dict[str, click.Option]) -> dict[str, Any]:
    """Describe a key by all commands that have it. A value is valid if one of them accepts it."""
    commands, variants = defaultdict(list), []
    for command, option in options.items():
        commands[option.help].append(command)
        variants += [each for each in _variants(option) if each not in variants]
    text = "\n".join(f"{', '.join(names)}: {help_}" for help_, names in commands.items())
    return {"description": text} | (variants[0] if len(variants) == 1 else {"anyOf": variants})


def _variants(option: click.Option) -> list[dict[str, Any]]:
    value = _scalar(option.type)
    if not option.multiple:
        return [value]
    variants = [value, {"type": "array", "items": value}]
    if takes_map_of_objects(option):
        value = {"type": "object"}
    if takes_nested_map(option):
        value = {"type": "object", "additionalProperties": value}
    if takes_map(option):
        variants.append({"type": "object", "additionalProperties": value})
    return variants


def _scalar(kind: click.ParamType[Any]) -> dict[str, Any]:
    if isinstance(kind, click.Choice):
        # Editors read an unquoted 1.3 as a number.
        numbers = [float(each) for each in kind.choices if each.replace(".", "", 1).isdigit()]
        return {"enum": [*kind.choices, *numbers]}
    if isinstance(kind, click.types.BoolParamType):
        return {"type": "boolean"}
    if not isinstance(kind, click.types.IntParamType | click.types.FloatParamType):
        return {"type": ["string", "number"]}
    schema: dict[str, Any] = {
        "type": "integer" if isinstance(kind, click.types.IntParamType) else "number"
    }
    if isinstance(kind, click.IntRange | click.FloatRange):
        bounds = {"exclusiveMinimum" if kind.min_open else "minimum": kind.min, "maximum": kind.max}
        schema |= {name: bound for name, bound in bounds.items() if bound is not None}
    return schema


if __name__ == "__main__":
    FOLDER.mkdir(exist_ok=True)
    for name, content in schemas().items():
        (FOLDER / name).write_text(json.dumps(content, indent=2) + "\n", encoding="utf-8")
