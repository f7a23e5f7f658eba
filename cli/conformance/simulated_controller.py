"""Simulates the controller: creates Evictions, and starts and ends responders' turns.

The real controller's planner produces every write, and the admission rules validate it. The
EvictionRequests exist only in memory, so if this process is killed, the real controller finds
Evictions without requesters and cancels them. The evictor never gets a turn, so no pod is evicted.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Any, Final

from msgspec.structs import replace

from cluster.client import Cluster
from cluster.failures import Conflict, NotFound
from cluster.resources import EVICTIONS, PODS
from cluster.responses.listing import as_document
from controller.eviction.ownership import MANAGER
from controller.eviction.planning.admission import to_admission_request
from controller.eviction.planning.deadline import enforce_deadline
from controller.eviction.planning.eviction import plan_eviction
from controller.eviction.planning.metadata import ParticipantRole
from controller.eviction.planning.snapshot import Snapshot, TargetPod
from controller.eviction.planning.writes import Plan, Write, eviction_write
from drain.objects.key import Key
from rules.evaluate import evaluate
from rules.model.api import (
    API_VERSION,
    Eviction,
    EvictionRequest,
    EvictionRequestSpec,
    EvictionResponder,
    Intent,
    ObjectMeta,
    PodReference,
)
from rules.model.decode import Encoded, decode_model
from rules.model.lifecycle.current_eviction import has_ended, new_eviction_name
from rules.model.lifecycle.request_metadata import DEADLINE_ANNOTATION
from rules.model.request import STATUS
from rules.text.times import format_time

FIRST: Final = "conformance.usher.dev/first"
"""A simulated responder that runs before the one under test."""
_REQUESTER: Final = "conformance.usher.dev/test"
_PRIORITIES: Final = {FIRST: 20_000}
_PRIORITY: Final = 10_000
"""The priority of the responder under test: that of a pod's own controller."""


def responder_list(*responders: str) -> tuple[EvictionResponder, ...]:
    return tuple(
        EvictionResponder(name=name, priority=_PRIORITIES.get(name, _PRIORITY))
        for name in responders
    )


