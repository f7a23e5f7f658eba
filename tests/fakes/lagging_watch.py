"""A watch that lags or stalls, while lists and reads stay current."""

import asyncio
import math
from contextlib import aclosing
from typing import NamedTuple

GATE, CONTROLLER = "gate", "controller"


class Lag(NamedTuple):
    """One process gets the events of one resource late, from ``start`` until ``end``."""

    process: str
    resource: str
    start: float
    end: float
    delay: float = math.inf
    """Infinite for a stall. A client replaces a watch that stalls for much longer than drawn."""

    def delivery_time(self, time):
        return min(time + self.delay, self.end) if self.is_active(time) else time

    def is_active(self, time):
        return self.start <= time < self.end


async def delayed(events, lag):
    """Yield the events of a watch in their order, each at its delivery time."""
    clock, queue = asyncio.get_running_loop().time, asyncio.Queue()

    async def receive():
        try:
            async with aclosing(events):
                async for event in events:
                    queue.put_nowait((lag.delivery_time(clock()), event))
        finally:
            queue.put_nowait(None)

    receiver = asyncio.create_task(receive())
    try:
        while received := await queue.get():
            time, event = received
            await asyncio.sleep(time - clock())
            yield event
        await receiver
    finally:
        receiver.cancel()
