"""The released charts, as archives that Helm installs. Never edit them.

Each was made with ``git archive --prefix=usher/ COMMIT:charts/usher``, leaving out the README and
the dashboard.
"""

from pathlib import Path
from typing import Final

from tools.generate.chart_values import FIRST, default_values

__all__ = ["FIRST", "RELEASED", "SECOND", "default_values"]

SECOND: Final = Path(__file__).parent / "8649b1b.tgz"
THIRD: Final = Path(__file__).parent / "72d18a9.tgz"
FOURTH: Final = Path(__file__).parent / "05c503a4.tgz"
FIFTH: Final = Path(__file__).parent / "472f305a.tgz"
SIXTH: Final = Path(__file__).parent / "760a0b45.tgz"
SEVENTH: Final = Path(__file__).parent / "a20ca2d8.tgz"
EIGHTH: Final = Path(__file__).parent / "773fa55d.tgz"
NINTH: Final = Path(__file__).parent / "9c0103e5.tgz"
TENTH: Final = Path(__file__).parent / "29065d37.tgz"
RELEASED: Final = (FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH, NINTH, TENTH)
