"""Gather what the gate's decision depends on, from the cheapest source that is safe.

The caches alone can hold a retry. A cached pod can show that nothing protects it, unless a new
label could make a policy select it. Any other pod is admitted, and responders that may disrupt it
are started, only after an uncached read.

A slow API server must not keep a pod past its limit, so a call reads in at most three rounds, each
of concurrent reads:

1. the pod, and whatever :meth:`Gatherer.prefetch` can tell from its name;
2. what depends on the pod, such as its node and the other pods of its PDB;
3. uncached, what could still stop its release: the pod again, the pause, its Eviction, its
   record, and the PDB that the record leaves it to.
"""

import asyncio
from contextlib import suppress
from datetime import datetime
from functools import partial
from time import monotonic
from typing import Final

from cluster.admission.facts import ClusterLookupError
from cluster.caches.policy_cache import PolicyCache, WaitPolicies
from cluster.client import Cluster
from cluster.drain.hold.nodes import NodeReader
from cluster.drain.hold.pdbs import read_pdb_problem
from cluster.failures import ClusterFailure
from cluster.reads import get_or_none
from cluster.resources import PODS
from drain.disruption.workload_protection import SURGE
from drain.hold.clock import reset_clocks
from drain.hold.node import NodeState
from drain.hold.phases import HoldInputs, decide_hold, rests_on_pdb
from drain.hold.pod_view import is_at_work, observe_pod, waiting_pod
from drain.hold.responders import has_disruption_started, has_surge_ended
from drain.objects.key import Key
from drain.objects.pod import Pod
from drain.objects.tolerations import Toleration
from rules.model.api import PodReference
from rules.model.decode import DecodeError, decode
from rules.model.facts import PodToEvict
from rules.model.hold_record import CLOCK_ERROR, EvictionHold, WorkloadStatus
from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE
from rules.model.lifecycle.states import CLOCK_SKEW
from rules.model.policies import WAIT_RESPONDER, AnyPolicy
from rules.rule_parts.installation import Installation
from webhook.gate import messages
from webhook.gate.cache import GateCache
from webhook.gate.call_reads import CallReads
from webhook.gate.decision import (
    CallerKind,
    ClassifiedPod,
    GateMode,
    PodState,
    WaitState,
    classify_pod,
)
from webhook.gate.gathered import (
    HELD_STATES,
    EarlierCall,
    EvictionCall,
    GatheredState,
    earlier_calls,
    is_left_to_caller,
    may_be_out_of_service,
    needs_uncached_read,
    predecessor,
)
from webhook.gate.pause import PauseReader
from webhook.gate.replacements import ReplacementPredictor
from webhook.gate.shared_pdbs import SharedPdbs
from webhook.gate.writes.background import WriteError
from webhook.gate.writes.request_plan import can_skip_pod_lookup
from webhook.limits import OverloadedError
from webhook.settings import WebhookSettings

_ENDED_STATES: Final = (PodState.GONE, PodState.TERMINAL, PodState.TERMINATING, PodState.MIRROR)
_ANSWER_SECONDS: Final = 1.5
_ANSWER_POLL_SECONDS: Final = 0.05


