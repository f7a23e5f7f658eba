"""Small realistic manifests, each with its expected and its actual findings."""

import json
import os
import re
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final, NamedTuple

from click.testing import CliRunner

from cli.main import main
from tests.cli.conftest import NOW

FOLDER: Final = Path(__file__).parent
MARK: Final = "=== "
_KNOWLEDGE: Final = {"known-kind", "field-types"}
"""Checks that need knowledge of the API, which ``kubectl --local`` lacks."""
_SETTINGS: Final = ("run", "file", "encoding", "line-ends", "kubectl", "found")


@dataclass
class Case:
    """One input. The format is described in README.md."""

    place: str
    name: str
    expected: str
    """``right``, or ``refused because …`` and the like."""
    settings: dict[str, list[str]] = field(default_factory=dict)
    text: str = ""

    @property
    def key(self) -> tuple[str, str]:
        """The file and the name, by which a case is known."""
        return self.place, self.name

    def one(self, setting: str, default: str = "") -> str:
        """Return the value of a setting that appears once."""
        return next(iter(self.settings.get(setting, [])), default)

    @property
    def is_unreadable(self) -> bool:
        """Whether the input is not an object at all, as opposed to one of an unknown kind."""
        rules = {found.rpartition(" ")[2] for found in self.settings.get("found", [])}
        return self.expected.startswith("unreadable") and not rules <= _KNOWLEDGE

    @property
    def file_name(self) -> str:
        """What the file is to be called."""
        return self.one("file", "manifest.yaml")

    @property
    def data(self) -> bytes:
        """What the file holds."""
        text = self.text
        match self.one("line-ends"):
            case "windows":
                text = text.replace("\n", "\r\n")
            case "none":
                text = text.removesuffix("\n")
        return text.encode(self.one("encoding", "utf-8"))


class Judgement(NamedTuple):
    """What ``usher validate`` makes of a case."""

    outcome: str
    """A word of README.md's table."""
    found: list[str]
    """``LINE SEVERITY RULE`` of each finding."""


def judged(case: Case) -> Judgement:
    """Run ``usher validate`` on a case, in a directory of its own."""
    program: Any = SimpleNamespace(name="usher", main=main)
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, case.file_name)
        path.write_bytes(case.data)
        arguments = ["validate", "-o", "json", "--now", NOW, *case.one("run").split(), str(path)]
        run = CliRunner().invoke(program, arguments, env={"KUBECONFIG": os.devnull})
    report = json.loads(run.stdout)
    severities = [
        "suppressed" if each["suppressed"] else each["severity"] for each in report["findings"]
    ]
    found = [
        f"{each['line']} {severity} {each['rule']}"
        for each, severity in zip(report["findings"], severities, strict=True)
    ]
    counts = report["summary"]
    if run.exit_code:
        return Judgement({1: "refused", 2: "unreadable"}[run.exit_code], found)
    told = {"warning": "warned", "note": "noted"}
    word = next((told[each] for each in told if each in severities), "")
    quiet = "left alone" if counts["documents"] == counts["skipped"] else "right"
    return Judgement(word or quiet, found)


def cases() -> Iterator[Case]:
    """Every case of every file."""
    for path in sorted(FOLDER.glob("*.txt")):
        yield from _read(path)


def _read(path: Path) -> Iterator[Case]:
    for part in re.split(r"^\+\+\+ ", path.read_text("utf-8"), flags=re.MULTILINE)[1:]:
        name, *lines = part.splitlines(keepends=True)
        heads = [line.removeprefix(MARK).rstrip("\n") for line in lines if line.startswith(MARK)]
        text = "".join(line for line in lines if not line.startswith(MARK))
        case = Case(path.stem, name.strip(), heads[0], text=text)
        for setting in heads[1:]:
            key, _, value = setting.partition(" ")
            assert key in _SETTINGS, setting
            case.settings.setdefault(key, []).append(value)
        yield case
