"""Writes the guards of the catalog into the chart's values and their schema."""

import re
import textwrap
from typing import Any, Final

from rules.catalog import GUARDS
from rules.rule import Enforcement
from tools.generate.chart_values import CHART

_BLOCK: Final = re.compile(r"(?<=^enforce:\n)(?:  .*\n)*", re.MULTILINE)
_ENTRY: Final = re.compile(r"(?P<comment>(?:  #.*\n)+)  (?P<name>[\w-]+):")
_WIDTH: Final = 100


def values_with_guards() -> str:
    """values.yaml as it is, with each guard and its default mode under ``enforce``.

    A guard keeps its position and its comment, which may name other values. A new one comes last.
    """
    text = (CHART / "values.yaml").read_text(encoding="utf-8")
    return _BLOCK.sub(lambda block: _entries(block[0]), text)


def _entries(block: str) -> str:
    comments = {each["name"]: each["comment"] for each in _ENTRY.finditer(block)}
    for name, guard in GUARDS.items():
        comments.setdefault(name, _comment(guard.doc))
    return "".join(
        f"{comment}  {name}: {_default_mode(name)}\n"
        for name, comment in comments.items()
        if name in GUARDS
    )


def _comment(doc: str) -> str:
    """The first paragraph of a guard's docstring, as a comment in Markdown."""
    requirement = doc.partition("\n\n")[0].replace("``", "`")
    lines = textwrap.wrap(requirement, _WIDTH - len("  # "), break_on_hyphens=False)
    return "".join(f"  # {line}\n" for line in lines)


def _default_mode(name: str) -> str:
    mode = GUARDS[name].enforcement
    return '"off"' if mode is Enforcement.OFF else mode.value  # YAML reads a bare off as false.


def add_guards(schema: dict[str, Any], names: list[str]) -> None:
    """Let ``enforce`` and ``enforceIn`` of the chart's ``schema`` accept exactly ``names``."""
    modes = [mode.value for mode in Enforcement]
    values = schema["properties"]
    values["enforce"]["properties"] = {name: {"type": "string", "enum": modes} for name in names}
    (namespace,) = values["enforceIn"]["patternProperties"].values()
    namespace["propertyNames"]["enum"] = names
