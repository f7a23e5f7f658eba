"""The results of the dry runs that test the path from an API server to Usher."""

import re
from collections.abc import Iterable
from enum import Enum, auto
from typing import Final, NamedTuple

WEBHOOK_ANSWER: Final = "Usher's webhook answered this dry run"
"""The warning for the dry run of a policy that has the probe's name."""
_read_gate_warning: Final = re.compile(r"Usher's gate answered.*mode=(\w+) secret=(\w+)").search


class Probe(Enum):
    """The result of a dry-run eviction of a pod that does not exist."""

    NOT_SENT = auto()
    ANSWERED = auto()
    FAILED_OPEN = auto()
    FAILED_CLOSED = auto()
    DENIED = auto()
    """Another webhook or policy rejected the call."""


class GateAnswer(NamedTuple):
    probe: Probe = Probe.NOT_SENT
    mode: str = "hold"
    authentication: str = "valid"
    """Whether the secret was valid, unset or wrong."""

    @property
    def has_failed(self) -> bool:
        return self.probe in (Probe.FAILED_OPEN, Probe.FAILED_CLOSED)

    @property
    def has_wrong_secret(self) -> bool:
        """A gate that only warns starts no responder, so it needs no secret."""
        return self.mode == "hold" and self.authentication == "wrong"


def read_gate_answer(warnings: Iterable[str]) -> GateAnswer:
    """Read the gate's warnings. Its validating webhooks are called without the secret."""
    found = filter(None, map(_read_gate_warning, warnings))
    answers = [GateAnswer(Probe.ANSWERED, *match.groups()) for match in found]
    return min(
        answers, key=lambda a: a.authentication == "wrong", default=GateAnswer(Probe.FAILED_OPEN)
    )