class SimulatedController:
    def __init__(self, cluster: Cluster, responder: str, learn: Callable[[Encoded], None]) -> None:
        """Create the controller. It calls ``learn`` with the updated Eviction after each write."""
        self._cluster = cluster
        self._responder = responder
        self._on_write = learn
        self._created: dict[Key, str] = {}
        self._terminal_times: dict[str, Any] = {}

    async def start_eviction(
        self, pod: PodReference, namespace: str, *, waits: bool = False
    ) -> Key:
        """Create and start an Eviction. With ``waits``, a simulated responder goes first."""
        evictions = self._cluster.list(EVICTIONS, as_document, namespace, is_metadata_enough=True)
        names = frozenset([each["metadata"]["name"] async for each in evictions])
        key = Key(namespace, new_eviction_name(pod.name, names))
        responders = (FIRST, self._responder) if waits else (self._responder,)
        creation = asyncio.create_task(self._create_eviction(key, pod, responders))
        try:
            await asyncio.shield(creation)
        finally:
            await creation  # even after Ctrl-C, record the Eviction so that it is deleted
        await self._reconcile(key)
        return key

    async def _create_eviction(
        self, key: Key, pod: PodReference, responders: Sequence[str]
    ) -> None:
        labels = dict.fromkeys(responders, ParticipantRole.RESPONDER)
        await self._validate_and_apply(eviction_write(key, pod, labels, ()), Snapshot())
        self._created[key] = (await self._get_eviction(key)).metadata.uid

    async def start_next_turn(self, key: Key) -> None:
        """Complete the simulated responder's turn, and activate the responder under test."""
        eviction = await self._get_eviction(key)
        (first,) = [each for each in eviction.status.responders if each.name == FIRST]
        if first.completion_time is None:
            time = format_time(self._cluster.time.now())
            document = {
                "apiVersion": API_VERSION,
                "kind": "Eviction",
                "metadata": {"name": key.name, "namespace": key.namespace},
                "status": {"responders": [{"name": FIRST, "completionTime": time}]},
            }
            await self._apply_eviction(key, document, STATUS, FIRST)
        await self._reconcile(key)

    async def cancel(self, key: Key) -> bool:
        """Withdraw the eviction. Return whether it was still in progress."""
        return await self._end_eviction(key, is_requested=False)

    async def interrupt(self, key: Key) -> bool:
        """Expire the eviction's deadline. Return whether it was still in progress.

        A responder that has reported completion becomes Completed instead of Interrupted.
        """
        return await self._end_eviction(key, is_requested=True)

    async def delete_evictions(self) -> None:
        while self._created:
            key, uid = self._created.popitem()
            with suppress(NotFound, Conflict):
                await self._cluster.delete(EVICTIONS, key, uid)

    async def _end_eviction(self, key: Key, *, is_requested: bool) -> bool:
        is_changed = False
        with suppress(NotFound):
            while not has_ended(await self._get_eviction(key)):
                is_changed = True
                plan = await self._reconcile(key, is_requested=is_requested, is_overdue=True)
                if not any(write.sets_terminal_condition for write in plan.writes):
                    # The pod is gone, and the responder has a grace period to report completion.
                    delay = plan.requeue_after or timedelta(seconds=1)
                    await asyncio.sleep(delay.total_seconds())
        return is_changed

    async def _reconcile(
        self, key: Key, *, is_requested: bool = True, is_overdue: bool = False
    ) -> Plan:
        while True:
            snapshot = await self._read_snapshot(
                key, is_requested=is_requested, is_overdue=is_overdue
            )
            now = self._cluster.time.now()
            plan = plan_eviction(key, snapshot, now)
            plan = enforce_deadline(plan, key, snapshot, now, timedelta())
            self._terminal_times = {snapshot.evictions[0].metadata.uid: plan.terminal_time}
            try:
                for write in plan.writes:
                    await self._validate_and_apply(write, snapshot)
            except Conflict:
                continue  # the responder has reported meanwhile
            return plan

    async def _read_snapshot(self, key: Key, *, is_requested: bool, is_overdue: bool) -> Snapshot:
        eviction = await self._get_eviction(key)
        reference = eviction.spec.target.pod or PodReference()
        pods: tuple[TargetPod, ...] = ()
        with suppress(NotFound):
            found = await self._cluster.get(PODS, Key(key.namespace, reference.name))
            pods = (self._with_test_responders(decode_model(TargetPod, found), eviction),)
        deadline = format_time(self._cluster.time.now())
        request = EvictionRequest(
            metadata=ObjectMeta(
                namespace=key.namespace,
                annotations={DEADLINE_ANNOTATION: deadline} if is_overdue else {},
            ),
            spec=EvictionRequestSpec(
                requester=_REQUESTER, intent=Intent.EVICTION, target=eviction.spec.target
            ),
        )
        return Snapshot(
            pods=pods,
            evictions=(eviction,),
            eviction_requests=(request,) if is_requested else (),
            terminal_times={uid: time for uid, time in self._terminal_times.items() if time},
        )

    def _with_test_responders(self, pod: TargetPod, eviction: Eviction) -> TargetPod:
        """Return a copy of ``pod`` that declares only the test's responders."""
        names = [name for name in (FIRST, self._responder) if name in eviction.metadata.labels]
        metadata = replace(pod.metadata, annotations={})
        spec = replace(pod.spec, eviction_responders=responder_list(*names))
        return replace(pod, metadata=metadata, spec=spec)

    async def _get_eviction(self, key: Key) -> Eviction:
        return decode_model(Eviction, await self._cluster.get(EVICTIONS, key))

    async def _validate_and_apply(self, write: Write, snapshot: Snapshot) -> None:
        request = to_admission_request(write, snapshot, self._cluster.time.now())
        if denied := evaluate(request).denied:
            raise AssertionError(f"planned an invalid write: {denied[0].error}")
        document = dict(write.apply)
        if request.old_object is not None:
            version = request.old_object.metadata.resource_version
            document["metadata"] = document["metadata"] | {"resourceVersion": version}
        await self._apply_eviction(write.key, document, write.subresource, MANAGER)

    async def _apply_eviction(
        self, key: Key, document: Mapping[str, Any], subresource: str, manager: str
    ) -> None:
        response = await self._cluster.apply(
            EVICTIONS, key, document, subresource=subresource, manager=manager
        )
        self._on_write(response)