class Gatherer:
    """Each ``from_`` method returns None if the next one is needed."""

    def __init__(
        self,
        settings: WebhookSettings,
        installation: Installation,
        *,
        cluster: Cluster,
        cache: GateCache,
        policies: PolicyCache,
        nodes: NodeReader,
        pdbs: SharedPdbs,
        replacements: ReplacementPredictor,
    ) -> None:
        self._settings = settings
        self._installation = installation
        self._cluster = cluster
        self._cache = cache
        self._policies = policies
        self._pause = PauseReader(cluster, settings.leases)
        self.find_lease = self._pause.find_lease
        self._nodes = nodes
        self._pdbs = pdbs
        self._replacements = replacements

    def from_caches(self, call: EvictionCall) -> GatheredState | None:
        """Answer without the pod: for Usher's evictor if no policy applies, and most retries."""
        if call.is_from_upstream_evictor:
            return None
        may_wait = self._may_wait(call.namespace)
        if call.caller is CallerKind.EVICTOR:
            needs_pod = may_wait or self._replacements.may_deny_valid_list(call)
            return None if needs_pod else GatheredState(ClassifiedPod(PodState.UNKNOWN))
        held = self._held_in_cache(call)
        if held is None or (own := held.progress.own) is None:
            return None
        eviction = held.progress.eviction
        if may_wait and not (eviction and has_disruption_started(eviction)):
            return None
        return held if can_skip_pod_lookup(own, call.now, call.user.name) else None

    def from_cached_pod(
        self, call: EvictionCall, target: PodToEvict | None
    ) -> GatheredState | None:
        """Answer for a pod that nothing protects."""
        if call.is_from_upstream_evictor:  # a pause holds it for any pod
            return None
        found = classify_pod(target, call.precondition_uid, self._settings.mode, call.now)
        key = call.namespace, call.name
        if self._cache.requests(*key) or self._cache.holds.named(*key):
            return None
        if self._may_be_protected_by_now(call, target):
            return None
        if target is None or found.state in _ENDED_STATES:
            return GatheredState(found)
        if found.state is not PodState.PLAIN or self._replacements.predict(call, target):
            return None
        needs_no_slot = not self._is_queued(call) or self._pdbs.is_known_unshared(key[0], target)
        return GatheredState(found) if needs_no_slot else None

    async def prefetch(self, namespace: str, name: str, now: datetime) -> None:
        """Cache the node of a held pod, and the policies if their watch fails."""
        with CallReads() as reads, suppress(ClusterFailure, DecodeError):  # the call reports them
            nodes = [
                reads.once(hold.spec.node, self._nodes.get, hold.spec.node, now)
                for hold in self._cache.holds.named(namespace, name)
                if hold.is_open and hold.status.clocks.policies
            ]
            await asyncio.gather(self._policies.read_wait_policies(namespace), *nodes)

    async def from_cluster(self, call: EvictionCall, cached: PodToEvict | None) -> GatheredState:
        """Answer for any pod. Raises ClusterLookupError."""
        try:
            with CallReads() as reads:
                gathered = await self._assess(call, reads, cached)
                needs_more = needs_uncached_read(call, gathered, self._earlier_calls(call)) or (
                    not gathered.is_held and self._may_be_protected_by_now(call, cached)
                )
                if needs_more and is_enforced(call, self._settings):
                    return await self._read_uncached(call, reads, gathered)
        except ClusterFailure as failure:
            raise ClusterLookupError(failure.explanation) from failure
        except DecodeError as failure:
            raise ClusterLookupError(str(failure)) from failure
        return gathered

    async def await_workload_answer(self, call: EvictionCall, gathered: GatheredState) -> bool:
        """Briefly wait for the leader's answer to a pod's first call. Return whether it came.

        Otherwise ``keepAvailable`` would cost every pod a retry, even if its workload has room.
        """
        hold = gathered.hold
        if hold is None or hold.is_open or not gathered.wait.awaits_workload:
            return False
        holds, key = self._cache.holds, Key(call.namespace, hold.metadata.name)
        deadline = monotonic() + _ANSWER_SECONDS
        while (stored := holds.get(*key)) and monotonic() < deadline:
            if stored.status.workload.protection:
                return True
            await asyncio.sleep(_ANSWER_POLL_SECONDS)
        return False

    def after_failure(self, call: EvictionCall, failure: Exception) -> GatheredState:
        """Hold the call: under ``failurePolicy: Ignore``, an HTTP error would admit it."""
        if isinstance(failure, WriteError):
            found = ClassifiedPod(PodState.UNRECORDED, problem=str(failure))
        elif call.caller is not CallerKind.EVICTOR and (held := self._held_in_cache(call)):
            return held
        elif isinstance(failure, OverloadedError):
            found = ClassifiedPod(PodState.OVERLOADED, problem=messages.OVERLOADED)
        elif isinstance(failure, ClusterLookupError):
            problem = messages.lookup_failed_message(str(failure))
            found = ClassifiedPod(PodState.UNKNOWN, problem=problem)
        else:
            found = ClassifiedPod(PodState.UNKNOWN, problem=messages.UNKNOWN)
        return GatheredState(found, wait_state=WaitState.UNKNOWN)

    def _trusted_since(self, call: EvictionCall) -> datetime | None:
        """A call that began before a jump back has a time that no record can be compared with."""
        time = self._cluster.time
        return call.now if call.now - time.now() >= CLOCK_SKEW else time.last_correction

    def _is_queued(self, call: EvictionCall) -> bool:
        return self._settings.gate_slots and call.caller is not CallerKind.EVICTOR

    def _workload_answer(self, call: EvictionCall, target: PodToEvict) -> WorkloadStatus:
        hold = self._cache.holds.get(call.namespace, target.pod.uid)
        return hold.status.workload if hold else WorkloadStatus()

    def _earlier_calls(self, call: EvictionCall) -> list[EarlierCall]:
        key = call.namespace, call.name
        return earlier_calls(
            call.user.name, self._cache.requests(*key), self._cache.holds.named(*key)
        )

    def _may_wait(self, namespace: str) -> bool:
        policies = self._policies.wait_policies(namespace)
        return policies is None or bool(policies)

    def _may_be_protected_by_now(self, call: EvictionCall, cached: PodToEvict | None) -> bool:
        """Whether the API server's cache, which freezes without etcd, could hide a protection."""
        if cached is None or cached.is_terminating:  # the lookup has confirmed these with etcd
            return False
        is_for_another_pod = call.precondition_uid not in ("", cached.pod.uid)
        return is_for_another_pod or self._may_wait(call.namespace)

    def _held_in_cache(self, call: EvictionCall) -> GatheredState | None:
        """Return the hold for responders that the caches show. It may be a predecessor's."""
        cached = self._cache.eviction_in_progress(call.namespace, call.name, call.precondition_uid)
        if cached is None or call.is_from_descheduler or cached.own.has_offer:
            return None
        hold = self._cache.holds.get(call.namespace, cached.own.pod.uid)
        is_held = cached.progress.state in HELD_STATES and not (hold and hold.is_overridden)
        return GatheredState(ClassifiedPod(PodState.GUARDED), cached.progress) if is_held else None

    async def _read_uncached(
        self, call: EvictionCall, reads: CallReads, cached: GatheredState
    ) -> GatheredState:
        """Assess the pod again. The state of the ``cached`` pod says what else to read now."""
        if _is_held_by_pause(call, cached):
            self._read_pause(reads)
        if cached.hold and _may_have_to_wait(cached) and not cached.wait.holds:
            self._read_hold(reads, cached.hold)
            if cached.target and rests_on_pdb(cached.hold, cached.inputs):
                self._read_pdb_problem(call, reads, cached.target)
        node = cached.target.node if cached.target else ""
        if node and predecessor(call, self._earlier_calls(call), cached.target):
            self._read_uncached_node(reads, node)
        eviction = self._refresh_eviction(call, reads, cached)
        target, tolerations = await self._read_pod(call)
        if eviction:
            await eviction
        if await self._is_retry_for_replaced_pod(call, reads, target, tolerations):
            return GatheredState(ClassifiedPod(PodState.REPLACED))
        gathered = await self._assess(call, reads, target, is_final=True)
        pause = await self._read_pause(reads) if _is_held_by_pause(call, gathered) else None
        if pause is not None:
            paused = ClassifiedPod(PodState.PAUSED, problem=messages.paused_message(pause))
            return gathered._replace(found=paused)
        is_free = gathered.wait_state is not WaitState.HOLDS
        if call.is_from_upstream_evictor and is_free and is_left_to_caller(gathered.progress):
            return GatheredState(
                ClassifiedPod(PodState.AWAITS_RETRY, problem=AWAITING_RETRY_MESSAGE)
            )
        return gathered

    async def _is_retry_for_replaced_pod(
        self,
        call: EvictionCall,
        reads: CallReads,
        target: PodToEvict | None,
        tolerations: tuple[Toleration, ...],
    ) -> bool:
        """A missing pod counts too: by the time the API server looks, it may have a successor."""
        earlier = predecessor(call, self._earlier_calls(call), target)
        if earlier is None or target is None or not target.node:
            return earlier is not None
        node = await self._read_uncached_node(reads, target.node)
        if not (node.exists and node.is_drained_for(tolerations)):
            return True
        # On a node that is being drained, only the drain that removed the predecessor skips it.
        if node.is_cordoned:
            return target.node == earlier.node and node.cordon_time - earlier.time <= CLOCK_ERROR
        hold = self._cache.holds.get(call.namespace, earlier.uid)  # a taint does not show its age
        return hold is None or hold.spec.node == target.node

    async def _assess(
        self,
        call: EvictionCall,
        reads: CallReads,
        target: PodToEvict | None,
        *,
        is_final: bool = False,
    ) -> GatheredState:
        """A denied replacement holds the pod before any clock or responder starts."""
        gathered = await self._assess_protection(call, reads, target, is_final=is_final)
        if (pod := gathered.target) is None:
            return gathered
        if not (denial := await self._replacements.denial_message(call, pod)):
            return gathered
        hold = self._cache.hold_of(call.namespace, gathered.pod(call.name), pod.node, None)
        inputs = HoldInputs(None, replacement_denial=denial)
        if not (wait := decide_hold(hold, inputs, call.now)).holds:
            return gathered
        return gathered._replace(hold=hold, inputs=inputs, wait=wait, wait_state=WaitState.HOLDS)

    async def _assess_protection(
        self, call: EvictionCall, reads: CallReads, target: PodToEvict | None, *, is_final: bool
    ) -> GatheredState:
        found = classify_pod(target, call.precondition_uid, self._settings.mode, call.now)
        if target is None or found.state in _ENDED_STATES:
            return GatheredState(found)
        known = await self._read_policies(call, reads)
        policies, warning = known.selecting(target.labels), _policy_warning(known.failure)
        gathered = GatheredState(found, target=target, is_selected=bool(policies), warning=warning)
        if not is_at_work(target):
            return gathered
        # The gate does the wait responder's work itself.
        if [each.name for each in found.responders] == [WAIT_RESPONDER]:
            found = found._replace(state=PodState.PLAIN)
        read_pdb = partial(reads.once, ("pdb", is_final), self._pdbs.shared_pdb, call, target)
        may_need_slot = (
            found.state is PodState.PLAIN and target.is_running and self._is_queued(call)
        )
        answer = self._workload_answer(call, target)
        if may_need_slot and not (answer.is_surged or answer.awaits_neighbors):
            read_pdb()  # beside the other reads
        pod = PodReference(name=call.name, uid=target.pod.uid)
        await reads.once(("outcome", pod.uid), self._cache.confirm_outcome, call.namespace, pod)
        sync_problem = self._cache.not_ready_reason()
        progress = self._cache.progress(call.namespace, pod)
        gathered = gathered._replace(found=found, progress=progress)
        gathered = await self._with_hold(call, reads, gathered, target, policies, is_final=is_final)
        if gathered.wait_state is not WaitState.OVERRIDDEN:
            known.require_current(gathered.wait)
        if answer.awaits_neighbors and gathered.wait.holds and not progress.is_requested:
            may_need_slot = False  # its retries would list the pods of its PDB all through the wait
        if gathered.wait.surge_until and found.state is PodState.PLAIN:
            found = ClassifiedPod(PodState.GUARDED, (SURGE,))
            gathered = gathered._replace(found=found)
        elif may_need_slot and (pdb := await read_pdb()):
            found = found._replace(state=PodState.GUARDED)
            gathered = gathered._replace(found=found, shared_pdb=pdb)
        if sync_problem and (found.state is PodState.GUARDED or policies):
            raise ClusterLookupError(sync_problem)
        return gathered

    async def _read_policies(self, call: EvictionCall, reads: CallReads) -> WaitPolicies:
        if (cached := self._policies.wait_policies(call.namespace)) is not None:
            return cached
        return await reads.once("policies", self._policies.read_or_recall, call.namespace)

    async def _read_pod(
        self, call: EvictionCall
    ) -> tuple[PodToEvict | None, tuple[Toleration, ...]]:
        document = await get_or_none(self._cluster, PODS, Key(call.namespace, call.name))
        if document is None:
            return None, ()
        pod = decode(Pod, document)
        return observe_pod(pod), pod.spec.tolerations

    def _read_pause(self, reads: CallReads) -> asyncio.Task[str | None]:
        return reads.once("pause", self._pause.read)

    def _read_hold(self, reads: CallReads, hold: EvictionHold) -> asyncio.Task[EvictionHold]:
        return reads.once(("hold", hold.metadata.name), self._cache.holds.refresh, hold)

    def _refresh_eviction(
        self, call: EvictionCall, reads: CallReads, cached: GatheredState
    ) -> asyncio.Task[None] | None:
        """Responders that have finished count only while their Eviction has not been canceled."""
        eviction = cached.progress.eviction
        if eviction is None or cached.is_held or call.caller is CallerKind.EVICTOR:
            return None
        key = Key(call.namespace, eviction.metadata.name)
        return reads.once("eviction", self._cache.refresh_eviction, key)

    def _read_pdb_problem(
        self, call: EvictionCall, reads: CallReads, pod: PodToEvict
    ) -> asyncio.Task[str]:
        key = "pdb problem", frozenset(pod.labels.items())
        return reads.once(key, read_pdb_problem, self._cluster, call.namespace, pod.labels)

    def _read_node(
        self, call: EvictionCall, reads: CallReads, node: str
    ) -> asyncio.Task[NodeState]:
        return reads.once(("node", node), self._nodes.get, node, call.now)

    def _read_uncached_node(self, reads: CallReads, node: str) -> asyncio.Task[NodeState]:
        return reads.once(("uncached node", node), self._nodes.require, node)

    async def _with_hold(
        self,
        call: EvictionCall,
        reads: CallReads,
        gathered: GatheredState,
        target: PodToEvict,
        policies: tuple[AnyPolicy, ...],
        *,
        is_final: bool,
    ) -> GatheredState:
        """Add the pod's record and what its policies say. ``is_final`` may release the pod."""
        progress = gathered.progress
        eviction = progress.eviction if policies else None
        hold = self._cache.hold_of(call.namespace, gathered.pod(call.name), target.node, eviction)
        if policies and self._cache.holds.is_stale:
            self._read_node(call, reads, target.node)  # beside the record, in case it is needed
            hold = await self._read_hold(reads, hold)
        inputs = HoldInputs(
            waiting_pod(
                target, policies, hold, partial(self._cache.holds.of_workload, call.namespace)
            ),
            cap=self._installation.wait_limit,
            has_probes=self._installation.probes,
            trusted_since=self._trusted_since(call),
            is_disrupted=may_be_out_of_service(gathered.found, progress),
            has_surge_ended=has_surge_ended(progress.eviction),
        )
        wait = decide_hold(hold, inputs, call.now)
        if _may_have_to_wait(gathered._replace(hold=hold, wait=wait)):
            inputs = inputs._replace(node=await self._read_node(call, reads, target.node))
            if is_final and not decide_hold(hold, inputs, call.now).holds:
                hold = await self._read_hold(reads, hold)  # `--withdraw` may have reset its clock
                if rests_on_pdb(hold, inputs):
                    problem = await self._read_pdb_problem(call, reads, target)
                    inputs = inputs._replace(pdb_problem=problem)
            wait = decide_hold(hold, inputs, call.now)
        if reset_clocks(hold, call.now).is_overridden:
            state = WaitState.OVERRIDDEN
        elif wait.holds:
            state = WaitState.HOLDS
        else:
            state = WaitState.CLEAR
        return gathered._replace(hold=hold, inputs=inputs, wait=wait, wait_state=state)


def _policy_warning(failure: ClusterFailure | None) -> str:
    if failure is None:
        return ""
    return f"Usher's gate applies the policies that it last read: {failure.explanation}"


def _may_have_to_wait(gathered: GatheredState) -> bool:
    """Whether a policy's condition is or was unmet, so that the node and the record matter."""
    is_stored = gathered.hold is not None and gathered.hold.is_stored
    return gathered.is_selected and (is_stored or bool(gathered.wait.reason))


def _is_held_by_pause(call: EvictionCall, gathered: GatheredState) -> bool:
    """Whether a pause holds a call that no policy or responder holds already."""
    target = gathered.target
    if target is None:
        return False
    if call.is_from_upstream_evictor:  # Usher's own evictor evicts no pod during a pause
        return gathered.wait_state is not WaitState.HOLDS
    if gathered.is_held:
        return False
    if gathered.is_selected:
        return is_at_work(target)
    return gathered.is_protected and target.is_running


def is_enforced(call: EvictionCall, settings: WebhookSettings) -> bool:
    return settings.gate is GateMode.HOLD and call.caller is not CallerKind.BREAK_GLASS
