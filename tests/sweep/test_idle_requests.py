"""Counts the API requests of an idle installation with three replicas, in virtual time.

The simulation lacks the webhook's reads of the time, which are two a minute for each replica.
"""

import asyncio

import pytest

from tests.sweep import processes
from tests.sweep.installation import run

pytestmark = pytest.mark.slow

REPLICAS, MINUTES = 3, 10


def test_idle_installation_stays_within_its_request_budget(tmp_path):
    async def test(installation):
        admission = installation.network.server.admission
        for number in range(REPLICAS):
            installation.start(processes.run_webhook(admission, asyncio.Event()))
            installation.start(processes.run_controller(has_surge=False, identity=f"pod-{number}"))
            installation.start_agent(f"pod-{number}")
        await asyncio.sleep(30)
        return await installation.count_requests(MINUTES * 60)

    requests = run(test, tmp_path)
    per_minute = {kind: count / MINUTES for kind, count in requests.most_common()}
    assert sum(per_minute.values()) <= 203, per_minute
    assert per_minute["update leases"] > 20
    assert per_minute["get secrets"] == pytest.approx(REPLICAS, abs=0.5)
