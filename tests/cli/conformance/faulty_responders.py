"""Protocol-breaking responders: ``faulty_responders.py helpful|tenacious KUBECONFIG NAMESPACE``."""

import asyncio
import sys
from collections.abc import AsyncIterator
from contextlib import suppress
from itertools import chain, repeat
from typing import Final

from kubernetes_asyncio import client, config
from usher_responder.evictions import ClusterError, ClusterEvictions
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
    async for eviction in _seen(evictions):
        entry = responder_status(eviction, NAME)
        if state_of(eviction, NAME) is State.ACTIVE and "heartbeatTime" not in entry:
            report = progress_entry(entry, Progress("begun"), evictions.now())
            await evictions.report(eviction, report)
            await asyncio.sleep(next(durations))
            metadata = eviction["metadata"]
            found = await evictions.get(metadata["namespace"], metadata["name"])
            report = completion_entry(
                responder_status(found, NAME), Progress("done"), evictions.now()
            )
            await evictions.report(found, report)


async def _seen(evictions: ClusterEvictions) -> AsyncIterator[Document]:
    async with evictions.follow(NAME) as (found, events):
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
        await {"helpful": helpful, "tenacious": tenacious}[kind](evictions)


if __name__ == "__main__":
    asyncio.run(_main(*sys.argv[1:]))
