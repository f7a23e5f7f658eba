"""Finds the watches that end on time, but will never deliver a change.

An API server that has lost etcd serves watches from its frozen cache. After a restore of etcd, a
watch from a future resource version stays empty. One small consistent read shows both, if it
reaches the same API server as the watch. So each watch has a connection of its own.
"""

from collections.abc import Callable
from http import HTTPStatus
from typing import Final

from cluster.caches.store import parse_resource_version
from cluster.client import PROBE, Cluster
from cluster.connection.transport import HttpRequest
from cluster.failures import ClusterFailure, ServerFailure, Unreachable, WatchStalled
from cluster.resources import DISRUPTION_BUDGETS, EVICTION_REQUESTS, EVICTIONS, PODS, Resource
from cluster.responses.decoding import RequestAttributes, decode

_NUMEROUS: Final = frozenset({PODS, DISRUPTION_BUDGETS, EVICTIONS, EVICTION_REQUESTS})
"""The namespaced resources that grow with the number of pods."""
_OUTAGE_CODES: Final = (HTTPStatus.BAD_GATEWAY, HTTPStatus.SERVICE_UNAVAILABLE)
"""What a proxy answers while no API server runs."""


class WatchOutdated(WatchStalled):
    """A watch no longer shows the content of etcd, so its cache is wrong."""

    @property
    def metric_label(self) -> str:
        return WatchStalled(self.message).metric_label


class EtcdUnavailable(WatchOutdated):
    """The API server has lost etcd, or is overloaded. The watch is only behind, and can resume."""


class WatchGroup:
    """The watches of one resource that share a check. The first one runs it."""

    def __init__(self) -> None:
        self._versions: list[Callable[[], str]] = []
        self._list_requests: list[Callable[[], None]] = []

    def join(self, version: Callable[[], str], request_list: Callable[[], None]) -> bool:
        """Add a watch that resumes after ``version()``. Return whether it runs the check."""
        self._versions.append(version)
        self._list_requests.append(request_list)
        return len(self._versions) == 1

    async def check(self, cluster: Cluster, resource: Resource, namespace: str) -> None:
        """Like :func:`check_watch`. If etcd may have been restored, every watch must list again."""
        seen = max(parse_resource_version(version()) for version in self._versions)
        try:
            await check_watch(cluster, resource, namespace, seen)
        except Unreachable as failure:
            # etcd may be restored during an outage, and pass that version before the next check.
            if not isinstance(failure, EtcdUnavailable):
                for request_list in self._list_requests:
                    request_list()
            raise


async def check_watch(cluster: Cluster, resource: Resource, namespace: str, seen: int) -> None:
    """Check that a watch can resume after the resource version ``seen``.

    Raises WatchOutdated if it cannot, and another ClusterFailure if that is unknown.
    """
    current = await _read_current_version(cluster, resource, namespace)
    if -1 < current < seen:
        raise WatchOutdated(f"etcd was restored: its revision fell from {seen} to {current}")


async def _read_current_version(cluster: Cluster, resource: Resource, namespace: str) -> int:
    try:
        response = decode(dict, await cluster.response_body(_smallest_list(resource, namespace)))
    except (Unreachable, ServerFailure) as failure:
        if isinstance(failure, Unreachable) and not failure.is_slow:
            raise
        # A load balancer moves only new connections to another API server.
        cluster.close_shared_connections()
        kind = WatchOutdated if _is_outage(failure) else EtcdUnavailable
        raise kind(f"the API server may have lost etcd: {failure}") from None
    return parse_resource_version((response.get("metadata") or {}).get("resourceVersion", ""))


def _is_outage(failure: ClusterFailure) -> bool:
    return isinstance(failure, ServerFailure) and failure.code in _OUTAGE_CODES


def _smallest_list(resource: Resource, namespace: str) -> HttpRequest:
    """Return a list that has etcd's current revision, and costs as little as possible.

    etcd counts every key in a list's range, whatever the limit. With a namespace and a name, that
    range is one key. Neither has to exist.
    """
    call = RequestAttributes("list", resource, namespace)  # errors name the watch's permission
    if not namespace and resource in _NUMEROUS:
        namespace = PROBE
    query = {"limit": "1"}
    if namespace:
        query["fieldSelector"] = f"metadata.name={PROBE}"
    return HttpRequest("GET", call, resource.path(namespace), query)
