"""Makes the controller of a ReplicaSet or StatefulSet try again to create a pod that was denied.

Those controllers do not watch quotas or admission rules. They double their delay after each denial,
up to 1,000 seconds, so the backoff can outlast ``atMost`` although the cause has been repaired.
They retry at once when one of their pods changes. So a prompt annotates a pod, and undoes that.

A prompt that is denied doubles the delay too. So the prompts go on while the pod is missing, also
when no drain waits for it any more.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import islice
from time import monotonic
from typing import Final

import structlog

from cluster.caches.store import Change
from cluster.failures import ClusterFailure, NotFound
from cluster.resources import PODS
from controller.add_on_base import AddOn, AddOnContext
from controller.eviction.caches import PodCacheEntry
from controller.eviction.routing import WorkItem
from controller.prompts.advice import RETRY_ANNOTATION, advice_for_denial
from controller.workloads.index import (
    CachedPod,
    WorkloadIndex,
    has_several_templates,
    template_of,
)
from controller.workloads.owners import has_scale, read_scale, scaled_objects
from drain.objects.key import Key
from rules.model.api import OwnerReference, PodReference
from rules.model.hold_record import is_recent

_WORK_ITEM_KIND: Final = "prompt"
_INTERVAL_SECONDS: Final = 29.0
"""The second prompt comes just before surge stops waiting for a denied pod, after a minute."""
_TIMER_ERROR_SECONDS: Final = 0.001
"""A delay is rounded, so the work item can run a moment early."""
_FOLLOW_UP_TIME: Final = timedelta(minutes=30)
"""How long the prompts outlast the last wait. After 22 minutes of denials, a controller has reached
its longest delay without any prompt."""
_MAX_PODS: Final = 3
"""Each costs two writes, and a tenant can give every pod another template."""
_MANAGER: Final = "usher-retry"

_log = structlog.get_logger()


@dataclass
class _Schedule:
    due: float
    requesters: set[str] = field(default_factory=set)
    """The features that wait for a missing pod."""
    follow_up_end: float = 0.0
    """Until when the prompts go on without a requester."""
    has_failed: bool = False
    annotated: set[PodReference] = field(default_factory=set)
    """The pods that may still have the annotation."""


class Prompts(AddOn):
    """Its work items are workloads, with ``Kind/name`` as the name in their key."""

    def __init__(self, core: AddOnContext, *, is_permitted: bool) -> None:
        """The permission to patch ``pods/status`` comes with surge."""
        self.handlers = {_WORK_ITEM_KIND: self._reconcile}
        self._core = core
        self._is_permitted = is_permitted
        self._schedules: dict[Key, _Schedule] = {}
        self._index = WorkloadIndex(core.view.pods)

    async def run(self) -> None:
        """Follow up on the evicted pods for which an earlier leader may have prompted."""
        holds, time = self._core.wait_checker.holds, self._core.cluster.time
        await holds.informer.catch_up()
        for hold in holds:
            answer = hold.status.workload
            is_owed = answer.awaits_replacement and not hold.is_open
            if is_owed and is_recent(_FOLLOW_UP_TIME, answer.turn_time, time.now()):
                workload = Key(hold.metadata.namespace, answer.name)
                if schedule := self._schedule(workload):
                    schedule.follow_up_end = monotonic() + _FOLLOW_UP_TIME.total_seconds()

    def stop(self) -> None:
        self._schedules.clear()
        self._index.follow(())

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        if change.old:
            self._index.remove(change.old)
        if change.new:
            self._index.add(change.new)

    def request(self, workload: Key, requester: str, *, is_needed: bool) -> None:
        """Say whether a feature waits for a pod that may be missing. That only starts a timer."""
        if is_needed:
            if schedule := self._schedule(workload):
                schedule.requesters.add(requester)
        elif schedule := self._schedules.get(workload):
            schedule.requesters.discard(requester)
            if not (schedule.requesters or schedule.follow_up_end):
                del self._schedules[workload]

    def with_advice(self, denial: str, workload: Key, owner: OwnerReference) -> str:
        """Add the command for after the repair, unless Usher prompts the owner itself."""
        schedule, name = self._schedules.get(workload), f"{owner.kind}/{owner.name}"
        is_prompted = self._is_permitted and not (schedule and schedule.has_failed)
        if is_prompted or not has_scale(name):
            return denial
        return advice_for_denial(denial, workload.namespace, name)

    def _schedule(self, workload: Key) -> _Schedule | None:
        """Return the workload's schedule, or start one. Return None if Usher cannot prompt it."""
        if workload not in self._schedules and self._is_permitted and has_scale(workload.name):
            self._schedules[workload] = _Schedule(monotonic() + _INTERVAL_SECONDS)
            self._core.enqueue(WorkItem(_WORK_ITEM_KIND, workload, ""), _INTERVAL_SECONDS)
        return self._schedules.get(workload)

    async def _reconcile(self, item: WorkItem) -> timedelta | None:
        workload = item.key
        if (schedule := self._schedules.get(workload)) is None:
            return None
        if monotonic() >= schedule.due - _TIMER_ERROR_SECONDS:
            schedule.due = monotonic() + _INTERVAL_SECONDS
            await self._prompt_or_end(workload, schedule)
        return timedelta(seconds=max(schedule.due - monotonic(), 0))

    async def _prompt_or_end(self, workload: Key, schedule: _Schedule) -> None:
        self._index.follow(self._schedules)
        pods = self._index.replicas(workload)
        if schedule.requesters:
            schedule.follow_up_end = schedule.due + _FOLLOW_UP_TIME.total_seconds()
        elif monotonic() >= schedule.follow_up_end or not await self._lacks_pod(workload, pods):
            await self._remove_annotations(workload, schedule)
            if not schedule.requesters:
                self._schedules.pop(workload, None)
                self._index.follow(self._schedules)
            return
        await self._prompt(workload, schedule, pods)

    async def _lacks_pod(self, workload: Key, pods: Sequence[CachedPod]) -> bool:
        """Ask the owner. After a failed read, the pod may still be missing."""
        if has_several_templates(pods):
            return True  # a rollout's ReplicaSets want more pods than their owner
        names = scaled_objects(workload.name, map(template_of, pods), evicted=())
        try:
            scale = await read_scale(self._core.cluster, workload, names)
        except ClusterFailure:
            return bool(pods)
        return scale is not None and len(pods) < scale.wanted

    async def _prompt(self, workload: Key, schedule: _Schedule, pods: Sequence[CachedPod]) -> None:
        """Each template has a controller of its own in a Deployment."""
        by_template = {template_of(pod): PodReference(pod.key.name, pod.uid) for pod in pods}
        has_failed = False
        for pod in islice(by_template.values(), _MAX_PODS):
            schedule.annotated.add(pod)
            if not await self._apply(workload.namespace, pod, {RETRY_ANNOTATION: "true"}):
                has_failed = True
        schedule.has_failed = has_failed
        await self._remove_annotations(workload, schedule)

    async def _remove_annotations(self, workload: Key, schedule: _Schedule) -> None:
        for pod in list(schedule.annotated):
            if await self._apply(workload.namespace, pod, {}):
                schedule.annotated.remove(pod)

    async def _apply(self, namespace: str, pod: PodReference, annotations: dict[str, str]) -> bool:
        """Return whether the pod has these annotations of Usher's now, or is gone."""
        key, cluster = Key(namespace, pod.name), self._core.cluster
        metadata: dict[str, object] = {**key._asdict(), "uid": pod.uid}
        if annotations:  # an empty map would leave the field manager in the pod's managedFields
            metadata["annotations"] = annotations
        document = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}
        try:
            await cluster.apply(PODS, key, document, subresource="status", manager=_MANAGER)
        except NotFound:
            pass
        except ClusterFailure as failure:
            _log.debug("cannot make a pod's controller retry", **key._asdict(), error=str(failure))
            return False
        return True
