"""Reconciles surging Deployments: read, plan, make one write, and repeat.

Plans depend only on fresh reads and the stored state, so a crash loses nothing. A Deployment is
requeued when a turn starts or ends and when one of its pods or a PDB of its namespace changes.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final, TypeAlias

import structlog
from cachetools import LRUCache, TTLCache
from msgspec.structs import replace
from prometheus_client import CollectorRegistry

from cluster.backoff import backoff_delays, retry_delay
from cluster.client import Cluster
from cluster.controller_lease import LeaderRole
from cluster.failures import ClusterFailure, Conflict, Forbidden, NotFound, Rejected
from cluster.key import Key
from cluster.recorder import Record
from controller.eviction.loop import PERMISSION_SECONDS, Handler
from controller.eviction.planning.events import object_reference
from controller.eviction.routing import SURGE, WorkItem
from controller.eviction.writer import NotLeadingError
from controller.surge import model
from controller.surge._autoscaler_owner import AutoscalerOwner, read_autoscaler_owner
from controller.surge._field_owners import field_owners
from controller.surge._interference import Interference
from controller.surge._karpenter.marker import KarpenterMarker
from controller.surge._keda import SetMinReplicaCount, minimum_not_restored_event
from controller.surge._pdbs import PdbMargin, without_surge
from controller.surge._pod_states import PodStates
from controller.surge._rejected_minimum import RETRY_TIME, RaisedMinimum, minimum_restored_by
from controller.surge.deployments import MetadataOnlyObject, ReplicaPod, controller_of
from controller.surge.events import (
    no_replacement_event,
    replacement_events,
    replicas_ownership_event,
)
from controller.surge.metrics import SurgeMetrics
from controller.surge.model import (
    PodToReplace,
    ReplacementPhase,
    ReplacementProblem,
    SaveSurgeState,
    SetDeletionCost,
    SetMinReplicas,
    SetReplicas,
    Surge,
)
from controller.surge.ownership import replicas_field_manager
from controller.surge.plan import plan
from controller.surge.reader import ObservedDeployment, Reader
from controller.surge.registration import SurgePolicyManager
from controller.surge.store import SurgeStore
from controller.surge.writer import SurgeWriter
from rules.decode import DecodeError, Encoded, decode
from rules.pdbs import find_pdb_denial, pdbs_for_pod
from rules.states import HEARTBEAT_DEADLINE

RESYNC_INTERVAL: Final = timedelta(seconds=10)
"""The resync interval, which catches timeouts and replica changes by other clients."""
_DEBOUNCE_SECONDS: Final = 0.2
_PDB_DEBOUNCE_SECONDS: Final = 2.0
_LAST_POD_SECONDS: Final = 2.0
"""How soon surge hands over a pod that is past ``atMost``, once its neighbors have left."""
_HEARTBEAT_INTERVAL: Final = HEARTBEAT_DEADLINE / 4
_QUOTA_RELEASE_SECONDS: Final = 60.0
"""How long after a pod's deletion a quota may still make room for a replacement."""
_MAX_NAMESPACES: Final = 1024
_MAX_DEPARTING_PODS: Final = 4096
_ABANDONED: Final = "cluster-autoscaler has given up on the node, so a replacement could land on it"

ReportProgress: TypeAlias = Callable[[str], Awaitable[None]]
"""Reports a progress message in the Eviction's status."""

_log = structlog.get_logger()


@dataclass(frozen=True)
class SurgeSettings:
    memory: Key
    """The ConfigMap that stores the surges. The ClusterResponderPolicy has the same name."""
    respond: "Respond | None" = None
    """Runs the responder. None only restores the Deployments of unfinished surges."""
    patience: timedelta = timedelta(minutes=10)
    """How long a replacement may take to be available."""
    has_autoscalers: bool = True
    """Whether to raise the minimum of HorizontalPodAutoscalers and their KEDA ScaledObjects."""
    pods: Mapping[str, str] | None = None
    """The labels of the pods to register the responder for. None creates no policy."""
    releases_replicas: bool = False
    """Whether to give up field ownership of ``spec.replicas``. Needs ``patch`` on Deployments."""


