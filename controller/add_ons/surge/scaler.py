"""Applies the planned writes to a Deployment, and handles those that the API server rejects."""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import TypeAlias

from cluster.client import Cluster
from cluster.event import ObjectReference, object_reference
from cluster.failures import ClusterFailure, Forbidden
from cluster.recorder import Record
from cluster.responses.verdict import Verdict, is_denial, verdict_of
from controller.add_ons.surge.events import replicas_ownership_event
from controller.add_ons.surge.interference import Interference
from controller.add_ons.surge.keda import SetMinReplicaCount, minimum_not_restored_event
from controller.add_ons.surge.model import (
    ReplacementPhase,
    SetDeletionCost,
    SetMinReplicas,
    SetReplicas,
    Surge,
)
from controller.add_ons.surge.observer import Basis, DeploymentObserver, Observation
from controller.add_ons.surge.ownership import replicas_field_manager
from controller.add_ons.surge.reader import ObservedDeployment, Reader
from controller.add_ons.surge.rejected_minimum import (
    RETRY_TIME,
    RaisedMinimum,
    minimum_restored_by,
)
from controller.add_ons.surge.store import SurgeStore
from controller.add_ons.surge.writer import SurgeWriter
from controller.eviction.routing import WorkItem

WorkloadWrite: TypeAlias = SetReplicas | SetMinReplicas | SetMinReplicaCount | SetDeletionCost


@dataclass
class Scaler:
    _cluster: Cluster
    _reader: Reader
    _observer: DeploymentObserver
    _store: SurgeStore
    _record: Record
    _releases_replicas: bool
    interference: defaultdict[WorkItem, Interference] = field(
        default_factory=lambda: defaultdict(Interference)
    )

    def __post_init__(self) -> None:
        self._writer = SurgeWriter(self._cluster, learn_pod=self._observer.note_written_pod)

    async def apply(
        self, item: WorkItem, surge: Surge | None, write: WorkloadWrite, seen: Observation
    ) -> None:
        try:
            await self._write(item, surge, write, seen.observed)
        except ClusterFailure as failure:
            minimum = surge and minimum_restored_by(
                write, surge, seen.observed.deployment.autoscaler, seen.owner.scaled_object
            )
            if not minimum or not is_denial(failure) or isinstance(failure, Forbidden):
                raise
            await self._keep_raised_minimum(item, minimum, failure)

    async def release_field_ownership(
        self, item: WorkItem, surge: Surge | None, seen: Observation
    ) -> None:
        observed, scaled_object = seen.observed, seen.owner.scaled_object
        if self._releases_replicas and seen.basis is not Basis.NEW_READ:
            observed = observed._replace(
                document=await self._reader.read_document(item.key, item.target)
            )
        await self._writer.release_field_ownership(
            item.key,
            observed,
            replicas=self._releases_replicas,
            scaled_object=scaled_object.name if scaled_object else "",
            minimum_owners=surge.min_replica_count_owners if surge else (),
            min_replicas_owners=surge.min_replicas_owners if surge else (),
        )

    async def _write(
        self,
        item: WorkItem,
        surge: Surge | None,
        write: WorkloadWrite,
        observed: ObservedDeployment,
    ) -> None:
        """Apply a write. If one that a replacement needs is rejected, let the next plan know."""
        interference = self.interference[item]
        if isinstance(write, SetMinReplicas | SetMinReplicaCount):
            self._observer.invalidate(item)
        try:
            await self._writer.write(item.key, write, observed, surge)
        except ClusterFailure as failure:
            if verdict_of(failure) is not Verdict.DENIED:
                raise  # giving up on a write that may yet succeed would take the workload down
            if isinstance(write, SetMinReplicaCount) and write.replicas < 1:
                await self._keep_one_replica(item, write, observed, failure.explanation)
                return
            is_replacing = surge and surge.pod_uids(ReplacementPhase.ADDING)
            if is_replacing and interference.record_rejection(write, failure.explanation):
                return
            raise
        interference.record_write(write)
        if isinstance(write, SetReplicas):
            self._observer.note_replicas(item, write.replicas)
            if not self._releases_replicas:
                self._warn_of_apply_conflict(item, observed)

    async def _keep_one_replica(
        self, item: WorkItem, write: SetMinReplicaCount, observed: ObservedDeployment, error: str
    ) -> None:
        """Set ``minReplicaCount`` to 1, because an unset field or 0 cannot be restored.

        KEDA's webhook rejects those with only cpu or memory triggers. Its HPA gets the same minimum
        from 1, which the next plan adopts as the value to restore.
        """
        substitute = write._replace(replicas=1)
        await self._writer.write(item.key, substitute, observed)
        self.interference[item].record_write(substitute)
        self._record(minimum_not_restored_event(write.name, error), [deployment_reference(item)])

    async def _keep_raised_minimum(
        self, item: WorkItem, minimum: RaisedMinimum, failure: ClusterFailure
    ) -> None:
        """Stop restoring ``minimum`` if the rejection has lasted. Until then, raise ``failure``."""
        interference = self.interference[item]
        now = self._cluster.time.now()
        interference.restore_rejected_since = interference.restore_rejected_since or now
        if now - interference.restore_rejected_since < RETRY_TIME:
            raise failure
        await self._store.save(item.target, item.key, minimum.surge)
        interference.restore_rejected_since = None
        self._record(minimum.event(str(failure)), [deployment_reference(item)])

    def _warn_of_apply_conflict(self, item: WorkItem, observed: ObservedDeployment) -> None:
        if observed.document and (manager := replicas_field_manager(observed.document)):
            self._record(replicas_ownership_event(manager), [deployment_reference(item)])


def deployment_reference(item: WorkItem) -> ObjectReference:
    return object_reference("apps/v1", "Deployment", item.key, item.target)
