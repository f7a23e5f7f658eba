"""Gather what the slot planner needs to know about one namespace."""

from collections.abc import Collection, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from datetime import datetime, timedelta
from time import monotonic
from typing import Final, NamedTuple

import structlog
from cachetools import TTLCache

from cluster.caches.store import Entry, build_cache_entry
from cluster.drain.hold.pdbs import read_pdbs
from cluster.failures import ClusterFailure
from cluster.key import PodId
from cluster.reads import get_or_none
from cluster.resources import PODS
from controller.add_on_base import AddOnContext
from controller.add_ons.gate_requests.queue_planning import GatedPod, QueueSnapshot
from controller.add_ons.gate_requests.surge_outlook import SurgeOutlook, SurgeOutlookReader
from controller.eviction.caches import PodCacheEntry, read_pod
from controller.eviction.pdbs import pod_for_pdb_check
from controller.eviction.planning.deadline import has_request_expired
from controller.workloads.pdb_inputs import (
    PdbStatusCorrector,
    cached_target_pod,
    to_eviction_candidate,
)
from drain.disruption.pdb_outlook import is_healthy, is_primary
from drain.disruption.pdbs import pdbs_for_pod
from drain.disruption.slots import EvictionCandidate
from drain.hold.limits import NOT_HELD, WaitDecision
from drain.hold.node import NodeState
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from rules.model.api import EvictionRequest
from rules.model.decode import DecodeError
from rules.model.lifecycle.request_metadata import (
    GATE_REQUESTER,
    is_queued,
    queued_reason,
    wants_eviction,
)
from rules.model.lifecycle.slot_requests import refusal_count
from rules.model.lifecycle.turns import ActiveResponder, find_active_responder
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER

_WAIT_CACHE_SECONDS: Final = 4.0
_MAX_CACHED_WAITS: Final = 10_000
_SHORTEST_WAIT: Final = timedelta(seconds=10)
"""The wait responder also gets a brief turn if the conditions are met. That is not a hold."""

_log = structlog.get_logger()


class FreshFacts(NamedTuple):
    """What has been read uncached for the pods that are about to get a slot."""

    pods: Mapping[str, Entry[PodCacheEntry]]
    """By UID."""
    pdbs: Sequence[Pdb]
    nodes: Mapping[str, NodeState]
    """By name."""


class QueueFacts(NamedTuple):
    state: QueueSnapshot
    surge_obstacles: Mapping[str, str]
    """By workload, why surge cannot replace its pods."""


