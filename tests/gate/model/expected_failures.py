"""The seeds of ``make soak`` that meet a limit under "Wrong clocks" in docs/controller.md."""

import pytest

_REWOUND = "a process moves a clock's start back to its own time, and another ends the hold early"
_NOT_RESET = "the controller resets no clock, because the last call is in its future"
_DISAGREEING = "turns and surges stall or fail while the gate and the controller disagree on time"
_REPEATED = "a brief jump back ends a surge, and the next one finishes after the first limit"

CLOCK_MODEL = {39: _REWOUND, 74: _NOT_RESET, 153: _NOT_RESET, 170: _REWOUND, 213: _NOT_RESET}

_DISAGREEING_SEEDS = (19, 23, 25, 26, 34, 44, 48, 59, 61, 67, 71, 78, 87, 105, 116, 134)
CLOCKS_THEME = {
    **dict.fromkeys(_DISAGREEING_SEEDS, _DISAGREEING),
    62: _REWOUND,
    68: _REWOUND,
    109: _REPEATED,
}


def expect(request, reason):
    """Require that an assertion fails in the rest of the running test."""
    request.applymarker(pytest.mark.xfail(reason=reason, raises=AssertionError))
