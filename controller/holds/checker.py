"""Tells the controller's reconcilers whether a policy holds a pod, and records that they asked."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from prometheus_client import CollectorRegistry, Counter

from cluster.caches.policy_cache import PolicyCache
from cluster.client import Cluster
from cluster.drain.hold.events import HoldEvents
from cluster.drain.hold.nodes import NodeReader
from cluster.drain.hold.pdbs import read_pdb_problem
from cluster.drain.hold.store import HoldStore, write_problem
from cluster.event import involved_objects, pod_reference
from cluster.failures import ClusterFailure
from cluster.reads import get_or_none
from cluster.resources import EVICTION_REQUESTS
from controller.eviction.caches import InformerCaches
from controller.eviction.planning.deadline import has_request_expired
from controller.eviction.planning.policy_responders import policy_responders
from controller.eviction.pod_labels import PartialLabels
from controller.holds.newly_ready import NewlyReadyPods
from controller.holds.pod_cache import HeldPodCache
from controller.holds.replacements import Replacements
from controller.workloads.causes import ReplacementCauses
from drain.hold.clock import reset_clocks
from drain.hold.conditions import policy_waits
from drain.hold.limits import NOT_HELD, WaitDecision, hold_to_limit
from drain.hold.node import NodeState
from drain.hold.phases import (
    Attempt,
    HoldInputs,
    Source,
    Step,
    decide_hold,
    record_attempt,
    record_interval,
    rests_on_pdb,
)
from drain.hold.pod_view import waiting_pod
from drain.hold.requests import first_hold, is_open
from drain.hold.responders import has_disruption_started, has_surge_ended
from drain.hold.review import StoppedCommand
from drain.objects.key import Key
from drain.objects.tolerations import Toleration
from rules.model.api import Eviction, EvictionRequest, EvictionResponder, PodReference
from rules.model.decode import DecodeError, decode
from rules.model.facts import PodToEvict
from rules.model.hold_record import Clocks, ConditionKind, EvictionHold, is_recent, new_hold
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.request_metadata import (
    GATE_REQUESTER,
    drain_request_name,
    evict_request_name,
    is_descheduler_request,
    node_cordoned_by_command,
)
from rules.model.policies import AnyPolicy
from rules.rule_parts.installation import Installation

_CONTROLLER: Final = "usher-controller"
_RETRY_TIME: Final = timedelta(seconds=10)
"""The time allowed for a drain tool's next retry.