class QueueReader:
    def __init__(self, core: AddOnContext, pdbs: PdbStatusCorrector) -> None:
        self._core = core
        self._pdbs = pdbs
        self._outlooks = SurgeOutlookReader(core.cluster)
        self._wait_checker: TTLCache[PodId, WaitDecision] = TTLCache(
            _MAX_CACHED_WAITS, _WAIT_CACHE_SECONDS, monotonic
        )
        """By the pod's namespace and UID."""

    async def read_fresh_facts(self, namespace: str, names: Collection[str]) -> FreshFacts:
        """Read the pods, their nodes and the PDBs. Raises ClusterFailure and DecodeError."""
        cluster, mode = self._core.cluster, self._core.mode
        found = [await get_or_none(cluster, PODS, Key(namespace, name)) for name in names]
        pods = [build_cache_entry(each, read_pod(each, mode)) for each in found if each]
        nodes = {}
        for name in sorted({pod.value.health.node for pod in pods}):
            node = nodes[name] = await self._core.wait_checker.nodes.read(name)
            if node.read_error:
                raise ClusterFailure(f"cannot read node {name}: {node.read_error}")
        pdbs = await read_pdbs(cluster, namespace)
        return FreshFacts({pod.uid: pod for pod in pods}, pdbs, nodes)

    async def read(
        self,
        namespace: str,
        requests: Sequence[EvictionRequest],
        unconfirmed: AbstractSet[Key],
        fresh: FreshFacts | None = None,
    ) -> QueueFacts:
        """Describe the pods of ``requests``. Those of ``unconfirmed`` may have been granted."""
        nodes, outlooks = await self._read_uncached(namespace, requests)
        if fresh:
            nodes |= fresh.nodes
        drained = {each.metadata.name for each in requests if await self._is_drained(each, nodes)}
        checked: dict[PodId, WaitDecision] = {}
        waits = {each.metadata.name: await self._check_wait(each, checked) for each in requests}
        # Nothing is awaited from here on, so pods and PDBs are counted at the same moment.
        now = self._core.cluster.time.now()
        held = []
        for request in requests:
            if cached := cached_target_pod(self._core.view, request):
                entry = fresh.pods.get(cached.uid, cached) if fresh else cached
                pod = self._gated_pod(request, entry, nodes, drained, now)
                held.append(pod._replace(wait=waits[request.metadata.name]))
        undecided = [
            each.pod.pod
            for each in held
            if is_queued(each.request)
            or each.waiting_since
            or (each.finished_time and not each.pod.pod.is_ready)
        ]
        budgets = self._pdbs.pdbs_for_pods(namespace, undecided, now, fresh.pdbs if fresh else None)
        held = self._with_ways_to_unblock(namespace, held, budgets or (), outlooks)
        counted = {each.metadata.name for each in requests if wants_eviction(each)}
        state = QueueSnapshot(held, self._requested(namespace, counted, unconfirmed, now), budgets)
        return QueueFacts(state, {name: each.obstacle for name, each in outlooks.items()})

    async def _read_uncached(
        self, namespace: str, requests: Sequence[EvictionRequest]
    ) -> tuple[dict[str, NodeState], dict[str, SurgeOutlook]]:
        """Return the state of each node, and the outlook of each workload that may surge."""
        now = self._core.cluster.time.now()
        nodes, workloads = set(), set()
        for request in requests:
            if (entry := cached_target_pod(self._core.view, request)) is None:
                continue
            if request.spec.requester == GATE_REQUESTER:
                nodes.add(entry.value.health.node)
            pod = to_eviction_candidate(entry, now)
            if is_queued(request) and pod.needs_slot and SURGE_RESPONDER in pod.responders:
                workloads.add(pod.workload)
        states = {node: await self._read_node(node) for node in nodes if node}
        return states, {each: await self._outlooks.read(namespace, each) for each in workloads}

    async def _check_wait(
        self, request: EvictionRequest, checked: dict[PodId, WaitDecision]
    ) -> WaitDecision:
        """Decide whether a policy holds the pod. Only for a queued drain is this an attempt.

        ``checked`` collects the attempts of this pass, so that a pod has only one.
        """
        if (pod := request.spec.target.pod) is None:
            return NOT_HELD
        if not is_queued(request):
            hold = self._core.wait_checker.holds.get(request.metadata.namespace, pod.uid)
            if hold and hold.is_waiting:
                return WaitDecision(hold.status.reason, hold.status.limit_time)
        if request.spec.requester == GATE_REQUESTER or not is_queued(request):
            return NOT_HELD
        # A blocked request is not granted in this pass, so a recent decision is good enough.
        target = PodId(request.metadata.namespace, pod.uid)
        decision = (self._wait_checker if queued_reason(request) else checked).get(target)
        if decision is None:
            key = Key(request.metadata.namespace, pod.name)
            decision = await self._core.wait_checker.check(key, pod.uid)
            self._wait_checker[target] = checked[target] = decision
        # A command queues only pods under a PDB, to which `keepAvailable` usually leaves them.
        hold = self._core.wait_checker.holds.get(request.metadata.namespace, pod.uid)
        takes_turns = hold is not None and hold.status.workload.takes_turns
        return NOT_HELD if decision.awaits_workload and not takes_turns else decision

    async def _read_node(self, name: str) -> NodeState:
        if not (node := await self._core.wait_checker.nodes.get_for_drain(name)).is_known:
            _log.warning("cannot read the node of a held pod", node=name)
        return node

    async def _is_drained(self, request: EvictionRequest, nodes: Mapping[str, NodeState]) -> bool:
        """Whether the pod of the gate's request is on a node that is known to be drained."""
        pod = cached_target_pod(self._core.view, request)
        if pod is None or request.spec.requester != GATE_REQUESTER:
            return False
        node = nodes.get(pod.value.health.node, NodeState())
        with suppress(DecodeError):  # one pod must not stop the namespace's queue
            tolerations = await self._core.wait_checker.tolerations_on(node, pod.key, pod.uid)
            return node.is_drained_for(tolerations)
        return False

    def _gated_pod(
        self,
        request: EvictionRequest,
        entry: Entry[PodCacheEntry],
        nodes: Mapping[str, NodeState],
        drained: AbstractSet[str],
        now: datetime,
    ) -> GatedPod:
        node, is_gate = entry.value.health.node, request.spec.requester == GATE_REQUESTER
        drain = nodes[node].drain if is_gate and node in nodes else None
        # The user of `usher evict` has named every pod, so only PDBs limit it.
        is_draining = not is_gate or request.metadata.name in drained
        pod = to_eviction_candidate(entry, now, is_node_draining=is_draining)
        pod = pod._replace(was_refused=refusal_count(request) > 0)
        turn = self._active_turn(entry)
        finished = turn.start_time if turn is not None and turn.is_evictor else None
        waiting = None if is_gate or turn is None else _waiting_since(turn, now)
        return GatedPod(request, pod, node, drain, finished, waiting_since=waiting)

    def _with_ways_to_unblock(
        self,
        namespace: str,
        held: list[GatedPod],
        budgets: Sequence[Pdb],
        outlooks: Mapping[str, SurgeOutlook],
    ) -> list[GatedPod]:
        """Add the facts that decide whether a pod's responders can unblock a PDB that allows 0."""
        closed = [each for each in budgets if each.status.disruptions_allowed <= 0]
        if not closed:
            return held
        entries = (each for each in self._core.view.pods if each.key.namespace == namespace)
        pods = [(each.value.health.workload, pod_for_pdb_check(each)) for each in entries]

        def complete(pod: EvictionCandidate) -> EvictionCandidate:
            if not pod.needs_slot or not (guards := pdbs_for_pod(pod.pod, closed)):
                return pod
            ready = sum(is_healthy(each) for owner, each in pods if owner == pod.workload)
            wanted = outlooks.get(pod.workload, SurgeOutlook()).replicas
            # Counting is slow, and a PDB with several healthy pods has no primary.
            is_alone = guards[0].status.current_healthy <= 1
            return pod._replace(
                is_primary=is_alone and is_primary(guards[0], pod.workload, pods),
                has_all_replicas=wanted is not None and ready >= wanted,
            )

        return [each._replace(pod=complete(each.pod)) for each in held]

    def _requested(
        self,
        namespace: str,
        counted: AbstractSet[str],
        unconfirmed: AbstractSet[Key],
        now: datetime,
    ) -> dict[str, EvictionCandidate]:
        """Return the started pods of other requests than ``counted``, except those that wait."""
        caches = self._core.view
        pods = (
            cached_target_pod(caches, each.kept)
            for each in caches.requests
            if each.key.namespace == namespace
            and each.key.name not in counted
            and isinstance(each.kept, EvictionRequest)
            and (
                (wants_eviction(each.kept) and not has_request_expired(each.kept, now))
                or each.key in unconfirmed
            )
        )
        return {
            pod.key.name: to_eviction_candidate(pod, now)
            for pod in filter(None, pods)
            if (turn := self._active_turn(pod)) is None or turn.responder != WAIT_RESPONDER
        }

    def _active_turn(self, pod: Entry[PodCacheEntry]) -> ActiveResponder | None:
        eviction = self._core.wait_checker.unfinished_eviction(pod.key.namespace, pod.uid)
        return find_active_responder(eviction.status) if eviction else None


def _waiting_since(turn: ActiveResponder, now: datetime) -> datetime | None:
    """Return the start of the turn if it is the wait responder's, and that holds the pod."""
    is_held = turn.responder == WAIT_RESPONDER and turn.heartbeat_time is not None
    return turn.start_time if is_held and now - (turn.start_time or now) >= _SHORTEST_WAIT else None
