"""Answers ``keepAvailable`` in the records of the pods that drains are trying to evict."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Collection, Iterator, Sequence
from copy import deepcopy
from datetime import datetime, timedelta
from functools import partial
from time import monotonic
from typing import Final

from cluster.caches.store import Change
from cluster.drain.hold.pdbs import read_pdbs
from cluster.event import pod_reference
from cluster.failures import ClusterFailure
from cluster.responses.missing_permissions import retry_until_decided
from controller.add_on_base import AddOn, AddOnContext
from controller.add_ons.keep_available.causes import Causes
from controller.add_ons.keep_available.neighbors import Neighbors, WorkloadNeighbors
from controller.add_ons.keep_available.owner_sizes import OwnerSizes
from controller.add_ons.keep_available.places import Places, taken_places
from controller.add_ons.keep_available.plan import (
    Applicant,
    Replica,
    Workload,
    answer_during_surge,
    plan_answers,
)
from controller.add_ons.keep_available.shared_pdbs import SharedPdbs
from controller.add_ons.keep_available.ties import TiedPods
from controller.add_ons.keep_available.unready import UnreadyTimes, unready_pods_that_delay_turns
from controller.add_ons.keep_available.virtual_records import (
    LostPods,
    count_lost_pods,
    record_recovery,
    virtual_cluster_pods,
)
from controller.add_ons.keep_available.workload_pass import Facts, HeldPod, Plan, Tie
from controller.eviction.caches import PodCacheEntry
from controller.eviction.pdbs import pdbs_in_namespace, pod_for_pdb_check
from controller.eviction.routing import WorkItem
from controller.prompts.prompter import Prompts
from controller.reads.uncached import read_workload_pods
from controller.workloads.index import (
    CachedPod,
    WorkloadIndex,
    is_replica,
    template_of,
    workload_key,
)
from controller.workloads.owners import Scale, scaled_objects
from controller.workloads.turns import WorkloadTurn, last_turn_call
from drain.disruption.pdbs import pdbs_for_pod
from drain.disruption.workload_protection import (
    has_one_pod_per_template,
    may_leave_to_pdb,
    opts_out_of_surge,
)
from drain.hold.order import has_pod_to_await, is_on_drained_node, plan_last_place
from drain.hold.phases import HoldInputs
from drain.hold.responders import started_responders
from drain.hold.workload_answer import (
    WorkloadAnswer,
    availability_limit,
    concerns_workload,
    record_answer,
    wants_turn,
)
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.virtual_clusters import host_owner_of
from drain.sizes import Sizes, compute_sizes, wants_several
from rules.model.decode import DecodeError, Encoded
from rules.model.hold_record import LAPSE_TIME, EvictionHold, Protection, is_recent
from rules.model.policies import SURGE_RESPONDER

_WORK_ITEM_KIND: Final = "availability"
_RESYNC: Final = timedelta(seconds=2)
"""Turns must be renewed, and they lapse without any event."""
_ARRIVAL_RESYNC: Final = timedelta(seconds=1)
"""A pod that only awaits the drain's other calls must be free before its caller retries."""
_DELAY_STEP_PODS: Final = 10
_DELAY_STEP_SECONDS: Final = 0.05
"""A pass visits every pod, so a larger workload collects its changes for longer."""
_MAX_DELAY_SECONDS: Final = 0.5
"""The gate waits 1.5 seconds for the answer to a pod's first call."""
_ONLY_GOING_LAST: Final = (Protection.NONE, Protection.LAST)


