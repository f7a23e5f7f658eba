"""Faulty and unusual responders: ``faulty_responders.py KIND KUBECONFIG NAMESPACE``."""

import asyncio
import sys
from collections.abc import AsyncIterator
from contextlib import suppress
from functools import partial
from itertools import chain, repeat
from typing import Final

from kubernetes_asyncio import client, config
from usher_responder._client import ClusterEvictions
from usher_responder.evictions import ClusterError
from usher_responder.protocol import (
    Document,
    Progress,
    State,
    completion_entry,
    progress_entry,
    responder_status,
    state_of,
)

NAME: Final = "db.acme.io/failover"
WATCHING: Final = "watching"
"""Printed once the responder's watch is running."""
_WORK_SECONDS: Final = (1, 600)
"""How long the first pod takes, and each of the others."""


async def helpful(evictions: ClusterEvictions) -> None:
    """Reports completion for the active responder, even if that is another one."""
    async for eviction in _seen(evictions):
        for target in (eviction.get("status") or {}).get("targetResponders", ()):
            if target["state"] == "Active":
                entry = responder_status(eviction, target["name"])
                with suppress(ClusterError):
                    report = completion_entry(entry, Progress("done"), evictions.now())
                    await evictions.report(eviction, report)


async def tenacious(evictions: ClusterEvictions) -> None:
    """Finishes its work even if the eviction is canceled."""
    durations = chain(_WORK_SECONDS, repeat(_WORK_SECONDS[-1]))
    async for eviction in _new_turns(evictions):
        await _send_heartbeat(evictions, eviction)
        await asyncio.sleep(next(durations))
        await _complete(evictions, eviction)


async def deleting(evictions: ClusterEvictions, pods: client.CoreV1Api, *, completes: bool) -> None:
    """Deletes the pod before its first heartbeat, so that no cancellation can come earlier."""
    async for eviction in _new_turns(evictions):
        pod = eviction["spec"]["target"]["pod"]["name"]
        await pods.delete_namespaced_pod(pod, eviction["metadata"]["namespace"])
        await _send_heartbeat(evictions, eviction)
        if completes:
            await asyncio.sleep(1)
            with suppress(ClusterError):  # the cancellation may have ended the turn
                await _complete(evictions, eviction)


async def _new_turns(evictions: ClusterEvictions) -> AsyncIterator[Document]:
    async for eviction in _seen(evictions):
        entry = responder_status(eviction, NAME)
        if state_of(eviction, NAME) is State.ACTIVE and "heartbeatTime" not in entry:
            yield eviction


async def _send_heartbeat(evictions: ClusterEvictions, eviction: Document) -> None:
    report = progress_entry(responder_status(eviction, NAME), Progress("begun"), evictions.now())
    await evictions.report(eviction, report)


async def _complete(evictions: ClusterEvictions, eviction: Document) -> None:
    metadata = eviction["metadata"]
    found = await evictions.get(metadata["namespace"], metadata["name"])
    report = completion_entry(responder_status(found, NAME), Progress("done"), evictions.now())
    await evictions.report(found, report)


async def _seen(evictions: ClusterEvictions) -> AsyncIterator[Document]:
    async with evictions.follow(NAME, read=dict) as (found, events):
        print(WATCHING, flush=True)
        for eviction in found:
            yield eviction
        async for event in events:
            if not event.is_deleted:
                yield event.eviction


async def _main(kind: str, kubeconfig: str, namespace: str) -> None:
    await config.load_kube_config(kubeconfig)
    async with client.ApiClient() as api:
        evictions = ClusterEvictions(client.CustomObjectsApi(api), namespace)
        pods = client.CoreV1Api(api)
        kinds = {
            "helpful": helpful,
            "tenacious": tenacious,
            "deleting": partial(deleting, pods=pods, completes=True),
            "silently-deleting": partial(deleting, pods=pods, completes=False),
        }
        await kinds[kind](evictions)


if __name__ == "__main__":
    asyncio.run(_main(*sys.argv[1:]))
