"""The results of the dry runs that test the path from an API server to Usher."""

import re
from collections.abc import Iterable
from enum import Enum, auto
from typing import Final, NamedTuple

WEBHOOK_ANSWER: Final = "Usher's webhook answered this dry run"
"""The warning for the dry run of a policy that has the probe's name."""
_read_gate_warning: Final = re.compile(r"Usher's gate answered.*mode=(\w+) secret=(\w+)").search
_find_crd_error: Final = re.compile(
    r"failed to configure (?:policy|binding): [\w :'`]+usher\.dev/\w+, Kind=\w+[\w '`]*"
).search


class Probe(Enum):
    """The result of a dry-run eviction of a pod that does not exist."""

    NOT_SENT = auto()
    ANSWERED = auto()
    FAILED_OPEN = auto()
    FAILED_CLOSED = auto()
    UNKNOWN_CRD = auto()
    """The call failed open, and the API server does not know an admission policy's parameter."""
    DENIED = auto()
    """Another webhook or policy rejected the call."""


class GateAnswer(NamedTuple):
    probe: Probe = Probe.NOT_SENT
    mode: str = "hold"
    authentication: str = "valid"
    """Whether the secret was valid, unset or wrong."""
    error: str = ""
    """The API server's words for ``UNKNOWN_CRD``."""

    @property
    def has_failed(self) -> bool:
        return self.probe in (Probe.FAILED_OPEN, Probe.FAILED_CLOSED, Probe.UNKNOWN_CRD)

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


def read_denial(message: str) -> GateAnswer:
    """Read the API server's error for a dry run that the gate has not answered."""
    if error := _find_crd_error(message):
        return GateAnswer(Probe.UNKNOWN_CRD, error=error[0])
    return GateAnswer(Probe.DENIED)