class AvailabilityAddOn(AddOn):
    """Its work items are workloads, with ``Kind/name`` as the name in their key."""

    def __init__(self, core: AddOnContext, prompts: Prompts, *, has_surge: bool) -> None:
        self.handlers = {_WORK_ITEM_KIND: self._reconcile}
        self._core = core
        self._has_surge = has_surge
        self._holds = core.wait_checker.holds
        self._index = WorkloadIndex(core.view.pods)
        self._records: defaultdict[Key, set[str]] = defaultdict(set)
        """The names of the records that concern each workload."""
        self._turns: dict[Key, WorkloadTurn] = {}
        self._places: defaultdict[Key, Places] = defaultdict(Places)
        self._tied = TiedPods(core.cluster, core.wait_checker.nodes, core.view.pods)
        self._neighbors = Neighbors(core, self._tied)
        self._shared_pdbs = SharedPdbs(core)
        self._unready = UnreadyTimes(core.cluster)
        self._owners = OwnerSizes(core, self._scaled_objects)
        self._causes = Causes(core.wait_checker, self._index, self._owners, prompts)
        self._is_running = False
        self._holds.listeners.append(self._hold_changed)

    async def run(self) -> None:
        await self._holds.informer.catch_up()  # the previous leader's turns still count
        self._is_running = True
        for hold in self._holds:
            self._hold_changed(Key(hold.metadata.namespace, hold.metadata.name))

    def stop(self) -> None:
        self._is_running = False
        self._records.clear()
        self._turns.clear()
        self._places.clear()
        self._neighbors.clear()
        self._shared_pdbs.clear()
        self._owners.clear()
        self._index.follow(())

    def on_pod_event(self, document: Encoded) -> None:
        self._core.wait_checker.causes.on_pod_event(document)

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        old, new = change
        if old:
            self._index.remove(old)
        if new:
            self._index.add(new)
        before, after = (workload_key(pod) if pod and is_replica(pod) else None for pod in change)
        if old and before and before != after and not self._is_removed_by_surge(old):
            self._index.note_departure(before)
        if after and before != after:
            self._index.note_arrival(after)
        if new and new.value.health.is_ready and not (old and old.value.health.is_ready):
            self._index.note_ready_pod(workload_key(new))
            self._owners.note_ready_pod(workload_key(new))
        if old and old.value.health.is_ready:
            self._unready.note_change(old, new)
        # Its record may have come first, or be followed under another workload.
        if new and (not old or workload_key(old) != workload_key(new)):
            self._hold_changed(Key(new.key.namespace, new.uid))
        for workload in self._records.keys() & {before, after}:
            self._enqueue(workload, is_urgent=self._may_take_a_place(change))

    def _may_take_a_place(self, change: Change[PodCacheEntry]) -> bool:
        """Whether a ready pod is lost without a turn, so that another pod must lose its own."""
        old, new = change
        if old is None or not _is_serving(old):
            return False
        if new and _is_serving(new) and workload_key(new) == workload_key(old):
            return False
        hold = self._holds.get(old.key.namespace, old.uid)
        return not (hold and hold.status.workload.has_turn(self._core.cluster.time.now()))

    def _hold_changed(self, key: Key) -> None:
        if not self._is_running:
            return
        self._neighbors.hold_changed(key)
        if hold := self._holds.get(*key):
            self._follow(hold)

    def _follow(self, hold: EvictionHold) -> None:
        if not concerns_workload(hold):
            return
        namespace, uid = hold.metadata.namespace, hold.metadata.name
        pods = self._core.view.pods.find("uid", (namespace, uid))
        is_called = bool(pods) and hold.is_open
        name = pods[0].value.health.workload if is_called else hold.status.workload.name
        if name:
            self._records[Key(namespace, name)].add(uid)
            self._enqueue(Key(namespace, name))

    def pods_waiting_for(self, item: WorkItem) -> list[str]:
        return [hold.metadata.name for hold in self._holds_of(item.key) if hold.is_waiting]

    def _enqueue(self, workload: Key, *, is_urgent: bool = False) -> None:
        steps = 0 if is_urgent else self._index.count_pods(workload) // _DELAY_STEP_PODS
        delay = min(steps * _DELAY_STEP_SECONDS, _MAX_DELAY_SECONDS)
        self._core.enqueue(WorkItem(_WORK_ITEM_KIND, workload, ""), delay)

    async def _reconcile(self, item: WorkItem) -> timedelta | None:
        """Raises ClusterFailure, DecodeError and NotLeadingError."""
        key = item.key
        holds = self._holds_of(key)
        inputs = {hold.metadata.name: await self._read_inputs(hold) for hold in holds}
        self._index.follow(self._records)
        pods, sizes = await self._follow_pods(key, holds) if inputs else self._read_cached(key)
        self._causes.request_prompts(key, holds)
        causes = await self._causes.find(key, holds)
        if not self._holds_of(key):
            self._turns.pop(key, None)
            self._places.pop(key, None)
            self._shared_pdbs.forget(key)
            self._owners.forget(key)
            self._records.pop(key, None)
            self._index.follow(self._records)
            return None
        pdbs = pdbs_in_namespace(self._core.view, key.namespace)
        facts = Facts(pods, pdbs, inputs, sizes)
        plan = await self._plan(key, facts)
        if plan.leaving:
            try:
                plan = await self._plan(key, await self._read_uncached(key, facts, plan))
            except (ClusterFailure, DecodeError) as error:
                await self._store(key, plan.withheld(f"cannot read its state: {error}"))
                raise
        self._turns[key] = plan.turn
        turns = {uid for uid, answer in plan.answers.items() if answer.has_turn}
        self._places[key].note_turns(plan.workload, turns)
        if not await self._store(key, plan, causes):
            return timedelta()
        last = (uid for uid, each in plan.answers.items() if each.protection in _ONLY_GOING_LAST)
        nodes = {plan.called[uid].hold.spec.node for uid in last}
        return _ARRIVAL_RESYNC if any(map(self._neighbors.are_calls_arriving, nodes)) else _RESYNC

    async def _follow_pods(
        self, key: Key, holds: list[EvictionHold]
    ) -> tuple[list[CachedPod], Sizes]:
        """Read since when pods are unready, and ask the owner for its size if that is due."""
        for pod in unready_pods_that_delay_turns(self._index.replicas(key)):
            await self._unready.read(pod)
        pods, sizes = self._read_cached(key)
        is_turn_awaited = any(map(_awaits_turn, holds))
        if await self._owners.follow(key, pods, sizes, is_turn_awaited=is_turn_awaited):
            return self._read_cached(key)
        return pods, sizes

    def _read_cached(self, key: Key) -> tuple[list[CachedPod], Sizes]:
        pods = self._index.replicas(key)
        return pods, self._sizes(key, pods)

    async def _plan(self, key: Key, facts: Facts) -> Plan:
        """Answer for each pod that a drain calls for. Nothing is stored yet, not even a turn."""
        own_pdbs = await self._read_own_pdbs(key, facts)
        ties = await self._read_ties(key, facts)
        # Nothing is awaited until the turns are taken, so the caches are read at one moment.
        now, holds = self._core.cluster.time.now(), self._holds_of(key)
        pods = {pod.uid: pod for pod in facts.replicas}
        workload = self._workload(key, facts, holds)
        called = {
            uid: HeldPod(hold, facts.inputs[uid])
            for hold in holds
            if (uid := hold.metadata.name) in facts.inputs and uid in pods and hold.is_open
        }
        # A pod that is leaving keeps its last answer. One that surge is replacing may yet go down.
        applicants = [
            self._applicant(pods[uid], pod, own_pdbs, ties.get(uid, Tie()), now)
            for uid, pod in called.items()
            if not self._is_leaving(pods[uid])
        ]
        turn = self._turn_of(key, holds, workload.available, now)
        answers = plan_answers(workload, applicants, turn, now)
        for uid in sorted(called.keys() - answers.keys()):
            if self._is_surged(pods[uid]):
                has_ended = called[uid].inputs.has_surge_ended
                answers[uid] = answer_during_surge(workload, has_ended=has_ended)
        neighbors = WorkloadNeighbors(self._neighbors, key)
        for uid, answer in answers.items():
            answers[uid] = await self._with_last_place(called[uid], answer, neighbors)
        return Plan(now, workload, called, answers, turn)

    async def _read_own_pdbs(self, key: Key, facts: Facts) -> list[Pdb]:
        """Return the PDBs of the called pods that may decide, and select no other workload."""
        may_be_single = has_one_pod_per_template(key.name, list(map(template_of, facts.replicas)))
        called = (p for p in facts.replicas if p.uid in facts.inputs and not self._is_leaving(p))
        pdbs = {
            pdb.metadata.name: pdb
            for pod in called
            for pdb in pdbs_for_pod(pod_for_pdb_check(pod), facts.pdbs)
            if may_leave_to_pdb(pdb, may_be_single=may_be_single)
        }
        if not pdbs or facts.sizes.to_regain <= 1:
            return []  # the protection of an only pod does not depend on its PDB
        return [pdb for pdb in pdbs.values() if not await self._shared_pdbs.is_shared(key, pdb)]

    async def _read_ties(self, key: Key, facts: Facts) -> dict[str, Tie]:
        """Find the pods that can return only to a drained node. An only pod goes last anyway."""
        if facts.sizes.expected <= 1:
            return {}
        pods = {pod.uid: pod for pod in facts.replicas if not self._is_leaving(pod)}
        holds = {
            uid: hold
            for hold in self._holds_of(key)
            if (uid := hold.metadata.name) in pods and uid in facts.inputs and hold.is_open
            if is_on_drained_node(hold, facts.inputs[uid])
        }
        reads = (partial(self._tied.read, pods[uid]) for uid in holds)
        await asyncio.gather(*map(retry_until_decided, reads))
        ties, neighbors = {}, WorkloadNeighbors(self._neighbors, key)
        for uid, hold in holds.items():
            if uid in self._tied:
                node = hold.spec.node
                earlier, now = await neighbors.on(node, is_tied=True), self._core.cluster.time.now()
                awaits = has_pod_to_await(hold, key.name, earlier, now)
                ties[uid] = Tie(node, awaits or self._neighbors.are_calls_arriving(node))
        return ties

    async def _read_uncached(self, key: Key, cached: Facts, plan: Plan) -> Facts:
        """Read again what lets the pods of ``plan.leaving`` go."""
        leaving = plan.leaving.values()
        if any(each.is_tied or each.protection is Protection.NONE for each in leaving):
            await self._neighbors.refresh()
        is_for_only_pod = any(each.is_for_only_pod for each in leaving)
        if is_for_only_pod:
            answer = await self._owners.read_for_last_pod(key)
            if answer == Scale(wanted=1, existing=1) and len(cached.replicas) == 1:
                return cached  # neither a PDB nor a list of pods could change the answer
        elif cached.sizes.rests_on_scale:
            await self._owners.read(key)
        pdbs = cached.pdbs
        if any(pdbs_for_pod(pod_for_pdb_check(pod), pdbs) for pod in cached.replicas):
            pdbs = await read_pdbs(self._core.cluster, key.namespace)
        listed = await read_workload_pods(self._core, key, cached.replicas)
        replicas = [pod for pod in listed if is_replica(pod.entry)]
        details, now = [pod.details for pod in replicas], self._core.cluster.time.now()
        doubtful = await self._core.wait_checker.newly_ready.find_doubtful(details, now)
        entries = [pod.entry for pod in replicas]
        sizes = self._sizes(key, entries)
        if sizes.rests_on_scale and not (is_for_only_pod or cached.sizes.rests_on_scale):
            await self._owners.read(key)  # the list has more pods than the owner's old answer
            sizes = self._sizes(key, entries)
        return Facts(entries, pdbs, cached.inputs, sizes, doubtful)

    def _workload(self, key: Key, facts: Facts, holds: list[EvictionHold]) -> Workload:
        """Describe a workload from ``facts``, which may be newer than the cache."""
        pods, cached = facts.replicas, self._index.replicas(key)
        replicas = [self._replica(pod, facts.doubtful) for pod in pods]
        available = {each.uid for each in replicas if each.is_available}
        used_turns = taken_places(key.name, holds, available)
        ready_before = max((hold.status.workload.ready for hold in used_turns), default=0)
        if lost := self._lost_before_upgrade(key, pods).without_ready_replacement:
            ready = min(len(available) + lost, self._recorded_size(key, pods, holds))
            ready_before = max(ready_before, ready)
        opts_out = any(opts_out_of_surge(dict(pod.value.labels)) for pod in pods)
        seen = {pod.uid for pod in cached if pod.value.health.is_ready}
        return Workload(
            key.name,
            replicas,
            facts.sizes,
            has_surge=self._has_surge and not opts_out and not self._core.is_standing_down(),
            has_newly_ready_pod=bool(available - seen) or self._index.has_newly_ready_pod(key),
            ready_before=ready_before,
        )

    def _sizes(self, key: Key, pods: Sequence[CachedPod]) -> Sizes:
        return compute_sizes(
            len(pods),
            cached=len(self._index.replicas(key)),
            departed=self._index.missing(key),
            recorded=self._recorded_size(key, pods, self._holds_of(key)),
            scale=self._owners.answer(key),
            without_surge=self._core.wait_checker.sizes_without_surge.get(key),
        )

    def _recorded_size(self, key: Key, pods: Sequence[CachedPod], holds: list[EvictionHold]) -> int:
        evicted = taken_places(key.name, holds, {pod.uid for pod in pods})
        recorded = self._places[key].recorded_size(evicted, can_ask=self._owners.can_ask(key))
        return max(recorded, len(pods) + self._lost_before_upgrade(key, pods).without_replacement)

    def _scaled_objects(self, key: Key) -> list[str]:
        pods = self._index.replicas(key)
        templates, names = set(map(template_of, pods)), []
        for hold in taken_places(key.name, self._holds_of(key), {pod.uid for pod in pods}):
            if template := self._places[key].template_at_turn(hold):
                templates.add(template)
            else:
                names.append(hold.spec.pod.name)
        return scaled_objects(key.name, templates, names)

    def _lost_before_upgrade(self, key: Key, pods: Sequence[CachedPod]) -> LostPods:
        host = Key(key.namespace, host_owner_of(key.name))
        holds = (*self._holds_of(key), *self._holds_of(host)) if host != key else ()
        evicted = taken_places(host.name, holds, {pod.uid for pod in pods})
        return count_lost_pods(key, evicted, self._core.view.pods)

    async def _with_last_place(
        self, held: HeldPod, answer: WorkloadAnswer, neighbors: WorkloadNeighbors
    ) -> WorkloadAnswer:
        if not answer.may_go_last:
            return answer
        node = held.hold.spec.node
        earlier = await neighbors.on(node, is_tied=answer.is_tied)
        now = self._core.cluster.time.now()
        are_calls_arriving = self._neighbors.are_calls_arriving(node)
        last = plan_last_place(
            held.hold, answer, held.inputs, earlier, now, are_calls_arriving=are_calls_arriving
        )
        return answer._replace(last=last)

    def _holds_of(self, workload: Key) -> list[EvictionHold]:
        """Return the records that still concern a workload, and forget the others."""
        names = self._records.get(workload, set())
        found = (self._holds.get(workload.namespace, name) for name in sorted(names))
        holds = [hold for hold in found if hold and concerns_workload(hold)]
        names.intersection_update(hold.metadata.name for hold in holds)
        return holds

    async def _read_inputs(self, hold: EvictionHold) -> HoldInputs:
        waits, key = self._core.wait_checker, Key(hold.metadata.namespace, hold.spec.pod.name)
        pod = await waits.pods.get(key, hold.spec.pod.uid) if hold.is_open else None
        return await waits.inputs(key, pod)

    def _replica(self, pod: CachedPod, doubtful: Collection[str]) -> Replica:
        is_doubtful, since = pod.uid in doubtful, self._unready.since(pod)
        is_available = pod.value.health.is_ready and not (is_doubtful or self._is_leaving(pod))
        return Replica(pod.key.name, pod.uid, is_available, template_of(pod), since, is_doubtful)

    def _is_leaving(self, pod: CachedPod) -> bool:
        namespace, waits = pod.key.namespace, self._core.wait_checker
        if pod.value.health.is_deleted or waits.has_disruption_started(namespace, pod.uid):
            return True
        return self._is_replaced_by_surge(pod) and self._may_have_begun_surge(pod)

    def _may_have_begun_surge(self, pod: CachedPod) -> bool:
        """A replacement can outlast the Eviction in which surge has started it."""
        waits = self._core.wait_checker
        if self._has_replacement(pod) or not waits.replacements.is_complete:
            return True
        eviction = waits.unfinished_eviction(pod.key.namespace, pod.uid)
        return eviction is not None and SURGE_RESPONDER in started_responders(eviction)

    def _has_replacement(self, pod: CachedPod) -> bool:
        """One that has just become surplus counts too, so that it is not taken for a replica."""
        surge = self._core.wait_checker.replacements.of(workload_key(pod))
        return pod.uid in surge.replaced or (bool(surge.surplus) and pod.uid not in surge.surplus)

    def _is_removed_by_surge(self, pod: CachedPod) -> bool:
        """Whether the workload lacks no pod without this one."""
        surplus = self._core.wait_checker.replacements.of(workload_key(pod)).surplus
        return pod.uid in surplus or self._is_replaced_by_surge(pod)

    def _is_surged(self, pod: CachedPod) -> bool:
        """The next drain of an only pod can begin before the last one's surge has been undone."""
        hold = self._holds.get(pod.key.namespace, pod.uid)
        if hold is None:
            return False
        is_only_pod = self._core.wait_checker.sizes_without_surge.get(workload_key(pod)) == 1
        return hold.status.workload.is_surged or (is_only_pod and self._has_replacement(pod))

    def _is_replaced_by_surge(self, pod: CachedPod) -> bool:
        """Whether the policy has asked for a surge, and the owner still wants only this pod."""
        if not self._is_surged(pod):
            return False
        key = workload_key(pod)
        without_surge = self._core.wait_checker.sizes_without_surge.get(key)
        return not wants_several(self._owners.answer(key), without_surge)

    def _applicant(
        self,
        pod: CachedPod,
        held: HeldPod,
        pdbs: Sequence[Pdb],
        tie: Tie,
        now: datetime,
    ) -> Applicant:
        return Applicant(
            pod.key.name,
            pod.uid,
            wants_turn(held.hold, held.inputs, now),
            last_turn_call(held.hold.status, now),
            has_pdb=bool(pdbs_for_pod(pod_for_pdb_check(pod), pdbs)),
            first_call=held.hold.metadata.creation_timestamp,
            at_most=availability_limit(held.inputs),
            most_ready=held.hold.status.workload.ready,
            tied_to=tie.node,
            awaits_neighbors=tie.awaits_neighbors,
        )

    def _turn_of(
        self, key: Key, holds: list[EvictionHold], available: Collection[str], now: datetime
    ) -> WorkloadTurn:
        """Return a copy of the workload's turns, with the stored ones that it lacks.

        Those are an earlier leader's, or were given to a pod that has become ready since.
        """
        turn = deepcopy(self._turns.get(key)) or WorkloadTurn(key.name)
        unknown = [
            (hold, time)
            for hold in holds
            if (time := hold.status.workload.turn_time) and is_recent(LAPSE_TIME, time, now)
            if hold.spec.pod.uid in available and not turn.has_turn(hold.spec.pod.uid, now)
        ]
        for hold, time in unknown:
            pod = hold.spec.pod
            turn.note_yes(pod.name, pod.uid, last_turn_call(hold.status, now), now)
            turn.take(pod.name, pod.uid, time)
        return turn

    async def _store(self, key: Key, plan: Plan, causes: Sequence[str] = ()) -> bool:
        """Return False if slow writes have left some out, so that the next turns need not wait."""
        takes_turns = any(each.protection is Protection.TURNS for each in plan.answers.values())
        next_pass = monotonic() + _RESYNC.total_seconds()
        for write in self._writes(key, plan, causes):
            await write
            if takes_turns and monotonic() >= next_pass:
                return False
        return True

    def _writes(self, key: Key, plan: Plan, causes: Sequence[str]) -> Iterator[Awaitable[object]]:
        workload, places, can_ask = plan.workload, self._places[key], self._owners.can_ask(key)
        evicted = taken_places(key.name, self._holds_of(key), {e.uid for e in workload.replicas})
        places.note_replacements(workload, evicted)
        for uid in sorted(plan.answers, key=plan.urgency):
            yield self._publish(plan.called[uid], plan.answers[uid].with_causes(causes), plan.time)
        change = partial(places.recovered, workload=workload, can_ask=can_ask)
        if evicted and (virtual_pods := virtual_cluster_pods(key, self._core.view.pods)):
            change = partial(record_recovery, pods=virtual_pods)
        yield from (self._holds.update(hold, change) for hold in evicted)

    async def _publish(self, held: HeldPod, answer: WorkloadAnswer, now: datetime) -> None:
        def change(hold: EvictionHold) -> EvictionHold:
            """After a slow write's conflict, a turn would be about to lapse when it is stored."""
            is_late = hold is not held.hold and self._core.cluster.time.now() - now >= _RESYNC
            is_useless = is_late and answer.has_turn
            return hold if is_useless else record_answer(hold, answer, held.inputs, now)

        before, after = await self._holds.update(held.hold, change)
        has_new_problem = after.status.workload.problem and not before.status.workload.problem
        has_new_neighbor = _awaited_pod(after) and not _awaited_pod(before)
        goes_last = answer.protection in _ONLY_GOING_LAST and has_new_neighbor
        is_surged = answer.protection is Protection.SURGE  # surge has its own Events
        if goes_last or (answer.problem and has_new_problem and not is_surged):
            pod = pod_reference(after.metadata.namespace, after.spec.pod)
            self._core.wait_checker.events.held(
                f"The eviction is held: {after.status.reason}.", pod
            )


def _awaits_turn(hold: EvictionHold) -> bool:
    answer = hold.status.workload
    return hold.is_open and answer.takes_turns and bool(answer.problem)


def _is_serving(pod: CachedPod) -> bool:
    return pod.value.health.is_ready and not pod.value.health.is_deleted


def _awaited_pod(hold: EvictionHold) -> str:
    last = hold.status.workload.last
    return last.after if last else ""
