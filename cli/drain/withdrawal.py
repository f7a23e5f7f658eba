"""``--withdraw``: undo a drain. The controller then cancels the responders."""

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import batched
from typing import Final

from cli.connection.unreadable import UnreadableObject, collect_unreadable
from cli.drain.arrivals import is_uncordoned, read_node
from cli.drain.options import DryRun
from cli.drain.planning import RemainingPod
from cli.drain.retries import ignoring_missing_object, retry_during_startup
from cli.drain.spec import DrainSpec
from cli.forecast.reading.preflight import Attempt, holds_by_pod_uid, list_holds, once
from cli.forecast.reading.targets import list_pods
from cli.terminal.log_lines import echo_inert
from cluster.client import Cluster, Document
from cluster.drain.hold.store import HoldStore
from cluster.failures import ClusterFailure, Conflict, Forbidden
from cluster.resources import EVICTION_REQUESTS, NODES, Resource
from cluster.responses.missing_permissions import is_permission_missing
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.api import EvictionRequest
from rules.model.hold_record import EvictionHold
from rules.model.lifecycle.old_hold_format import is_in_wait_phase
from rules.model.lifecycle.request_metadata import (
    CALLER_ANNOTATION,
    GATE_REQUESTER,
    is_done,
    is_queued,
    wants_eviction,
    withdrawal_patch,
)

MAX_CALLS: Final = 100
"""The most withdrawals at a time. Each waits for the timeout of a webhook that hangs."""


@dataclass(slots=True)
class WithdrawalResult:
    count: int = 0
    """The number of withdrawn requests, and of held calls that had none."""
    uncordoned: list[str] = field(default_factory=list)
    left: list[RemainingPod] = field(default_factory=list)
    """One entry per request that is still active."""
    callers: set[str] = field(default_factory=set)
    """The users whose held ``pods/eviction`` calls were withdrawn."""
    unreadable: list[UnreadableObject] = field(default_factory=list)
    """The pods that cannot be decoded. Any request for them stays active."""


async def withdraw_requests(
    cluster: Cluster, spec: DrainSpec, namespace: str, dry_run: DryRun, result: WithdrawalResult
) -> None:
    """Withdraw the drain's and the gate's EvictionRequests, clear the clocks, and uncordon.

    With a pod selector the nodes stay cordoned, because their other pods are still being drained.
    ``result`` also shows what was done before a ClusterFailure.
    """
    attempt = _attempt_for(dry_run)
    with collect_unreadable() as unreadable:
        listed = await attempt(
            partial(list_pods, cluster, spec.nodes, spec.pod_selector, namespace)
        )
    result.unreadable = list(dict.fromkeys(unreadable))
    pods = {(p.metadata.namespace, p.metadata.uid): p for p in listed if spec.includes_pod(p)}
    requests = await attempt(partial(_list_unfinished_requests, cluster, pods, namespace))
    withdraw = partial(_withdraw_or_list, cluster, spec, dry_run, result)
    # Queued requests come first, so that none of them takes a slot that a withdrawal frees.
    queued = [(pod, request) for pod, request in requests if is_queued(request)]
    others = [(pod, request) for pod, request in requests if not is_queued(request)]
    for group in (queued, others):
        for batch in batched(group, MAX_CALLS, strict=False):
            await asyncio.gather(*map(withdraw, batch))
    result.left.sort()
    counted = {pod.metadata.uid for pod, each in requests if each.spec.requester == GATE_REQUESTER}
    remaining = {each.uid for each in result.left}  # another requester's clock goes on
    ours = [pod for pod in pods.values() if pod.metadata.uid not in remaining]
    for hold in await _delete_holds(cluster, ours, namespace, dry_run, attempt):
        if hold.is_open and hold.status.callers and hold.spec.pod.uid not in counted:
            result.count += 1
            result.callers.add(hold.status.last_caller)
    result.uncordoned = [
        node
        for node in spec.whole_nodes
        if await attempt(partial(_uncordon, cluster, node, dry_run))
    ]


