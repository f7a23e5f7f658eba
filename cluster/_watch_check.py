"""Finds the watches that end on time, but will never deliver a change.

An API server that has lost etcd serves watches from its frozen cache. After a restore of etcd, a
watch from a future resource version stays empty. One small consistent read shows both, if it
reaches the same API server as the watch. So each watch has a connection of its own.

A program's own replacement for :class:`Cluster` has no connections, and is not checked.
"""

import asyncio
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Final

from cluster.client import Cluster
from cluster.failures import ServerFailure, WatchStalled
from cluster.resources import Resource
from cluster.responses import RequestAttributes, decode
from cluster.store import parse_resource_version
from cluster.transport import HttpRequest, Transport

_CHECK_SECONDS: Final = 10.0


class WatchOutdated(WatchStalled):
    """A watch no longer shows the content of etcd, so its cache is wrong."""

    @property
    def metric_label(self) -> str:
        return WatchStalled(self.message).metric_label


def watch_connection(cluster: Cluster) -> AbstractAsyncContextManager[None]:
    """Keep the current task's lists, checks and watches on one API server."""
    return cluster.own_connection() if isinstance(cluster, Transport) else nullcontext()


async def check_watch(cluster: Cluster, resource: Resource, namespace: str, seen: int) -> None:
    """Check that a watch can resume after the resource version ``seen``.

    Raises WatchOutdated if it cannot, and another ClusterFailure if that is unknown.
    """
    if isinstance(cluster, Transport):
        current = await _read_current_version(cluster, resource, namespace)
        if -1 < current < seen:
            raise WatchOutdated(f"etcd was restored: its revision fell from {seen} to {current}")


async def _read_current_version(cluster: Cluster, resource: Resource, namespace: str) -> int:
    call = RequestAttributes("list", resource, namespace)
    request = HttpRequest("GET", call, resource.path(namespace), {"limit": "1"})
    try:
        async with asyncio.timeout(_CHECK_SECONDS):
            response = decode(dict, await cluster.response_body(request))
    except (TimeoutError, ServerFailure) as error:
        # A load balancer moves only new connections to another API server.
        cluster.close_shared_connections()
        cause = str(error) or f"no response within {_CHECK_SECONDS:.0f} s"
        raise WatchOutdated(f"the API server may have lost etcd: {call}: {cause}") from None
    return parse_resource_version((response.get("metadata") or {}).get("resourceVersion", ""))