@dataclass(eq=False)
class _WaitingTurn:
    """A responder turn that waits for its pod's replacement."""

    pod: str
    """The pod's UID."""
    since: datetime
    send_report: ReportProgress
    result: asyncio.Future[ReplacementProblem | None]
    item: WorkItem | None = None
    """The Deployment's work queue item, once it is known."""
    last_message: str = ""
    last_heartbeat: datetime | None = None
    refused_since: datetime | None = None
    """Since when a PDB would refuse the pod's eviction."""
    abandoned_since: datetime | None = None
    """Since when cluster-autoscaler no longer drains the pod's node."""
    limit_text: str = ""
    """Names the limit of a policy that has asked for the replacement."""

    async def report_progress(self, message: str) -> None:
        """Report ``message`` if it is new, so that a lasting error lets the turn time out."""
        if message != self.last_message:
            self.last_message = message
            await self.send_report(message)

    async def send_heartbeat(self, message: str, now: datetime) -> None:
        """Report a planned wait, and repeat it often enough to keep the turn."""
        message += self.limit_text
        is_due = now - (self.last_heartbeat or self.since) >= _HEARTBEAT_INTERVAL
        if is_due or message != self.last_message:
            self.last_message, self.last_heartbeat = message, now
            await self.send_report(message)

    def finish(self, problem: ReplacementProblem | None = None) -> None:
        if not self.result.done():
            self.result.set_result(problem)


