"""The seeds of ``make soak`` that meet a limit under "Wrong clocks" in docs/incidents.md."""

from typing import NamedTuple

import pytest

from tests.gate.model.availability_consent import NEEDLESS_OUTAGE, STUCK
from tests.gate.model.availability_judges import NOT_LAST
from tests.gate.model.availability_sizes import STALLED
from tests.gate.model.pod_judge import EARLY


class ExpectedFailure(NamedTuple):
    cause: str
    messages: tuple[str, ...]
    """The kinds of violation that the cause explains."""

    def mark(self, request, violations):
        """Fail on any other violation. Otherwise, require that the rest of the test fails."""
        for violation in violations:
            assert any(message in str(violation) for message in self.messages), violation
        request.applymarker(pytest.mark.xfail(reason=self.cause, raises=AssertionError))


_REWOUND = ExpectedFailure(
    "a process moves a clock's start back to its own time, so another ends the hold early", (EARLY,)
)
_NOT_RESET = ExpectedFailure(
    "the controller resets no clock, because the last call is in its future", (EARLY,)
)
CLOCK_MODEL = {74: _NOT_RESET, 153: _NOT_RESET, 170: _REWOUND, 213: _NOT_RESET}

_DELAYS = (STUCK, STALLED, "gets no turn", "was denied after its limit", "the drain never ended")
_STALL = ExpectedFailure("the gate and the controller disagree on the time", _DELAYS)
_OUTAGE = ExpectedFailure(
    "the gate and the controller disagree on the time, and a workload goes down",
    (*_DELAYS, NEEDLESS_OUTAGE),
)
_SHORT_SURGE = ExpectedFailure(
    "the gate moves a clock's start back, so surge gives up early, while other pods stall",
    (*_DELAYS, NEEDLESS_OUTAGE, NOT_LAST),
)
CLOCKS_THEME = {
    **dict.fromkeys((19, 23, 25, 26, 44, 48, 59, 67, 78, 87, 103, 105), _STALL),
    **dict.fromkeys((34, 61, 71, 116, 134), _OUTAGE),
    62: _SHORT_SURGE,
    109: ExpectedFailure("a brief jump back makes a surge start again", (STUCK,)),
}