The gate updates an EvictionHold only during a call. Once an update is due, the controller waits
this long before it writes the update itself.
"""


def expired_waits_counter(registry: CollectorRegistry) -> Counter:
    description = "Holds by the wait responder that ended at the policy's limit."
    return Counter("usher_controller_waits_expired", description, registry=registry)


class WaitChecker:
    """Runs the hold's planner on the controller's caches.

    Methods that read may raise ClusterFailure and DecodeError, unless they return a decision.
    """

    def __init__(
        self,
        installation: Installation,
        cluster: Cluster,
        view: InformerCaches,
        policies: PolicyCache,
        holds: HoldStore,
        events: HoldEvents,
    ) -> None:
        self._installation = installation
        self._cluster = cluster
        self._view = view
        self._policies = policies
        self.pods = HeldPodCache(cluster, view.pods)
        self.holds = holds
        self.nodes = NodeReader(cluster, installation.reclaim_taints)
        self.newly_ready = NewlyReadyPods(holds, self.nodes, view.pods)
        self.causes = ReplacementCauses(cluster)
        self.events = events
        self.replacements = Replacements()
        self.sizes_without_surge: dict[Key, int] = {}
        """By workload, the replicas that the owner of a surging Deployment wants. Surge sets it."""

    async def selects(self, key: Key) -> bool:
        """Whether a wait policy selects the cached pod."""
        return bool(await self._selecting_policies(key))

    async def responders(self, key: Key, *, has_surge: bool) -> tuple[EvictionResponder, ...]:
        """Return the built-in responders that the cached pod's wait policies need."""
        selecting = await self._selecting_policies(key)
        if not selecting or (entry := self._view.pods.get(key)) is None:
            return ()
        return policy_responders(selecting, entry.value.health.workload, has_surge=has_surge)

    async def _selecting_policies(self, key: Key) -> Sequence[AnyPolicy]:
        policies = await self._policies.read_wait_policies(key.namespace)
        if not policies or (entry := self._view.pods.get(key)) is None:
            return ()
        if isinstance(entry.value.labels, PartialLabels):  # it may lack a new policy's label
            pod = await self.pods.get(key, entry.uid)
            return policies.selecting(pod.labels) if pod else ()
        return policies.selecting(dict(entry.value.labels))

    async def check(self, key: Key, uid: str, *, is_cache_enough: bool = False) -> WaitDecision:
        """Like :meth:`attempt`, but read nothing for a pod that no policy concerns."""
        with suppress(ClusterFailure, DecodeError):
            if not self.holds.get(key.namespace, uid) and not await self.selects(key):
                return NOT_HELD
        return await self.attempt(key, uid, is_cache_enough=is_cache_enough)

    async def attempt(self, key: Key, uid: str, *, is_cache_enough: bool = False) -> WaitDecision:
        """Decide for the pod's open requests, and record that in its hold.

        A pod is released only on uncached reads. If they fail, it is held. A caller that
        will not remove the pod on this answer passes ``is_cache_enough``. Raises NotLeadingError.
        """
        hold = self.hold_of(key, uid)
        try:
            # The end of a wait is recorded, and the gate's backstop relies on that record.
            is_cache_enough = is_cache_enough and not hold.is_waiting
            hold, inputs = await self._gather(key, hold, is_cache_enough=is_cache_enough)
            now = self._cluster.time.now()
            attempt = self._attempt_for(hold, inputs)
            if attempt is None or not _is_worth_a_write(hold, attempt, now):
                return self._report(hold, decide_hold(hold, inputs, now))
            if not (hold.is_stored or await self.is_still_requested(hold)):
                return decide_hold(hold, inputs, now)
        except (ClusterFailure, DecodeError) as error:
            return self._hold_after_error(hold, error)
        try:
            change = partial(record_attempt, attempt=attempt, now=now)
            hold, stored = await self.holds.update(hold, change)
        except ClusterFailure as failure:
            decision = decide_hold(hold, inputs, now).without_limit(write_problem(failure))
            return self._report(hold, decision)
        decision = decide_hold(stored, inputs, now).without_limit("its hold was just deleted")
        return self._report(hold, decision)

    async def check_since(
        self, key: Key, uid: str, since: datetime, *, is_cache_enough: bool
    ) -> WaitDecision:
        """Decide for a pod without a request, and store nothing.

        ``atMost`` counts from ``since``, unless the pod has a hold of its own. The pod is one that
        its workload does not need, so ``keepAvailable`` does not apply.
        """
        hold = self.holds.get(key.namespace, uid)
        now = self._cluster.time.now
        if hold is None or not reset_clocks(hold, now()).status.clocks.policies:
            clocks = Clocks(since, since, _CONTROLLER)
            hold = new_hold(key.namespace, PodReference(name=key.name, uid=uid), "", clocks)
        try:
            if only_keep_available(await self._selecting_policies(key)):
                return NOT_HELD
            hold, inputs = await self._gather(key, hold, is_cache_enough=is_cache_enough)
        except (ClusterFailure, DecodeError) as error:
            return self._hold_after_error(hold, error)
        # keepAvailable holds no pod that lacks a workload, so only the other conditions apply.
        surplus = inputs.pod and inputs.pod._replace(workload="")
        return decide_hold(hold, inputs._replace(pod=surplus), now())

    def hold_of(self, key: Key, uid: str) -> EvictionHold:
        """Return the pod's cached record, or the one that it would start with."""
        namespace, entry = key.namespace, self._view.pods.get(key)
        return self.holds.get(namespace, uid) or first_hold(
            namespace,
            PodReference(name=key.name, uid=uid),
            entry.value.health.node if entry else "",
            filter(None, [self._view.gate_request(namespace, uid)]),
            self.unfinished_eviction(namespace, uid),
        )

    async def inputs(
        self, key: Key, pod: PodToEvict | None, node: NodeState | None = None
    ) -> HoldInputs:
        """Gather what decides the pod's hold. A caller that watches nodes passes ``node``."""
        if pod is None:
            return HoldInputs(None)
        known = await self._policies.read_or_recall(key.namespace)
        policies = known.selecting(pod.labels)
        hold = self.holds.get(key.namespace, pod.pod.uid) if pod.unready else None
        holds_of = partial(self.holds.of_workload, key.namespace)
        inputs = HoldInputs(
            waiting_pod(pod, policies, hold, holds_of),
            cap=self._installation.wait_limit,
            has_probes=self._installation.probes,
            trusted_since=self._cluster.time.last_correction,
            is_disrupted=self.has_disruption_started(key.namespace, pod.pod.uid),
            has_surge_ended=has_surge_ended(self.unfinished_eviction(key.namespace, pod.pod.uid)),
        )
        now = self._cluster.time.now
        if policies:
            node = node or await self.nodes.get(pod.node, now())
            tolerations = await self.tolerations_on(node, key, pod.pod.uid)
            inputs = inputs._replace(node=node, tolerations=tolerations)
        if known.failure is not None:
            known.require_current(decide_hold(self.hold_of(key, pod.pod.uid), inputs, now()))
        return inputs

    async def tolerations_on(self, node: NodeState, key: Key, uid: str) -> tuple[Toleration, ...]:
        """Read the pod's tolerations, but only if they decide whether its node is being drained."""
        do_matter = node.is_drained_for(()) and not node.is_cordoned
        return await self.pods.tolerations(key, uid) if do_matter else ()

    def open_requests(self, namespace: str, uid: str) -> Iterator[EvictionRequest]:
        """Yield the pod's open requests, queued ones first. There can be thousands."""
        now = self._cluster.time.now()
        requests = self._view.open_requests(namespace, uid)
        return (each for each in requests if not has_request_expired(each, now))

    def stopped_command(self, hold: EvictionHold) -> StoppedCommand | None:
        """Describe the ``usher drain`` or ``usher evict`` that has withdrawn the pod's request."""
        namespace, uid = hold.metadata.namespace, hold.spec.pod.uid
        names = drain_request_name(hold.spec.node, uid), evict_request_name(uid)
        entries = (self._view.requests.get(Key(namespace, name)) for name in names)
        withdrawn = [entry.value for entry in entries if entry and not is_open(entry.value)]
        if not withdrawn:
            return None
        workload = Key(namespace, hold.status.workload.name)
        return StoppedCommand(
            has_cordoned=all(map(node_cordoned_by_command, withdrawn)),
            is_replacement_starting=self.replacements.may_be_starting(workload, uid),
        )

    def goes_last(self, namespace: str, uid: str) -> bool:
        """Whether the pod's record says that it waits for the other pods of its node."""
        hold = self.holds.get(namespace, uid)
        return bool(hold and hold.status.workload.last_place(self._cluster.time.now()))

    def has_disruption_started(self, namespace: str, uid: str) -> bool:
        eviction = self.unfinished_eviction(namespace, uid)
        return eviction is not None and has_disruption_started(eviction)

    def unfinished_eviction(self, namespace: str, uid: str) -> Eviction | None:
        eviction = self._view.relevant_eviction(namespace, uid)
        return eviction if eviction is not None and not has_ended(eviction) else None

    async def _gather(
        self, key: Key, hold: EvictionHold, *, is_cache_enough: bool
    ) -> tuple[EvictionHold, HoldInputs]:
        uid, now = hold.spec.pod.uid, self._cluster.time.now
        if self.pods.has(key, uid) and not self.holds.is_stale:
            inputs = await self.inputs(key, await self.pods.get(key, uid))
            decision = decide_hold(hold, inputs, now())
            # A release despite an unmet condition is reported, so it is never a cached answer.
            if decision.holds or (is_cache_enough and not decision.reason):
                return hold, inputs
        inputs = await self.inputs(key, await self.pods.read(key, uid))
        decision = decide_hold(hold, inputs, now())
        rests_on_record = not decision.holds and (hold.is_stored or decision.reason)
        if (decision.clocks and self.holds.is_stale) or rests_on_record:
            hold = await self.holds.refresh(hold)
        if inputs.pod and rests_on_pdb(hold, inputs) and not decision.holds:
            problem = await read_pdb_problem(self._cluster, key.namespace, inputs.pod.labels)
            inputs = inputs._replace(pdb_problem=problem)
        # Any of these reads may have shown a jump of the API server's clock.
        return hold, inputs._replace(trusted_since=self._cluster.time.last_correction)

    def _attempt_for(self, hold: EvictionHold, inputs: HoldInputs) -> Attempt | None:
        """The record of a pod that is leaving stays as it is, because it shows the outcome."""
        pods, uid = self._view.pods, hold.spec.pod.uid
        cached = pods.find("uid", (hold.metadata.namespace, uid))
        if pods.was_deleted(uid) or any(each.value.health.is_deleted for each in cached):
            return None
        requests = partial(self.open_requests, hold.metadata.namespace, hold.spec.pod.uid)
        if request := next(filter(needs_no_retry, requests()), None):
            return Attempt(Step.PROCEED, inputs, request.spec.requester, Source.REQUEST)
        return Attempt(Step.PROCEED, inputs, _CONTROLLER) if any(requests()) else None

    async def is_still_requested(self, hold: EvictionHold) -> bool:
        """``--withdraw`` deletes the record last, and a stale request must not bring it back."""
        namespace = hold.metadata.namespace
        for cached in self.open_requests(namespace, hold.spec.pod.uid):
            key = Key(namespace, cached.metadata.name)
            live = await get_or_none(self._cluster, EVICTION_REQUESTS, key)
            if live is not None and is_open(decode(EvictionRequest, live)):
                return True
        return False

    def _hold_after_error(self, hold: EvictionHold, error: Exception) -> WaitDecision:
        reason, now = "cannot read the pod's wait conditions", self._cluster.time.now()
        clocks = reset_clocks(hold, now).status.clocks
        start = clocks.running_since or now
        decision = hold_to_limit(f"{reason}: {error}", start, self._installation.wait_limit, now)
        return decision.without_limit(reason)

    def _report(self, before: EvictionHold, decision: WaitDecision) -> WaitDecision:
        """Record the Event for a pod that goes with an unmet condition."""
        if decision.holds or not decision.reason:
            return decision
        namespace, pod = before.metadata.namespace, before.spec.pod
        eviction = self.unfinished_eviction(namespace, pod.uid)
        objects = involved_objects(eviction) if eviction else [pod_reference(namespace, pod)]
        if not decision.is_expired:
            self.events.wait_skipped(decision, objects)
        elif not before.status.expired:
            self.events.wait_expired(decision, objects)
        return decision


def _is_worth_a_write(hold: EvictionHold, attempt: Attempt, now: datetime) -> bool:
    """The controller stands in for a caller only if the gate has stopped recording its retries."""
    new, status = record_attempt(hold, attempt, now), hold.status
    if new is hold:
        return False
    without_call = new.with_status(
        callers=status.callers, last_caller=status.last_caller, last_call_time=status.last_call_time
    )
    is_renewal = attempt.source is Source.CALL and hold.is_stored and without_call == hold
    interval = record_interval(status, now) + _RETRY_TIME
    return not (is_renewal and is_recent(interval, status.last_call_time, now))


def needs_no_retry(request: EvictionRequest) -> bool:
    """Whether the controller evicts the pod for this request, and not a caller's retry."""
    return request.spec.requester != GATE_REQUESTER or is_descheduler_request(request)


def only_keep_available(policies: Iterable[AnyPolicy]) -> bool:
    """Whether the policies have no condition but ``keepAvailable``, which a replacement meets."""
    return all(each.kinds == [ConditionKind.AVAILABILITY] for each in policy_waits(policies))
