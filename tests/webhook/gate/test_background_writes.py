"""The gate runs at most one write per pod."""

import asyncio

import pytest

from tests.fakes import virtual_time
from webhook.gate._recording.background import WRITE_RETRY_SECONDS, BackgroundWrites, WriteError


def test_cleanup_of_a_failed_background_write_does_not_drop_the_pods_next_write():
    async def fail():
        raise WriteError("denied")

    async def scenario():
        writes = BackgroundWrites()
        with pytest.raises(WriteError):
            await writes.run("uid", fail)
        running = writes.start("uid", asyncio.Event().wait)
        await asyncio.sleep(WRITE_RETRY_SECONDS + 1)
        assert writes.start("uid", asyncio.Event().wait) is running

    virtual_time.run(scenario())
