"""Compatibility with the released versions, checked against what their own code produced.

released/ has one record for each storage format, and that of the last release. Its files never
change. Routes are checked in tests/webhook/test_routes.py and chart values in
tests/chart/test_released_values.py.
"""

from pathlib import Path

import pytest

RELEASED = Path(__file__).parent / "released"
FORMATS = (
    "364830d",
    "8649b1b",
    "72d18a9",
    "05c503a4",
    "472f305a",
    "760a0b45",
    "a20ca2d8",
    "773fa55d",
    "9c0103e5",
    "29065d37",
    "6dac9bea",
    "cb082fc9",
    "18b351e7",
    "de5e5ba7",
)
"""The first release of each storage format, oldest first. The formats 14 to 16 share one."""
LAST_RELEASE = "de5e5ba7"
RELEASES = tuple(dict.fromkeys((*FORMATS, LAST_RELEASE)))

every_release = pytest.mark.parametrize("release", RELEASES)
