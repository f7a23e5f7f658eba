"""A responder that takes its pod out of service. It marks the pod for the observer."""

import asyncio
from contextlib import suppress

from kubernetes_asyncio.client import ApiException, CoreV1Api
from usher_responder import connect, responder, run

from tests.upgrade.observer import RESPONDER, STARTED


async def report(turn, *, started, ready):
    body = {
        "metadata": {"uid": turn.pod.uid, "annotations": {STARTED: "true" if started else None}},
        "status": {"conditions": [{"type": "Ready", "status": str(ready)}]},
    }
    async with connect() as api:
        with suppress(ApiException):  # the pod is gone
            await CoreV1Api(api).patch_namespaced_pod_status(
                turn.pod.name, turn.pod.namespace, body
            )


@responder(RESPONDER)
async def fail_over(turn):
    await report(turn, started=True, ready=True)
    await asyncio.sleep(1)
    await report(turn, started=True, ready=False)


@fail_over.on_cancel
@fail_over.on_pod_stays
async def return_to_service(turn):
    await report(turn, started=False, ready=True)


if __name__ == "__main__":
    print("imported", flush=True)
    run(fail_over)
