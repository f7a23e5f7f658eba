"""Explains the replacements that held pods wait for, and has the denied ones tried again."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from controller.add_ons.keep_available.owner_sizes import OwnerSizes
from controller.add_ons.keep_available.unready import is_unready
from controller.holds.checker import WaitChecker
from controller.prompts.advice import advice_for_new_replica_set
from controller.prompts.prompter import Prompts
from controller.workloads.index import WorkloadIndex
from drain.disruption.workload_protection import replaces_early
from drain.objects.key import Key
from rules.model.hold_record import EvictionHold

_MANY_WAITING_PODS: Final = 10
"""Each new cause costs a write per waiting pod, so more pods get one only if the drain stalls."""
_MAX_CAUSES: Final = 2
_REQUESTER: Final = "keepAvailable"
_MAX_NAMED_RECORDS: Final = 4
"""Once these are deleted, the message names the next ones."""


@dataclass
class Causes:
    waits: WaitChecker
    index: WorkloadIndex
    owners: OwnerSizes
    prompts: Prompts

    async def find(self, workload: Key, holds: Sequence[EvictionHold]) -> list[str]:
        """Say why the workload's pods are missing or unready, if a held pod waits for them."""
        known = self.waits.causes
        known.expect_replacements(workload.namespace)
        waiting = [hold for hold in holds if _waits_for_replacement(hold)]
        is_many = len(waiting) > _MANY_WAITING_PODS
        if not waiting or (is_many and self.index.has_newly_ready_pod(workload)):
            known.note_no_missing_pod(workload)
            return []
        limit = min(filter(None, (hold.status.limit_time for hold in waiting)), default=None)
        pods, causes, held = self.index.replicas(workload), [], waiting[0].spec.pod
        if error := known.of_surge(workload):
            causes.append(error)
        elif not self._may_lack_pod(workload, holds):
            known.note_no_missing_pod(workload)
        elif owner := self.waits.pods.owner(Key(workload.namespace, held.name), held.uid):
            if denial := await known.of_missing_pod(workload, owner, limit):
                causes.append(self.prompts.with_advice(denial, workload, owner))
            elif self.owners.is_pod_missing(workload) and known.is_overdue(workload):
                causes.append(advice_for_new_replica_set(workload))
        unready = sorted((pod.key, pod.uid) for pod in pods if is_unready(pod))
        for key, uid in unready[: _MAX_CAUSES - len(causes)]:
            causes.append(await known.of_unready_pod(key, uid, limit))
        if self.owners.may_be_scaled_down(workload):
            causes.append(_scale_down_advice(workload, holds, {pod.uid for pod in pods}))
        return list(filter(None, causes))

    def request_prompts(self, workload: Key, holds: Sequence[EvictionHold]) -> None:
        is_awaited = any(map(_waits_for_replacement, holds)) and self._may_lack_pod(workload, holds)
        is_needed = is_awaited and not self._is_starting_in_order(workload)
        self.prompts.request(workload, _REQUESTER, is_needed=is_needed)

    def _is_starting_in_order(self, workload: Key) -> bool:
        """A StatefulSet may create its next pod only once an earlier one is ready."""
        if replaces_early(workload.name) or self.waits.causes.is_overdue(workload):
            return False
        return any(map(is_unready, self.index.replicas(workload)))

    def _may_lack_pod(self, workload: Key, holds: Sequence[EvictionHold]) -> bool:
        """The extra pods of a stalled rollout can hide that a ReplicaSet lacks a pod."""
        if self.owners.is_pod_missing(workload):
            return True
        if not self.index.has_stalled_rollout(workload):
            return False
        has_evicted = any(hold.status.workload.awaits_replacement for hold in holds)
        ready = sum(pod.value.health.is_ready for pod in self.index.replicas(workload))
        return has_evicted or ready < (self.owners.answer(workload) or 0)


def _scale_down_advice(workload: Key, holds: Sequence[EvictionHold], replicas: set[str]) -> str:
    """Name the records that keep places for missing pods. Their own pods have left."""
    gone = (hold for hold in holds if hold.metadata.name not in replicas)
    names = [hold.metadata.name for hold in gone if hold.status.workload.size > len(replicas)]
    if not names:
        return ""
    records = " ".join(names[:_MAX_NAMED_RECORDS])
    return (
        "a scale-down may be the cause, but Usher cannot read the workload's size; "
        "if it lacks no pod, stop counting the evicted one with: "
        f"kubectl delete evictionhold -n {workload.namespace} {records}"
    )


def _waits_for_replacement(hold: EvictionHold) -> bool:
    answer = hold.status.workload
    return hold.is_open and bool(answer.problem or answer.is_surged)
