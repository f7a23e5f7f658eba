"""The gate runs at most one write per pod."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from rules.model.api import PodReference
from rules.model.request import User
from tests.fakes import virtual_time
from webhook.gate.gathered import EvictionCall
from webhook.gate.writes import request_writer
from webhook.gate.writes.background import WRITE_RETRY_SECONDS, BackgroundWrites, WriteError
from webhook.gate.writes.request_plan import RequestWrite


def test_cleanup_of_a_failed_background_write_does_not_drop_the_pods_next_write():
    async def fail():
        raise WriteError("denied")

    async def scenario():
        writes = BackgroundWrites()
        with pytest.raises(WriteError):
            await writes.launch("uid", fail)()
        running = writes.start("uid", asyncio.Event().wait)
        await asyncio.sleep(WRITE_RETRY_SECONDS + 1)
        assert writes.start("uid", asyncio.Event().wait) is running

    virtual_time.run(scenario())


async def test_call_for_a_copied_request_does_not_share_the_originals_write(monkeypatch):
    """A call that is answered from the cache has the UID of the cached request's target."""
    write = AsyncMock()
    monkeypatch.setattr(request_writer, "plan_write", lambda *_: RequestWrite.REQUEST)
    monkeypatch.setattr(request_writer.RequestWriter, "_write", write)
    writer = request_writer.RequestWriter(*[None] * 5, use_slots=True)
    gathered = SimpleNamespace(pod=lambda name: PodReference(name, "uid"))
    calls = [EvictionCall(each, "db-0", User("jane"), None, None) for each in ("copy", "shop")]
    for wait in [writer.record(call, gathered) for call in calls]:
        await wait()
    assert [each.args[1] for each in write.await_args_list] == calls