class SurgeReconciler:
    """Scales Deployments up and back down to replace the pods to evict, on the leader only."""

    def __init__(
        self,
        settings: SurgeSettings,
        cluster: Cluster,
        lead: LeaderRole,
        record: Record,
        registry: CollectorRegistry,
        add: Callable[[WorkItem, float], None],
        find_hold: Callable[[Key, str], Awaitable[str]] | None = None,
        states: PodStates | None = None,
    ) -> None:
        """Create a reconciler. ``add(item, seconds)`` enqueues a work item after a delay.

        ``find_hold(pod, uid)`` returns why a wait policy holds the pod, or "".
        """
        self._find_hold = find_hold
        self._states = states
        self._settings = settings
        self._cluster = cluster
        self._leader = lead
        self._record = record
        self._metrics = SurgeMetrics(registry)
        self._enqueue = add
        self._store = SurgeStore(cluster, settings.memory)
        self._reader = Reader(cluster, has_autoscalers=settings.has_autoscalers)
        self._writer = SurgeWriter(cluster)
        self._karpenter = KarpenterMarker(cluster, lead, states, add)
        self._registration = SurgePolicyManager(cluster, settings.memory.name, settings.pods)
        self._waiters: dict[str, _WaitingTurn] = {}
        """By the UID of the pod."""
        self._items: set[WorkItem] = set()
        """The work queue items of the surging Deployments."""
        self._interference: dict[WorkItem, Interference] = {}
        self._deletions: TTLCache[str, bool] = TTLCache(_MAX_NAMESPACES, _QUOTA_RELEASE_SECONDS)
        """The namespaces in which a pod was terminating a moment ago."""
        self._departing: LRUCache[str, WorkItem] = LRUCache(_MAX_DEPARTING_PODS)
        """By pod UID, the Deployment whose scale-down deletes it. It outlasts reads in flight."""

    @property
    def handlers(self) -> Mapping[str, Handler]:
        return {SURGE: self.run}

    async def run_responder(self) -> None:
        """Resume the stored surges and respond to Evictions until cancelled."""
        await self._retry_until_success(self._store.load)
        self._metrics.running.set(len(tuple(self._store)))
        self._departing.clear()
        for uid, stored in self._store:
            item = WorkItem(SURGE, Key(stored.namespace, stored.name), uid)
            self._departing.update(dict.fromkeys(stored.surge.departing_pods, item))
        async with asyncio.TaskGroup() as group:
            group.create_task(self._retry_until_success(self._registration.reconcile_policy))
            if self._settings.respond is not None:
                group.create_task(self._settings.respond(self, self._cluster))
            else:
                self.resume()

    async def _retry_until_success(self, action: Callable[[], Awaitable[None]]) -> None:
        for wait in backoff_delays():
            try:
                await action()
            except Forbidden as failure:
                if self._settings.respond is None:
                    return  # surge is disabled and lacks the permission, so it stored nothing
                _log.warning(failure.explanation)
                await asyncio.sleep(PERMISSION_SECONDS)
            except ClusterFailure as failure:
                _log.warning("cannot start the surge responder; retrying", error=str(failure))
                await asyncio.sleep(retry_delay(failure, wait))
            else:
                return

    def resume(self) -> None:
        """Enqueue the Deployments with an unfinished surge, once all active turns have started."""
        for uid, stored in self._store:
            self._enqueue_deployment(WorkItem(SURGE, Key(stored.namespace, stored.name), uid))

    def stop(self) -> None:
        """Stop tracking Deployments after a pause or the loss of the Lease."""
        self._items.clear()
        self._interference.clear()
        self._metrics.running.set(0)

    def on_pod_event(self, document: Encoded) -> None:
        """Requeue the pod's Deployment if it is surging."""
        if not self._items:
            return
        try:
            metadata = decode(MetadataOnlyObject, document).metadata
        except DecodeError:
            return  # the informer logs it
        if metadata.deletion_timestamp:
            self._deletions[metadata.namespace] = True
        # ReplicaSets are named after their Deployments. A wrong guess only delays the requeue.
        name = controller_of(metadata).name.rpartition("-")[0]
        for item in tuple(self._items):
            if item.key == (metadata.namespace, name):
                self._enqueue(item, _DEBOUNCE_SECONDS)

    def on_pdb_change(self, namespace: str) -> None:
        """Requeue the namespace's Deployments whose pods the PDB may have held or released."""
        for item in self._items:
            if item.key.namespace == namespace:
                self._enqueue(item, _PDB_DEBOUNCE_SECONDS)

    def _enqueue_deployment(self, item: WorkItem) -> None:
        self._items.add(item)
        self._enqueue(item, 0.0)

    # --- responder turns ------------------------------------------------------------------------

    async def replace(
        self, pod: Key, uid: str, since: datetime, tell: ReportProgress
    ) -> ReplacementProblem | None:
        """Replace a pod whose turn began at ``since``. Return None, or the cause of failure.

        Failure and cancellation both undo the surge, but a failure spares a pod that is starting.
        """
        if self._states and await self._states.is_unneeded(pod, uid):
            return None
        waiter = _WaitingTurn(uid, since, tell, asyncio.get_running_loop().create_future())
        self._waiters[uid] = waiter
        try:
            problem = await self._wait_for_replacement(pod, waiter)
        finally:
            del self._waiters[uid]
            if waiter.item:
                self._enqueue(waiter.item, 0.0)
        if problem:
            self._metrics.given_up.labels(problem.reason).inc()
            self._record(no_replacement_event(problem), [object_reference("v1", "Pod", pod, uid)])
        return problem

    async def _wait_for_replacement(
        self, pod: Key, waiter: _WaitingTurn
    ) -> ReplacementProblem | None:
        for wait in backoff_delays():
            try:
                owner = await self._reader.find_deployment(pod, waiter.pod)
            except NotFound:
                return None  # the pod or its Deployment was deleted
            except ClusterFailure as failure:
                await waiter.report_progress(_describe_failure(failure))
                await asyncio.sleep(retry_delay(failure, wait))
            else:
                break
        if isinstance(owner, ReplacementProblem):
            return owner
        waiter.item = WorkItem(SURGE, Key(pod.namespace, owner.name), owner.uid)
        self._enqueue_deployment(waiter.item)
        return await waiter.result

    # --- reconciliation -------------------------------------------------------------------------

    async def run(self, item: WorkItem) -> timedelta | None:
        """Reconcile one Deployment and return when to requeue it.

        Raises ClusterFailure and NotLeadingError.
        """
        try:
            while await self._apply_next_write(item):
                pass
        except ClusterFailure as failure:
            if not isinstance(failure, Conflict):
                for waiter in self._waiting_turns(item):
                    await waiter.report_progress(_describe_failure(failure))
            raise
        if self._store.get(item.target) or any(self._waiting_turns(item)):
            return RESYNC_INTERVAL
        self._items.discard(item)
        self._interference.pop(item, None)
        return None

    def _waiting_turns(self, item: WorkItem) -> Iterator[_WaitingTurn]:
        return (waiter for waiter in tuple(self._waiters.values()) if waiter.item == item)

    async def _apply_next_write(self, item: WorkItem) -> bool:
        """Plan and apply the next write of a Deployment's surge. Return False if there is none."""
        surge = self._store.get(item.target)
        observed = await self._reader.read_deployment(item.key, item.target, surge)
        if observed is None:
            for waiter in self._waiting_turns(item):
                waiter.finish()
            return False
        owner = AutoscalerOwner()
        if self._settings.has_autoscalers:
            namespace, autoscaler = item.key.namespace, observed.autoscaler
            owner = await read_autoscaler_owner(self._cluster, namespace, autoscaler, surge)
        write = await self._plan(item, surge, observed, owner)
        await self._karpenter.prepare(item, write, surge, observed.pods, self._waiters.keys())
        if write is None:
            return False
        if not self._leader.leads():
            raise NotLeadingError
        if not isinstance(write, SaveSurgeState):
            try:
                await self._write(item, surge, write, observed)
            except Rejected as failure:
                minimum = surge and minimum_restored_by(
                    write, surge, observed.deployment.autoscaler, owner.scaled_object
                )
                if not minimum:
                    raise
                await self._keep_raised_minimum(item, minimum, failure)
            return True
        if write.surge is None:
            await self._writer.release_field_ownership(
                item.key,
                observed,
                replicas=self._settings.releases_replicas,
                scaled_object=owner.scaled_object.name if owner.scaled_object else "",
                minimum_owners=surge.min_replica_count_owners if surge else (),
                min_replicas_owners=surge.min_replicas_owners if surge else (),
            )
        await self._save_surge(item, surge, write.surge and _with_hpa_owners(write.surge, observed))
        return True

    async def _write(
        self,
        item: WorkItem,
        surge: Surge | None,
        write: SetReplicas | SetMinReplicas | SetMinReplicaCount | SetDeletionCost,
        observed: ObservedDeployment,
    ) -> None:
        """Apply a write. If one that a replacement needs is rejected, let the next plan know."""
        interference = self._interference.setdefault(item, Interference())
        try:
            await self._writer.write(item.key, write, observed, surge)
        except (Forbidden, Rejected) as failure:
            if isinstance(write, SetMinReplicaCount) and write.replicas < 1:
                await self._keep_one_replica(item, write, observed, _describe_failure(failure))
                return
            is_replacing = surge and surge.pod_uids(ReplacementPhase.ADDING)
            if is_replacing and interference.record_rejection(write, _describe_failure(failure)):
                return
            raise
        interference.record_write(write)
        if isinstance(write, SetReplicas) and not self._settings.releases_replicas:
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
        self._interference[item].record_write(substitute)
        deployment = object_reference("apps/v1", "Deployment", item.key, item.target)
        self._record(minimum_not_restored_event(write.name, error), [deployment])

    async def _keep_raised_minimum(
        self, item: WorkItem, minimum: RaisedMinimum, failure: Rejected
    ) -> None:
        """Stop restoring ``minimum`` if the rejection has lasted. Until then, raise ``failure``."""
        interference = self._interference.setdefault(item, Interference())
        now = self._cluster.time.now()
        interference.restore_rejected_since = interference.restore_rejected_since or now
        if now - interference.restore_rejected_since < RETRY_TIME:
            raise failure
        await self._store.save(item.target, item.key, minimum.surge)
        interference.restore_rejected_since = None
        deployment = object_reference("apps/v1", "Deployment", item.key, item.target)
        self._record(minimum.event(str(failure)), [deployment])

    def _warn_of_apply_conflict(self, item: WorkItem, observed: ObservedDeployment) -> None:
        if observed.document and (manager := replicas_field_manager(observed.document)):
            deployment = object_reference("apps/v1", "Deployment", item.key, item.target)
            self._record(replicas_ownership_event(manager), [deployment])

    async def _plan(
        self,
        item: WorkItem,
        surge: Surge | None,
        observed: ObservedDeployment,
        owner: AutoscalerOwner,
    ) -> model.Write | None:
        """Return the Deployment's next surge write, and report progress in its pods' Evictions."""
        for waiter in self._waiting_turns(item):
            if waiter.pod not in observed.pods:
                waiter.finish()
        waiters = {uid: self._waiters[uid] for uid in observed.pods.keys() & self._waiters.keys()}
        margins = await self._read_margins(item, surge, observed)
        held = await self._find_held_new_pods(surge, observed)
        turns = [await self._describe_turn(each, surge, observed) for each in waiters.values()]
        turns = [each for each in turns if not await self._stop_at_limit(item, each, observed)]
        turns.sort(key=lambda turn: (turn.since, turn.pod))
        interference = self._interference.setdefault(item, Interference())
        deployment = interference.observe(observed, owner.scaled_object)._replace(
            obstacle=observed.deployment.obstacle or owner.obstacle,
            last_failure=self._store.last_failure(item.target, observed.revision),
            is_trouble_final=self._is_rejection_final(item.key.namespace, observed.deployment),
        )
        now = self._cluster.time.now()
        # No await until the departures are noted, or two Deployments could use the same margin.
        taken = {uid for uid, other in self._departing.items() if other != item}
        margins = [each._replace(healthy=each.healthy - taken) for each in margins]
        patience = self._settings.patience
        planned = plan(
            surge,
            deployment,
            turns,
            now,
            patience,
            held=held,
            margins=margins,
            scaled_object=owner.scaled_object,
            evictable=set(self._evictable_pods(surge, observed)),
        )
        after = planned.write.surge if isinstance(planned.write, SaveSurgeState) else surge
        for uid in observed.pods:
            self._departing.pop(uid, None)
        self._departing.update(dict.fromkeys(after.departing_pods if after else (), item))
        if planned.failure:
            if not self._leader.leads():
                raise NotLeadingError
            await self._store.save_failure(item.target, observed.revision, planned.failure)
        for uid, message in planned.progress.items():
            problem = planned.given_up.get(uid)
            if problem is None:
                await waiters[uid].send_heartbeat(message, now)
            # Hand over only after the surge is undone or suspended, and the PDB has noticed.
            elif planned.write is None and not await self._reader.is_pdb_stale(
                observed.pods[uid], observed.pdbs
            ):
                waiters[uid].finish(problem)
        return planned.write

    def _evictable_pods(self, surge: Surge | None, observed: ObservedDeployment) -> Iterator[str]:
        """Yield the requested pods that their PDBs let go while the extra replicas are there."""
        if not (surge and self._states):
            return
        for uid in surge.pod_uids(ReplacementPhase.ADDING) & observed.pods.keys():
            pod = observed.pods[uid].for_pdb_check()
            denial = find_pdb_denial(pod, pdbs_for_pod(pod, observed.pdbs))
            if denial is None and self._states.is_requested(pod.namespace, uid):
                yield uid

    async def _stop_at_limit(
        self, item: WorkItem, turn: PodToReplace, observed: ObservedDeployment
    ) -> bool:
        """End a turn that ``keepAvailable`` has asked for, once that policy no longer waits."""
        metadata, waiter = observed.pods[turn.pod].metadata, self._waiters.get(turn.pod)
        key = Key(metadata.namespace, metadata.name)
        decision = await self._states.policy_limit(key, turn.pod) if self._states else None
        if decision is None or waiter is None:
            return False
        waiter.limit_text = "" if turn.keeps_turn else decision.surge_limit_text
        if decision.holds or turn.keeps_turn:
            return False
        if decision.goes_last:
            self._enqueue(item, _LAST_POD_SECONDS)
        elif decision.surge_until is not None:
            self._enqueue(item, (decision.surge_until - self._cluster.time.now()).total_seconds())
        if decision.surge_until is not None or not decision.reason:
            return False
        waiter.finish(ReplacementProblem(model.FailureReason.NOT_READY, decision.message))
        return True

    async def _read_margins(
        self, item: WorkItem, surge: Surge | None, observed: ObservedDeployment
    ) -> list[PdbMargin]:
        """Read the PDBs if there is a pod to remove. A pod with a slot counts as gone."""
        replicas = observed.deployment.replicas
        if len(observed.pods) <= min(surge.replicas.users if surge else replicas, replicas):
            return []

        def stays(uid: str) -> bool:
            states = self._states
            return uid in self._waiters or not (states and states.has_slot(item.key.namespace, uid))

        margins = self._reader.read_margins(observed, self._store.get)
        return [each._replace(healthy=set(filter(stays, each.healthy))) async for each in margins]

    async def _find_held_new_pods(
        self, surge: Surge | None, observed: ObservedDeployment
    ) -> set[str]:
        """Return the replacements that a policy holds. Its clock starts when they are surplus."""
        if not (surge and self._states):
            return set()
        starts = {e.pod: e.since for e in surge.replacements_in_phases(ReplacementPhase.SURPLUS)}
        held, now = set(), self._cluster.time.now()
        for pod in filter(surge.is_new_pod, observed.deployment.pods):
            key = Key(observed.pods[pod.uid].metadata.namespace, pod.name)
            if await self._states.find_hold(key, pod.uid, starts.get(pod.uid, now)):
                held.add(pod.uid)
        return held

    async def _is_abandoned(self, waiter: _WaitingTurn, pod: ReplicaPod) -> bool:
        """Whether cluster-autoscaler has given up on the node, and nobody has called since."""
        states = self._states
        called = states and states.last_autoscaler_call(pod.metadata.namespace, waiter.pod)
        if not called or await self._reader.is_node_draining(pod.spec.node_name):
            waiter.abandoned_since = None
            return False
        waiter.abandoned_since = waiter.abandoned_since or self._cluster.time.now()
        return called <= waiter.abandoned_since

    async def _describe_turn(
        self, waiter: _WaitingTurn, surge: Surge | None, observed: ObservedDeployment
    ) -> PodToReplace:
        """Find out whether a wait policy holds the pod, and whether its PDB would."""
        pod, deployment = observed.pods[waiter.pod], observed.deployment
        key = Key(pod.metadata.namespace, pod.metadata.name)
        hold = await self._find_hold(key, waiter.pod) if self._find_hold else ""
        needs_replacement = pod.is_out_of_service or (surge and waiter.pod in surge.marked_pods)
        if await self._is_abandoned(waiter, pod) and not needs_replacement:
            hold = hold or _ABANDONED
        pdbs, checked = observed.pdbs, pod.for_pdb_check()
        if surge:
            original = surge.replicas.adopt_live_replicas(deployment.replicas).users
            pdbs = without_surge(pdbs, deployment, original)
        denial = find_pdb_denial(checked, pdbs_for_pod(checked, pdbs))
        waiter.refused_since = denial and (waiter.refused_since or self._cluster.time.now())
        return PodToReplace(
            waiter.pod,
            waiter.since,
            hold,
            ", ".join(each.metadata.name for each in denial.budgets) if denial else "",
            waiter.refused_since,
            pod.is_out_of_service,
        )

    def _is_rejection_final(self, namespace: str, deployment: model.Deployment) -> bool:
        """Whether the API server will keep rejecting new pods, if it does now."""
        if deployment.trouble is None or "Internal error" in deployment.trouble.message:
            return False  # an admission webhook is unavailable
        if "quota" not in deployment.trouble.message:
            return True
        surges = (each.surge for _, each in self._store if each.namespace == namespace)
        is_alone = sum(len(each.marked_pods) for each in surges) <= 1
        return is_alone and namespace not in self._deletions

    async def _save_surge(self, item: WorkItem, before: Surge | None, after: Surge | None) -> None:
        await self._store.save(item.target, item.key, after)
        self._metrics.running.set(len(tuple(self._store)))
        if item in self._interference and not (after and after.pod_uids(ReplacementPhase.ADDING)):
            self._interference[item].problem = None
        deployment = object_reference("apps/v1", "Deployment", item.key, item.target)
        for replacement, event in replacement_events(before, after):
            pod = Key(item.key.namespace, replacement.name)
            self._record(event, [deployment, object_reference("v1", "Pod", pod, replacement.pod)])
            if replacement.phase is ReplacementPhase.LEAVING:
                self._interference.pop(item, None)
                duration = self._cluster.time.now() - replacement.since
                self._metrics.ready_seconds.observe(duration.total_seconds())


Respond: TypeAlias = Callable[[SurgeReconciler, Cluster], Coroutine[Any, Any, None]]


def _with_hpa_owners(surge: Surge, observed: ObservedDeployment) -> Surge:
    """Store the field managers of ``minReplicas``, before surge's own write takes the field."""
    owners = field_owners(observed.autoscaler, "minReplicas") if observed.autoscaler else ()
    return replace(surge, min_replicas_owners=owners) if owners else surge


def _describe_failure(failure: ClusterFailure) -> str:
    return failure.explanation if isinstance(failure, Forbidden) else str(failure)
