"""How long a drain repeats a call that the API server refuses."""

import asyncio

import pytest

from cli.drain.retries import FailureTracker
from cluster.failures import ClusterFailure
from cluster.resources import PODS
from cluster.responses.decoding import RequestAttributes, failure_from_status
from cluster.responses.missing_permissions import PermissionHistory
from tests.fakes import virtual_time

CALL = RequestAttributes("list", PODS, "shop")
STATUS = {"message": 'pods is forbidden: User "jane" cannot list resource "pods"'}


async def seconds_until_final(code):
    """Let the call succeed once, and then fail with ``code`` every second."""
    history, tracker = PermissionHistory(), FailureTracker()
    with history.tracking(CALL):
        pass
    for seconds in range(600):
        await asyncio.sleep(1)
        with pytest.raises(ClusterFailure) as refusal, history.tracking(CALL):
            raise failure_from_status(code, STATUS, None, CALL)
        tracker.record("list pods", refusal.value)
        if tracker.is_final("list pods"):
            return seconds
    return None


@pytest.mark.parametrize(("code", "seconds"), [(401, 30), (403, 60)])
def test_drain_gives_up_after_30_seconds_without_credentials_or_60_without_permission(
    code, seconds
):
    assert virtual_time.run(seconds_until_final(code), "cluster") == seconds
