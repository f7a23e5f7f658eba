"""The released charts, as archives that Helm installs. Never edit them.

Each was made with ``git archive --prefix=usher/ COMMIT:charts/usher``, leaving out the README and
the dashboard.
"""

from pathlib import Path
from typing import Final

_FOLDER: Final = Path(__file__).parent

CHART_364830D: Final = _FOLDER / "364830d.tgz"
CHART_8649B1B: Final = _FOLDER / "8649b1b.tgz"
CHART_72D18A9: Final = _FOLDER / "72d18a9.tgz"
CHART_05C503A4: Final = _FOLDER / "05c503a4.tgz"
CHART_472F305A: Final = _FOLDER / "472f305a.tgz"
CHART_760A0B45: Final = _FOLDER / "760a0b45.tgz"
CHART_A20CA2D8: Final = _FOLDER / "a20ca2d8.tgz"
CHART_773FA55D: Final = _FOLDER / "773fa55d.tgz"
CHART_9C0103E5: Final = _FOLDER / "9c0103e5.tgz"
CHART_29065D37: Final = _FOLDER / "29065d37.tgz"
CHART_6DAC9BEA: Final = _FOLDER / "6dac9bea.tgz"
CHART_CB082FC9: Final = _FOLDER / "cb082fc9.tgz"
CHART_18B351E7: Final = _FOLDER / "18b351e7.tgz"
CHART_1CFE26C3: Final = _FOLDER / "1cfe26c3.tgz"
CHART_3B6C93FA: Final = _FOLDER / "3b6c93fa.tgz"
CHART_A9A46B8B: Final = _FOLDER / "a9a46b8b.tgz"
CHART_E7692896: Final = _FOLDER / "e7692896.tgz"
CHART_DE5E5BA7: Final = _FOLDER / "de5e5ba7.tgz"
RELEASED: Final = (
    CHART_364830D,
    CHART_8649B1B,
    CHART_72D18A9,
    CHART_05C503A4,
    CHART_472F305A,
    CHART_760A0B45,
    CHART_A20CA2D8,
    CHART_773FA55D,
    CHART_9C0103E5,
    CHART_29065D37,
    CHART_6DAC9BEA,
    CHART_CB082FC9,
    CHART_18B351E7,
    CHART_1CFE26C3,
    CHART_3B6C93FA,
    CHART_A9A46B8B,
    CHART_E7692896,
    CHART_DE5E5BA7,
)
"""Oldest first."""
