import math
from itertools import accumulate

import pytest

from cli.supervision.restarts import (
    SILENCE,
    consecutive_crashes,
    kill_reason,
    restart_delay,
    seconds_to_next_check,
)

_MEBI = 1024**2


def test_restart_backoff_equals_the_kubelets() -> None:
    crashes = accumulate(
        [1.0] * 9, lambda count, lifetime: consecutive_crashes(lifetime, count), initial=0
    )
    assert [restart_delay(count) for count in list(crashes)[1:]] == [
        *(0, 10, 20, 40, 80, 160),
        *(300, 300, 300),
    ]


def test_ten_minutes_without_a_crash_reset_the_backoff() -> None:
    assert restart_delay(consecutive_crashes(599, 8)) == 300
    assert restart_delay(consecutive_crashes(600, 8)) == 0


def test_backoff_is_capped_at_five_minutes() -> None:
    assert restart_delay(10**6) == 300


def test_responsive_process_within_its_memory_limit_is_not_killed() -> None:
    assert kill_reason(SILENCE, 230 * _MEBI, 256 * _MEBI) == ""
    assert kill_reason(0, 10**12, math.inf) == ""


def test_process_near_its_memory_limit_is_killed_with_a_remedy() -> None:
    assert kill_reason(0, 231 * _MEBI, 256 * _MEBI) == (
        "out of memory: 231 MiB of 256 MiB in use; raise the container's resources.limits.memory"
    )


def test_process_that_fails_livez_for_too_long_is_killed() -> None:
    assert kill_reason(SILENCE + 1, 0, math.inf) == "unresponsive: /livez has failed for 120 s"


@pytest.mark.parametrize("limit", [64, 128, 256, 1024])
def test_fast_growth_is_noticed_before_it_passes_the_threshold_by_16_mib(limit):

    used, checks = 40 * _MEBI, 0
    while not kill_reason(0, used, limit * _MEBI):
        used += round(160 * _MEBI * seconds_to_next_check(used, limit * _MEBI))
        checks += 1
    assert used <= (limit * 0.9 + 16) * _MEBI + 1
    assert checks <= 5
