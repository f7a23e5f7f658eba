"""The results of the dry runs that test the path from an API server to Usher."""

import re
from collections.abc import Iterable, Iterator
from enum import Enum, auto
from typing import Final, NamedTuple

WEBHOOK_ANSWER: Final = "Usher's webhook answered this dry run"
"""The warning for the dry run of a policy that has the probe's name."""
_find_crd_error: Final = re.compile(
    r"failed to configure (?:policy|binding): [\w :'`]+usher\.dev/\w+, Kind=\w+[\w '`]*"
).search
_GATE_ANSWER: Final = "Usher's gate answered"
_find_fields: Final = re.compile(r"(\w+)=(\w+)").findall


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
    settings: str = ""
    """The digest of the settings with which the webhook judges pods, if the gate has sent one."""

    @property
    def has_failed(self) -> bool:
        return self.probe in (Probe.FAILED_OPEN, Probe.FAILED_CLOSED, Probe.UNKNOWN_CRD)

    @property
    def has_wrong_secret(self) -> bool:
        """A gate that only warns starts no responder, so it needs no secret."""
        return self.mode == "hold" and self.authentication == "wrong"


def format_gate_answer(mode: str, authentication: str, settings: str) -> str:
    """Return the gate's warning. An admitted eviction has no other place for these fields."""
    return f"{_GATE_ANSWER}: no such pod (mode={mode} secret={authentication} settings={settings})"


def read_gate_answers(warnings: Iterable[str]) -> Iterator[GateAnswer]:
    """Yield the answer of each of the gate's webhooks. Different replicas may have sent them."""
    for warning in warnings:
        fields = dict(_find_fields(warning.partition(_GATE_ANSWER)[2]))
        if "mode" in fields and "secret" in fields:
            digest = fields.get("settings", "")
            yield GateAnswer(Probe.ANSWERED, fields["mode"], fields["secret"], settings=digest)


def read_gate_answer(warnings: Iterable[str]) -> GateAnswer:
    """Read the gate's warnings. Its validating webhooks are called without the secret."""
    answers = read_gate_answers(warnings)
    return min(
        answers, key=lambda a: a.authentication == "wrong", default=GateAnswer(Probe.FAILED_OPEN)
    )


def read_denial(message: str) -> GateAnswer:
    """Read the API server's error for a dry run that the gate has not answered."""
    if error := _find_crd_error(message):
        return GateAnswer(Probe.UNKNOWN_CRD, error=error[0])
    return GateAnswer(Probe.DENIED)
