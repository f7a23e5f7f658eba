"""What a generated repository deploys. This uses none of Usher's code.

A slot is one place that sets a responder list. A route is one way to the cluster: the slots that it
passes, in the order in which the tools apply them. The last slot of a route is what is deployed.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import yaml

ANNOTATION = "usher.dev/eviction-responders"
VALID = [{"name": "acme.io/drain", "priority": 10000}]
WITH_VARIABLES = [
    [{"name": "${DOMAIN}/drain", "priority": 10000}],
    [{"name": "acme.io/drain", "priority": "${PRIORITY}"}],
]
VARIABLES = {"DOMAIN": "acme.io", "PRIORITY": "10000", "RESERVED": "500"}
INVALID = [
    [{"name": "Not A Name", "priority": 10000}],
    [{"name": "acme.io/drain", "priority": 500}],
    [{"name": "acme.io/drain"}],
]
INVALID_BESIDE_VARIABLE = [{"name": "Not A Name", "priority": "${PRIORITY}"}]
INVALID_WHEN_SUBSTITUTED = [{"name": "acme.io/drain", "priority": "${RESERVED}"}]


@dataclass(eq=False)
class Slot:
    file: str
    responders: list
    may_have_variables: bool = True
    """False for a patch in a string, whose variables the file's own deployer would substitute."""
    needs_build: bool = False
    """Whether only a build can tell what the value means, as for a JSON patch of a policy."""
    substitution: str = ""
    """How its application substitutes variables: "inline", "cluster", "parent" or not at all."""

    @property
    def annotation(self) -> str:
        return (
            json.dumps(self.responders)
            .replace('"${PRIORITY}"', "${PRIORITY}")
            .replace('"${RESERVED}"', "${RESERVED}")
        )


@dataclass
class Repository:
    files: dict[str, Callable[[], object]] = field(default_factory=dict)
    """Each file's content is made when it is written, after an error has been planted."""
    slots: list[Slot] = field(default_factory=list)
    routes: list[list[Slot]] = field(default_factory=list)
    correctable: list[Slot] = field(default_factory=list)
    """The bases for which there can be evidence that only their overlays are deployed."""
    flux_objects: list[Callable[[], dict]] = field(default_factory=list)
    can_be_built: bool = True
    planted: Slot | None = None

    @property
    def is_error_deployed(self) -> bool:
        return any(route[-1] is self.planted for route in self.routes)

    def write(self, root: Path) -> None:
        (root / ".git").mkdir(parents=True)
        for name, make in self.files.items():
            content = make()
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            text = content if isinstance(content, str) else yaml.safe_dump(content, sort_keys=False)
            (root / name).write_text(text, encoding="utf-8")
