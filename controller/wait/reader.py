"""Reads a waiting pod's policies, namespace and node.

They are read on demand, so a cluster without waiting pods pays for no further watch or cache.
"""

from collections.abc import Awaitable, Callable, Hashable, Mapping
from datetime import datetime
from time import monotonic
from typing import Any, Final, NamedTuple, TypeVar

from cachetools import TTLCache

from cluster.client import Cluster
from cluster.failures import NotFound
from cluster.key import Key
from cluster.resources import CLUSTER_POLICIES, NAMESPACES, NODES, PODS, POLICIES
from controller.wait.planning import WaitingPod
from rules.decode import decode_model
from rules.policies import AnyPolicy, ClusterResponderPolicy, ResponderPolicy, policy_selects_pod
from rules.times import parse_time

CACHE_SECONDS: Final = 30
_CACHE_ENTRIES: Final = 20_000
_T = TypeVar("_T")


class RunningPod(NamedTuple):
    namespace: str
    node: str
    created: datetime
    labels: Mapping[str, str]


class WaitPolicyReader:
    """Fetches pods and their wait policies. Methods may raise ClusterFailure or DecodeError."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._cache: TTLCache[Hashable, Any] = TTLCache(_CACHE_ENTRIES, CACHE_SECONDS, monotonic)

    async def get_running_pod(self, key: Key, uid: str) -> RunningPod | None:
        """Fetch the pod; None if it is pending, terminating, finished or gone."""
        try:
            pod = await self._cluster.get(PODS, key)
        except NotFound:
            return None
        metadata, phase = pod["metadata"], pod["status"].get("phase")
        if metadata["uid"] != uid or "deletionTimestamp" in metadata or phase != "Running":
            return None
        node, created = pod["spec"].get("nodeName", ""), parse_time(metadata["creationTimestamp"])
        return RunningPod(key.namespace, node, created, metadata.get("labels", {}))

    async def pod_with_policies(self, pod: RunningPod, *, refresh: bool) -> WaitingPod:
        """Return the pod with its wait policies and node readiness; ``refresh`` skips the cache."""

        async def read_cached(fetch: Callable[[str], Awaitable[_T]], name: str) -> _T:
            value: _T | None = None if refresh else self._cache.get((fetch, name))
            if value is None:
                value = self._cache[fetch, name] = await fetch(name)
            return value

        cluster_policies = await read_cached(self._list_wait_policies, "")
        labels = (
            await read_cached(self._namespace_labels, pod.namespace) if cluster_policies else {}
        )
        policies = (*await read_cached(self._list_wait_policies, pod.namespace), *cluster_policies)
        return WaitingPod(
            created=pod.created,
            labels=pod.labels,
            policies=[
                policy for policy in policies if policy_selects_pod(policy, pod.labels, labels)
            ],
            is_node_ready=bool(pod.node) and await read_cached(self._is_node_ready, pod.node),
        )

    async def _list_wait_policies(self, namespace: str) -> list[AnyPolicy]:
        """List the policies with ``spec.wait`` in ``namespace``; "" lists cluster-scoped ones."""
        model: type[AnyPolicy] = ResponderPolicy if namespace else ClusterResponderPolicy
        pages = self._cluster.pages(POLICIES if namespace else CLUSTER_POLICIES, namespace)
        try:
            policies = [decode_model(model, item) async for page in pages for item in page.items]
        except NotFound:  # the CRD is not installed
            return []
        return [policy for policy in policies if policy.spec.wait is not None]

    async def _namespace_labels(self, name: str) -> dict[str, str]:
        # The controller has permission to list namespaces, but not to get them.
        pages = self._cluster.pages(NAMESPACES, selector=f"kubernetes.io/metadata.name={name}")
        labels = [item["metadata"]["labels"] async for page in pages for item in page.items]
        return labels[0] if labels else {}

    async def _is_node_ready(self, name: str) -> bool:
        try:
            node = await self._cluster.get(NODES, Key("", name), is_cache_enough=True)
        except NotFound:
            return False
        conditions = node["status"].get("conditions", ())
        return all(each["status"] == "True" for each in conditions if each["type"] == "Ready")
