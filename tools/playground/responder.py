"""The playground's responder. It pretends to fail over a database."""

import asyncio
from datetime import timedelta

from usher_responder import Turn, responder, run

DURATION = timedelta(seconds=7)


@responder("db.acme.io/failover")
async def fail_over(turn: Turn) -> None:
    await turn.report(f"promoting a replica of {turn.pod.name}", expected=DURATION)
    await asyncio.sleep(DURATION.total_seconds())


if __name__ == "__main__":
    run(fail_over, namespace="default")
