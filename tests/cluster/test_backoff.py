"""What ``retry`` repeats, how long it waits, and when it gives up."""

import asyncio
from itertools import pairwise

import pytest

from cluster.backoff import backoff_delays, retry
from cluster.failures import ClusterFailure, NotFound, TooManyRequests, Unreachable
from tests.fakes import virtual_time


class Call:
    """Raises each failure once, and records the time of each attempt."""

    def __init__(self, *failures):
        self._failures, self.times = list(failures), []

    async def __call__(self):
        self.times.append(asyncio.get_running_loop().time())
        if self._failures:
            raise self._failures.pop(0)
        return "done"

    def retry(self, **options):
        return virtual_time.run(retry(self, **options))

    @property
    def delays(self):
        return [later - earlier for earlier, later in pairwise(self.times)]


def test_delays_double_up_to_the_longest():
    call = Call(*[Unreachable("refused")] * 4)
    options = {"backoff": backoff_delays(1, 5), "delay": lambda _, wait: wait}
    assert call.retry(on=Unreachable, **options) == "done"
    assert call.delays == pytest.approx([1, 2, 4, 5])


def test_default_delay_adds_backoff_to_retry_after():
    call = Call(TooManyRequests("busy", retry_after=3))
    call.retry(on=ClusterFailure)
    (delay,) = call.delays
    assert 3 < delay < 3.11


@pytest.mark.parametrize(
    "options",
    [
        {"on": Unreachable},
        {"on": ClusterFailure, "when": lambda _: False},
        {"on": ClusterFailure, "delay": lambda *_: 1, "seconds_left": lambda: 1},
    ],
    ids=["other type", "rejected", "no time left"],
)
def test_failure_that_is_not_retried_is_raised_and_not_reported(options):
    call, reported = Call(NotFound("gone")), []
    with pytest.raises(NotFound):
        call.retry(report=reported.append, **options)
    assert (len(call.times), reported) == (1, [])


def test_async_report_is_awaited():
    failure, reported = Unreachable("refused"), []

    async def report(each):
        reported.append(each)

    Call(failure).retry(on=Unreachable, report=report)
    assert reported == [failure]
