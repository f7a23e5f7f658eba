"""Chooses the replacements to explain to the pods of a workload that wait for them."""

from collections.abc import Sequence
from typing import Final

from cluster.key import Key
from controller._add_ons.hold_records.checker import WaitChecker
from controller._add_ons.keep_available.owner_sizes import OwnerSizes
from controller._add_ons.keep_available.unready import is_unready
from controller._add_ons.wait_responder._workloads import WorkloadIndex
from rules._drain.hold.record import EvictionHold

_MANY_WAITING_PODS: Final = 10
"""Each new cause costs a write per waiting pod, so more pods get one only if the drain stalls."""
_MAX_CAUSES: Final = 2
_MAX_NAMED_RECORDS: Final = 4
"""Once these are deleted, the message names the next ones."""


async def find_causes(
    waits: WaitChecker,
    index: WorkloadIndex,
    sizes: OwnerSizes,
    workload: Key,
    holds: Sequence[EvictionHold],
) -> list[str]:
    """Say why the workload's pods are missing or unready, if a held pod waits for them."""
    waits.causes.expect_replacements(workload.namespace)
    waiting = [hold for hold in holds if _waits_for_replacement(hold)]
    if not waiting or (len(waiting) > _MANY_WAITING_PODS and index.has_newly_ready_pod(workload)):
        waits.causes.note_no_missing_pod(workload)
        return []
    pods, causes = index.replicas(workload), []
    limit = min(filter(None, (hold.status.limit_time for hold in waiting)), default=None)
    if error := waits.causes.of_surge(workload):
        causes.append(error)
    elif not sizes.is_pod_missing(workload):
        waits.causes.note_no_missing_pod(workload)
    elif owner := waits.pods.owner(
        Key(workload.namespace, waiting[0].spec.pod.name), waiting[0].metadata.name
    ):
        causes.append(await waits.causes.of_missing_pod(workload, owner, limit))
    unready = sorted((pod.key, pod.uid) for pod in pods if is_unready(pod))
    for key, uid in unready[: _MAX_CAUSES - len(causes)]:
        causes.append(await waits.causes.of_unready_pod(key, uid, limit))
    if sizes.may_be_scaled_down(workload):
        causes.append(_scale_down_advice(workload, holds, {pod.uid for pod in pods}))
    return list(filter(None, causes))


def _scale_down_advice(workload: Key, holds: Sequence[EvictionHold], replicas: set[str]) -> str:
    """Name the records that keep places for missing pods. Their own pods have left."""
    gone = (hold for hold in holds if hold.metadata.name not in replicas)
    names = [hold.metadata.name for hold in gone if hold.status.workload.size > len(replicas)]
    if not names:
        return ""
    records = " ".join(names[:_MAX_NAMED_RECORDS])
    return (
        "a scale-down may be the cause, but Usher cannot read the workload's size; "
        "if it lacks no pod, free the place with: "
        f"kubectl delete evictionhold -n {workload.namespace} {records}"
    )


def _waits_for_replacement(hold: EvictionHold) -> bool:
    answer = hold.status.workload
    return hold.is_open and bool(answer.problem or answer.is_surged)
