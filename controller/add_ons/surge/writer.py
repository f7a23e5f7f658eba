"""Applies the surge planner's writes, each with a resource version or UID precondition."""

from collections.abc import Callable, Sequence
from typing import Final

import structlog

from cluster.client import Cluster, Document
from cluster.failures import ClusterFailure
from cluster.resources import AUTOSCALERS, DEPLOYMENTS, PODS
from cluster.responses.verdict import is_denial
from controller.add_ons.surge.deployments import DELETION_COST
from controller.add_ons.surge.field_owners import FieldOwner, with_field_owners
from controller.add_ons.surge.keda import MINIMUM_FIELD, SCALED_OBJECTS, UNSET, SetMinReplicaCount
from controller.add_ons.surge.model import SetDeletionCost, SetMinReplicas, SetReplicas, Surge
from controller.add_ons.surge.ownership import metadata_without_own_manager
from controller.add_ons.surge.reader import ObservedDeployment
from controller.add_ons.surge.scale_up_delay import scale_up_delay
from drain.objects.key import Key
from rules.model.decode import Encoded

_MANAGER: Final = "usher-surge"
"""The field manager of surge's annotations on pods."""

_log = structlog.get_logger()


class SurgeWriter:
    """Changes Deployments, their pods and their autoscalers."""

    def __init__(self, cluster: Cluster, learn_pod: Callable[[Encoded], None]) -> None:
        """Create a writer that passes each pod that it has written to ``learn_pod``."""
        self._cluster = cluster
        self._learn_pod = learn_pod

    async def write(
        self,
        key: Key,
        write: SetReplicas | SetMinReplicas | SetMinReplicaCount | SetDeletionCost,
        seen: ObservedDeployment,
        surge: Surge | None = None,
    ) -> None:
        """Scale the Deployment, set its HPA's or ScaledObject's minimum, or a pod's deletion cost.

        Raises ClusterFailure, including Conflict if the object has changed since.
        """
        match write:
            case SetReplicas(replicas):
                await self._scale(key, replicas, seen.version)
            case SetMinReplicas(replicas):
                await self._set_min_replicas(key.namespace, replicas, seen.autoscaler or {})
            case SetMinReplicaCount(name, version, replicas):
                await self._set_min_replica_count(Key(key.namespace, name), replicas, version)
            case SetDeletionCost(uid, name, _):
                annotations = _pod_annotations(write, seen, surge)
                await self._annotate(Key(key.namespace, name), uid, annotations)
        _log.info(
            "applied a surge step", namespace=key.namespace, deployment=key.name, write=str(write)
        )

    async def release_field_ownership(
        self,
        key: Key,
        seen: ObservedDeployment,
        *,
        replicas: bool,
        scaled_object: str,
        minimum_owners: Sequence[FieldOwner],
        min_replicas_owners: Sequence[FieldOwner],
    ) -> None:
        """Give up field ownership of the autoscalers' minimums and, if asked, ``spec.replicas``.

        The ScaledObject's minimum returns to ``minimum_owners``, and the HPA's to
        ``min_replicas_owners``. Raises ClusterFailure if a retry could help.
        """
        try:
            if scaled_object:
                await self._release_scaled_object(Key(key.namespace, scaled_object), minimum_owners)
            if seen.autoscaler and (released := metadata_without_own_manager(seen.autoscaler)):
                returned = with_field_owners(
                    released, "minReplicas", min_replicas_owners, AUTOSCALERS
                )
                metadata = seen.autoscaler["metadata"] | returned
                autoscaler = seen.autoscaler | {"metadata": metadata}
                name = Key(key.namespace, metadata["name"])
                await self._cluster.replace(AUTOSCALERS, name, autoscaler)
            deployment = seen.document if replicas else None
            if deployment and (released := metadata_without_own_manager(deployment)):
                await self._cluster.merge(DEPLOYMENTS, key, {"metadata": released})
        except ClusterFailure as failure:
            if not is_denial(failure):
                raise
            _log.warning(
                "cannot release field ownership after a surge",
                namespace=key.namespace,
                deployment=key.name,
                error=str(failure),
            )

    async def _release_scaled_object(self, key: Key, owners: Sequence[FieldOwner]) -> None:
        if released := metadata_without_own_manager(await self._cluster.get(SCALED_OBJECTS, key)):
            returned = with_field_owners(released, MINIMUM_FIELD, owners, SCALED_OBJECTS)
            await self._cluster.merge(SCALED_OBJECTS, key, {"metadata": returned})

    async def _scale(self, key: Key, replicas: int, version: str) -> None:
        metadata = {"name": key.name, "namespace": key.namespace, "resourceVersion": version}
        document = {
            "apiVersion": "autoscaling/v1",
            "kind": "Scale",
            "metadata": metadata,
            "spec": {"replicas": replicas},
        }
        await self._cluster.replace(DEPLOYMENTS, key, document, subresource="scale")

    async def _set_min_replicas(self, namespace: str, replicas: int, autoscaler: Document) -> None:
        key = Key(namespace, autoscaler["metadata"]["name"])
        spec = {**autoscaler["spec"], "minReplicas": replicas}
        await self._cluster.replace(AUTOSCALERS, key, {**autoscaler, "spec": spec})

    async def _set_min_replica_count(self, key: Key, replicas: int, version: str) -> None:
        spec = {MINIMUM_FIELD: None if replicas == UNSET else replicas}
        patch = {"metadata": {"resourceVersion": version}, "spec": spec}
        await self._cluster.merge(SCALED_OBJECTS, key, patch)

    async def _annotate(self, pod: Key, uid: str, annotations: dict[str, str]) -> None:
        """Replace surge's annotations on the pod through ``pods/status``.

        Permission to patch the pod itself would also allow changing its images.
        """
        metadata = {**pod._asdict(), "uid": uid, "annotations": annotations}
        document = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}
        self._learn_pod(
            await self._cluster.apply(PODS, pod, document, subresource="status", manager=_MANAGER)
        )


def _pod_annotations(
    write: SetDeletionCost, seen: ObservedDeployment, surge: Surge | None
) -> dict[str, str]:
    """A pod has surge's scale-up delay for as long as its deletion cost is not its own."""
    replacements = surge.replacements if surge else ()
    is_marked = any(each.pod == write.pod and each.cost != write.cost for each in replacements)
    pod = seen.pods.get(write.pod)
    annotations = scale_up_delay(pod.metadata.annotations if pod else {}, is_marked=is_marked)
    if write.cost is not None:
        annotations[DELETION_COST] = write.cost
    return annotations
