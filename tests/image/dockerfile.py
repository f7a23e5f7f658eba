"""Reads our Dockerfile: stages, and their instructions with the variables filled in."""

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[2]


@dataclass(frozen=True, slots=True)
class Instruction:
    """One instruction; a continued line is one line."""

    name: str
    value: str

    @property
    def words(self) -> list[str]:
        """The value as a shell would split it."""
        return shlex.split(self.value)


@dataclass(slots=True)
class Stage:
    """The instructions from one FROM to the next."""

    base: str
    name: str
    instructions: list[Instruction] = field(default_factory=list)

    def all(self, name: str) -> list[Instruction]:
        """The instructions called ``name``, in order."""
        return [found for found in self.instructions if found.name == name]

    def one(self, name: str) -> Instruction:
        """The only instruction called ``name``."""
        (found,) = self.all(name)
        return found


def read() -> list[Stage]:
    """The stages that have instructions, in order, each with the image of its default base."""
    text = (ROOT / "Dockerfile").read_text(encoding="utf-8")
    stages: list[Stage] = []
    for instruction in _instructions(text):
        if instruction.name == "FROM":
            base, _, name = instruction.value.partition(" AS ")
            base, images = _with_defaults(base), {each.name: each.base for each in stages}
            stages.append(Stage(images.get(base, base), name))
        elif stages:
            stages[-1].instructions.append(instruction)
    return [stage for stage in stages if stage.instructions]


def _instructions(text: str) -> Iterator[Instruction]:
    lines = [line for line in text.splitlines() if not line.lstrip().startswith("#")]
    for line in re.sub(r"\\\n\s*", "", "\n".join(lines)).splitlines():
        if line.strip():
            name, _, value = line.partition(" ")
            yield Instruction(name, value.strip())


def _with_defaults(text: str) -> str:
    return re.sub(r"\${\w+:-(.*?)}", r"\1", text)
