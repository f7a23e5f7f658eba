"""Reads who is in the line of ``surge_line.py``, and resets their clocks."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from functools import partial

from controller.add_on_base import AddOnContext
from controller.add_ons.gate_requests.queue_planning import (
    GateRequestUpdate,
    QueueAction,
    QueueSnapshot,
)
from controller.add_ons.gate_requests.surge_line import NO_LINE, SurgeLine, without_time_in_line
from controller.eviction.routing import target_uid
from controller.workloads.pdb_inputs import cached_target_pod, to_eviction_candidate
from drain.disruption.pdbs import pdbs_for_pod
from drain.disruption.slots import find_blocker
from drain.disruption.surge import DEFAULT_SURGE_TIMEOUT
from drain.hold.requests import awaits_responders
from drain.hold.responders import has_surge_ended
from drain.hold.workload_answer import concerns_workload
from rules.model.api import EvictionRequest
from rules.model.hold_record import EvictionHold, is_recent
from rules.model.lifecycle.request_metadata import (
    AUTOSCALER_ANNOTATION,
    GATE_REQUESTER,
    OFFER_ANNOTATION,
    is_descheduler_request,
    is_queued,
)
from rules.model.policies import SURGE_RESPONDER


class SurgeLimiter:
    def __init__(self, core: AddOnContext) -> None:
        self._core = core

    def line(
        self,
        state: QueueSnapshot,
        granted: Iterable[EvictionRequest],
        blocked: Iterable[EvictionRequest],
    ) -> SurgeLine:
        """Describe the line. ``granted`` and ``blocked`` are the requests of all namespaces.

        Await nothing between reading ``state`` and this call, so that both see the same holds.
        """
        waiting = frozenset(
            each.request.metadata.name
            for each in state.held
            if is_queued(each.request) and self._is_uncounted_surge(each.request)
            if not (each.pod.is_node_draining or each.pod.name in state.requested)
        )
        if not waiting:
            return NO_LINE
        running = defaultdict[str, frozenset[str]](frozenset)
        for request in granted:
            pod = cached_target_pod(self._core.view, request)
            if pod and self._is_uncounted_surge(request) and self._is_running(request):
                running[pod.value.health.node] |= {request.metadata.name}
        surges = filter(self._is_uncounted_surge, blocked)
        pods = filter(None, (cached_target_pod(self._core.view, each) for each in surges))
        return SurgeLine(waiting, running, frozenset(pod.value.health.node for pod in pods))

    async def reset_clocks(
        self,
        state: QueueSnapshot,
        line: SurgeLine,
        updates: Collection[GateRequestUpdate],
        surge_obstacles: Mapping[str, str],
    ) -> None:
        """Keep the wait for other surges or a call out of ``atMost``. Raises ClusterFailure."""
        holds, now = self._core.wait_checker.holds, self._core.cluster.time.now()
        granted = {e.request.metadata.name for e in updates if e.action is QueueAction.GRANT}
        for each in state.held:
            metadata, pdbs = each.request.metadata, state.budgets or ()
            obstacle = surge_obstacles.get(each.pod.workload, "")
            # A PDB can refuse a slot forever, so that wait does count.
            is_in_line = metadata.name in line.waiting and not find_blocker(
                each.pod, (), pdbs, surge_obstacle=obstacle
            )
            is_offered = each.has_annotation(OFFER_ANNOTATION)
            if not (is_in_line or (is_offered and not pdbs_for_pod(each.pod.pod, pdbs))):
                continue
            hold = holds.get(metadata.namespace, target_uid(each.request))
            if hold and hold.status.workload.is_surged:
                reset = partial(without_time_in_line, now=now, is_granted=metadata.name in granted)
                await holds.update(hold, reset)

    def _is_uncounted_surge(self, request: EvictionRequest) -> bool:
        """Whether surge would remove the pod for a call that its caller takes for a failure.

        The descheduler counts an eviction in background. cluster-autoscaler wants the whole node,
        also while it has removed its taint between two attempts.
        """
        if request.spec.requester != GATE_REQUESTER or is_descheduler_request(request):
            return False
        if AUTOSCALER_ANNOTATION in request.metadata.annotations:
            return False
        pod = cached_target_pod(self._core.view, request)
        if pod is None or pod.value.health.is_deleted:
            return False
        hold = self._core.wait_checker.holds.get(pod.key.namespace, pod.uid)
        if hold and _may_be_surged(hold):
            return True
        responders = to_eviction_candidate(pod, self._core.cluster.time.now()).responders
        return SURGE_RESPONDER in responders

    def _is_running(self, request: EvictionRequest) -> bool:
        """Under a PDB, a surge can wait without a limit, and the node's other pods must not."""
        namespace, now = request.metadata.namespace, self._core.cluster.time.now()
        eviction = self._core.wait_checker.unfinished_eviction(namespace, target_uid(request))
        if eviction is None:
            return awaits_responders(request, None)
        start = eviction.metadata.creation_timestamp or now
        return not has_surge_ended(eviction) and is_recent(DEFAULT_SURGE_TIMEOUT, start, now)


def _may_be_surged(hold: EvictionHold) -> bool:
    """The gate can act on the leader's answer before the leader's own cache has it."""
    workload = hold.status.workload
    return workload.is_surged or (concerns_workload(hold) and not workload.protection)
