"""The ``kind`` labels of failures are released values, whatever the exceptions are called."""

import asyncio

import pytest

from certs.agent import failure_label
from cluster import failures
from controller.eviction.loop import WorkerLoop
from controller.eviction.routing import WorkItem
from controller.eviction.verification import StaleCacheError
from controller.metrics import Metrics
from controller.work_queue import WorkQueue
from drain.objects.key import Key
from tests.builders.controller_parts import ignore


@pytest.mark.parametrize(
    ("failure", "label"),
    [
        (failures.Conflict(""), "Conflict"),
        (failures.NotFound(""), "Missing"),
        (failures.Gone(""), "Gone"),
        (failures.Forbidden("", "get pods"), "Denied"),
        (failures.Unauthenticated("", "get pods"), "Unauthenticated"),
        (failures.TooManyRequests(""), "Busy"),
        (failures.Rejected(""), "Refused"),
        (failures.ServerFailure(""), "ServerFailure"),
        (failures.Unreachable(""), "Unreachable"),
        (failures.UntrustedCertificate(""), "Untrusted"),
        (failures.WatchStalled(""), "Silent"),
    ],
)
def test_api_failure_keeps_the_metric_label_of_earlier_releases(failure, label):
    assert failure.metric_label == failure_label(failure) == label


async def test_stale_cache_failure_keeps_the_metric_label_of_earlier_releases():
    metrics, queue, failed = Metrics(), WorkQueue(), asyncio.Event()

    async def fail(_item):
        failed.set()
        raise StaleCacheError

    queue.add(WorkItem("eviction", Key("shop", "web-0"), "1"))
    async with asyncio.TaskGroup() as tasks:
        loop = tasks.create_task(
            WorkerLoop(queue, {"eviction": fail}, metrics, on_result=ignore).run(1)
        )
        await failed.wait()
        loop.cancel()

    labels = {"work": "eviction", "kind": "LateViewError"}
    assert metrics.registry.get_sample_value("usher_controller_failures_total", labels) == 1
