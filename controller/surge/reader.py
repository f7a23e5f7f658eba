"""Reads the surge planner's input directly from the API server, so that it is never stale."""

from collections.abc import AsyncIterator, Sequence
from typing import Final, NamedTuple

import structlog
from cachetools import LRUCache, TTLCache

from cluster.client import Cluster, Document
from cluster.failures import Forbidden, NotFound
from cluster.key import Key
from cluster.resources import AUTOSCALERS, DEPLOYMENTS, NODES, PODS, REPLICA_SETS
from controller.surge import model
from controller.surge.deployments import (
    AutoscalerObject,
    DeploymentObject,
    MetadataOnlyObject,
    ReplicaPod,
    TopologyNode,
    controller_of,
    selector_query,
    summarize_deployment,
    surge_blocker,
    unsupported_owner_problem,
)
from controller.surge.model import ReplacementProblem
from rules.api import OwnerReference
from rules.decode import decode
from rules.times import ZERO

_CACHE_SIZE: Final = 4096
_NODE_CACHE_SECONDS: Final = 10.0

_log = structlog.get_logger()


class ObservedDeployment(NamedTuple):
    """A freshly read Deployment, with the API objects that writes are based on."""

    deployment: model.Deployment
    version: str
    """The Deployment's resource version."""
    autoscaler: Document | None
    document: Document | None = None


class Reader:
    """Reads Deployments with their pods and autoscalers. Every method raises ClusterFailure."""

    def __init__(self, cluster: Cluster, *, has_autoscalers: bool) -> None:
        """Create a reader that looks for HorizontalPodAutoscalers only if ``has_autoscalers``."""
        self._cluster = cluster
        self._has_autoscalers = has_autoscalers
        self._nodes: TTLCache[str, TopologyNode] = TTLCache(_CACHE_SIZE, _NODE_CACHE_SECONDS)
        self._owners: LRUCache[str, OwnerReference] = LRUCache(_CACHE_SIZE)
        """The controller of each ReplicaSet, by the ReplicaSet's UID."""

    async def find_deployment(self, pod: Key, uid: str) -> OwnerReference | ReplacementProblem:
        """Return the pod's Deployment, or why it cannot surge. Raises NotFound without the pod."""
        metadata = decode(MetadataOnlyObject, await self._cluster.get(PODS, pod)).metadata
        if metadata.uid != uid:
            raise NotFound("the pod was recreated with another UID")
        replica_set = controller_of(metadata)
        owner = await self._replica_set_owner(pod.namespace, replica_set)
        if owner.kind != "Deployment":
            return unsupported_owner_problem(owner if owner.name else replica_set)
        found = await self._cluster.get(DEPLOYMENTS, Key(pod.namespace, owner.name))
        return surge_blocker(decode(DeploymentObject, found)) or owner

    async def read_deployment(self, key: Key, uid: str) -> ObservedDeployment | None:
        """Read the Deployment, or return None if it was deleted."""
        try:
            live = await self._cluster.get(DEPLOYMENTS, key)
        except NotFound:
            return None
        found = decode(DeploymentObject, live)
        if found.metadata.uid != uid:
            return None
        pods = await self._list_owned_pods(key.namespace, found)
        document = await self._find_autoscaler(key)
        autoscaler = decode(AutoscalerObject, document) if document else None
        planned = summarize_deployment(found, pods, autoscaler, self._cluster.time.now())
        planned = planned._replace(spreads=[each async for each in self._spread_constraints(pods)])
        return ObservedDeployment(planned, found.metadata.resource_version, document, live)

    async def _list_owned_pods(
        self, namespace: str, deployment: DeploymentObject
    ) -> list[ReplicaPod]:
        """List the Deployment's pods that are neither finished nor terminating."""
        pods = []
        for pod in await self._active_pods(namespace, selector_query(deployment.spec.selector)):
            owner = await self._replica_set_owner(namespace, controller_of(pod.metadata))
            if owner.uid == deployment.metadata.uid:
                pods.append(pod)
        return pods

    async def _active_pods(self, namespace: str, selector: str) -> list[ReplicaPod]:
        pages = self._cluster.encoded_pages(PODS, namespace, selector)
        pods = [decode(ReplicaPod, each) async for page in pages for each in page.items]
        return [pod for pod in pods if pod.is_active]

    async def _spread_constraints(
        self, pods: Sequence[ReplicaPod]
    ) -> AsyncIterator[model.TopologySpread]:
        """Yield the newest pod's hard topology spread constraints."""
        newest = max(
            pods, key=lambda pod: pod.metadata.creation_timestamp or ZERO, default=ReplicaPod()
        )
        has_unscheduled = not all(pod.spec.node_name for pod in pods)
        for constraint in newest.spec.topology_spread_constraints:
            selector, key = constraint.label_query(newest.metadata.labels), constraint.topology_key
            if constraint.when_unsatisfiable != "DoNotSchedule" or not selector:
                continue
            domains = {}
            for pod in await self._active_pods(newest.metadata.namespace, selector):
                node = await self._get_node(pod.spec.node_name)
                is_ignored = constraint.node_taints_policy == "Honor" and node.spec.unschedulable
                if key in node.metadata.labels and not is_ignored:
                    domains[pod.metadata.uid] = node.metadata.labels[key]
            yield model.TopologySpread(key, constraint.max_skew, domains, has_unscheduled)

    async def _get_node(self, name: str) -> TopologyNode:
        """Return the named node, or an empty one if it does not exist or may not be read."""
        node = self._nodes.get(name) if name else TopologyNode()
        if node is None:
            try:
                node = decode(TopologyNode, await self._cluster.get(NODES, Key("", name)))
            except NotFound:
                node = TopologyNode()
            except Forbidden as failure:
                _log.warning("cannot check the topology spread", error=failure.explanation)
                node = TopologyNode()
            self._nodes[name] = node
        return node

    async def _replica_set_owner(
        self, namespace: str, replica_set: OwnerReference
    ) -> OwnerReference:
        """Return a ReplicaSet's controller, or an empty reference."""
        if replica_set.kind != "ReplicaSet":
            return OwnerReference()
        if replica_set.uid not in self._owners:
            try:
                found = await self._cluster.get(REPLICA_SETS, Key(namespace, replica_set.name))
            except NotFound:
                return OwnerReference()
            self._owners[replica_set.uid] = controller_of(
                decode(MetadataOnlyObject, found).metadata
            )
        return self._owners[replica_set.uid]

    async def _find_autoscaler(self, deployment: Key) -> Document | None:
        if self._has_autoscalers:
            async for page in self._cluster.pages(AUTOSCALERS, deployment.namespace):
                for each in page.items:
                    if decode(AutoscalerObject, each).targets_deployment(deployment.name):
                        return each
        return None
