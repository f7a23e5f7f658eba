"""The loop in which the models run the controller."""

import asyncio

import pytest

from tests.fakes import virtual_time


@pytest.mark.slow
def test_time_passes_although_the_loop_is_never_idle():
    """A work queue would otherwise spin forever for an item that is due within a nanosecond."""

    async def seconds_of_spinning():
        loop = asyncio.get_running_loop()
        start = loop.time()
        for _ in range(150_000):
            await asyncio.sleep(0)
        return loop.time() - start

    assert 0 < virtual_time.run(seconds_of_spinning()) < 1e-6