def _attempt_for(dry_run: DryRun) -> Attempt:
    return retry_during_startup if dry_run is DryRun.NONE else once


async def _withdraw_or_list(
    cluster: Cluster,
    spec: DrainSpec,
    dry_run: DryRun,
    result: WithdrawalResult,
    target: tuple[Pod, EvictionRequest],
) -> None:
    """Withdraw one request. List it in ``result`` if it is another tool's, or the write fails."""
    pod, request = target
    key, requester = Key(pod.metadata.namespace, request.metadata.name), request.spec.requester
    remains = f"is still requested by {requester}"
    if key != spec.request_key(pod) and requester != GATE_REQUESTER:
        result.left.append(RemainingPod.from_pod(pod, f"{remains} (EvictionRequest {key.name})"))
        return
    try:
        did_exist = await _attempt_for(dry_run)(partial(withdraw_request, cluster, key, dry_run))
    except ClusterFailure as failure:
        result.left.append(RemainingPod.from_pod(pod, f"{remains}: {failure}"))
        return
    if did_exist:
        result.count += 1
        if caller := request.metadata.annotations.get(CALLER_ANNOTATION):
            result.callers.add(caller)


async def _uncordon(cluster: Cluster, name: str, dry_run: DryRun) -> bool:
    """Return False if the node is not cordoned, or has been deleted."""
    with suppress(Forbidden):  # with a selector, a role may allow only to list and patch nodes
        node = await read_node(cluster, name)
        if node is None or is_uncordoned(node):
            return False
    await _patch(cluster, NODES, Key("", name), {"spec": {"unschedulable": None}}, dry_run)
    return True


async def withdraw_request(cluster: Cluster, key: Key, dry_run: DryRun) -> bool:
    """Return False if the request has been deleted."""
    with ignoring_missing_object(key.name):
        await _patch(cluster, EVICTION_REQUESTS, key, withdrawal_patch(), dry_run)
        return True
    return False


async def _delete_hold(cluster: Cluster, hold: EvictionHold) -> None:
    with suppress(Conflict), ignoring_missing_object(hold.metadata.name):
        await HoldStore(cluster).withdraw(hold)


async def _delete_holds(
    cluster: Cluster, pods: list[Pod], namespace: str, dry_run: DryRun, attempt: Attempt
) -> list[EvictionHold]:
    try:
        listed = await list_holds(cluster, namespace, attempt)
        holds = list(holds_by_pod_uid(listed, pods).values())
        for hold in holds if dry_run is DryRun.NONE else ():
            await attempt(partial(_delete_hold, cluster, hold))
    except Forbidden as denied:
        # A user may withdraw requests without the permissions for EvictionHolds.
        if dry_run is DryRun.NONE and not is_permission_missing(denied):
            raise
        echo_inert(
            f"Warning: the atMost timeouts of held pods keep running: {denied.explanation}",
            err=True,
        )
        return []
    return holds


async def _list_unfinished_requests(
    cluster: Cluster, pods: Mapping[tuple[str, str], Pod], namespace: str
) -> list[tuple[Pod, EvictionRequest]]:
    """List the waiting, queued and active EvictionRequests for the drain's pods."""
    found = []
    async for request in cluster.list(EVICTION_REQUESTS, EvictionRequest, namespace):
        target = request.spec.target.pod
        pod = pods.get((request.metadata.namespace, target.uid)) if target else None
        is_active = wants_eviction(request) and not is_done(request)
        if pod and (is_active or is_queued(request) or is_in_wait_phase(request)):
            found.append((pod, request))
    return found


async def _patch(
    cluster: Cluster, resource: Resource, key: Key, patch: Document, dry_run: DryRun
) -> None:
    if dry_run is not DryRun.CLIENT:
        await cluster.merge(resource, key, patch, dry_run=dry_run is DryRun.SERVER)
