"""Random schedules of everything that can go wrong, in virtual time; see ``schedules.py``.

``USHER_SCHEDULES`` sets their number. ``make soak`` runs ten thousand.
"""

import os
import random
from typing import Final

import pytest

from tests.controller.schedules import run_schedule
from tests.fewer import count
from tests.internal_errors import no_internal_errors

__all__ = ["no_internal_errors"]

COUNT: Final = int(os.environ.get("USHER_SCHEDULES", count(500, in_ci=20)))
CHUNK: Final = 50

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("chunk", range(max(COUNT // CHUNK, 1)))
@pytest.mark.scaled
def test_final_statuses_are_correct_under_random_failures(chunk: int) -> None:
    """No live pod is reported gone, no request is lost, and no live responder is interrupted."""
    dice = random.Random(f"{os.environ['USHER_TEST_SEED']}/{chunk}")
    for _ in range(min(CHUNK, COUNT)):
        schedule = run_schedule(seed := dice.randrange(2**32))
        assert not schedule.found, "\n".join((f"seed {seed}", *schedule.log))


def test_random_failure_simulation_is_repeatable_with_the_same_seed() -> None:
    assert run_schedule(7).log == run_schedule(7).log
