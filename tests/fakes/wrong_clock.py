"""An API server whose Date header is off, for a moment or for good."""

import math
from typing import NamedTuple


class WrongDate(NamedTuple):
    ahead: float
    start: float
    end: float
    every: int
    """Every so many responses come from it. With 2, it is one of two API servers."""

    @classmethod
    def draw(cls, chance, begin):
        start = begin + chance.choice([-5, 3, 12, 40])
        ahead = chance.choice([1, -1]) * chance.choice([45, 900, 3 * 3600])
        return cls(ahead, start, start + chance.choice([8, math.inf]), chance.choice([1, 2]))

    def error(self, time, response_number):
        is_wrong = self.start <= time < self.end and response_number % self.every == 0
        return self.ahead if is_wrong else 0
