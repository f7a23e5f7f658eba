"""Plans the next write for a Deployment whose pods are being replaced. Pure.

A surge adds one replica for each requested pod, and removes them again once the new pods are
available. The :class:`Surge` is stored before the writes that follow from it, so a new leader
plans the same next write after a crash at any point.

On scale-down, a ReplicaSet deletes unscheduled, pending and unready pods first, then those with the
lowest ``controller.kubernetes.io/pod-deletion-cost``, then those on the most crowded node, then the
youngest (``ActivePodsWithRanks``, pkg/controller/controller_utils.go, Kubernetes 1.37.2). So the
deletion cost selects a ready pod only while all other pods are ready too.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Final

from msgspec.structs import replace

from controller.add_ons.surge.causes import (
    find_failures,
    find_obstacles,
    find_stuck_rollout,
    find_unready_sibling,
)
from controller.add_ons.surge.events import describe_kept_replicas
from controller.add_ons.surge.field_owners import FieldOwner
from controller.add_ons.surge.handover import (
    count_extra_pods,
    has_error,
    keep_starting_replacements,
    leave_to_eviction,
    pods_that_may_keep_replicas,
)
from controller.add_ons.surge.keda import ScaledObject, SetMinReplicaCount, hpa_min_replicas
from controller.add_ons.surge.model import (
    FIRST_TO_GO,
    Deployment,
    OriginalPods,
    PodToReplace,
    Replacement,
    ReplacementPhase,
    ReplacementProblem,
    Replica,
    ReplicaOverride,
    SaveSurgeState,
    SetDeletionCost,
    SetMinReplicas,
    SetReplicas,
    Surge,
    SurgeInputs,
    SurgePlan,
    Write,
)
from controller.add_ons.surge.pdbs import resolve_count, violated_pdb
from controller.add_ons.surge.recount import keep_pod_for_recount, without_recount_pod
from controller.add_ons.surge.rollouts import lowest_safe_replicas

_LAST_TO_GO: Final = "2147483647"
"""The deletion cost of a held pod, so that another client's scale-down takes its replacement."""
_MIN_RETRY_DELAY: Final = timedelta(minutes=1)
_MAX_RETRY_DELAY: Final = timedelta(minutes=10)
_SCALE_DOWN_TIMEOUT: Final = timedelta(minutes=1)
"""How long a handover waits for the deletion of surplus pods."""
_DELETION_TIME: Final = timedelta(seconds=10)
"""How long a scale-down may take to reach the ReplicaSet that is to delete a pod."""
_ARGO_CD_MANAGER: Final = "argocd-controller"


def plan(inputs: SurgeInputs) -> SurgePlan:
    """Plan the next write for a Deployment, and the status of its requested pods."""
    surge, deployment, turns, now, timeout = inputs
    if surge is None and not turns:
        return SurgePlan(None)
    before = _adopt_live_replica_counts(surge, deployment)
    if scaled_object := deployment.scaled_object:
        before = _adopt_live_min_replica_count(before, scaled_object)
    if surge:
        before = _keep_replicas_for_new_minimum(surge, before, deployment)
    awaited = before.pods_left_to_eviction & {
        *deployment.evictable_pods,
        *(turn.pod for turn in turns),
    }
    removable = {pod.uid for pod in deployment.pods} - awaited
    active = _active_turns(before, deployment, [turn for turn in turns if turn.pod in removable])
    requested = [turn.pod for turn in active]
    after = _drop_obsolete_replacements(
        without_recount_pod(before), deployment, {*requested, *awaited}
    )
    after = _drop_failures_to_retry(after, active, now)
    after = _make_room_for_rollout(after, deployment)
    stuck_rollout = find_stuck_rollout(after, deployment, active, now, timeout)
    obstacles = find_obstacles(after, deployment, active, stuck_rollout, now)
    after, obstacles = _start_replacements(after, deployment, requested, obstacles, now)
    after = _apply_holds(after, deployment, active, now)
    failures = find_failures(after, deployment, active, now, timeout)
    after = _give_up(after, failures.causes, now)
    keepers = pods_that_may_keep_replicas(before, deployment, turns)
    after = keep_starting_replacements(
        before, after, deployment, keepers, obstacles | failures.causes, now
    )
    after = _mark_surplus_pods(before, after, deployment, now)
    after = _keep_needed_surplus(after, deployment, now)
    after = leave_to_eviction(after, deployment, now)
    after, blocked = _mark_replaced_pods_for_removal(after, deployment)
    after, kept = _set_replica_counts(after, deployment, requested)
    after = _set_minimums(after, deployment, kept)
    after = _finish_scale_down(after, deployment)
    causes = obstacles | _stored_causes(after, deployment, requested)
    leaving = {t.pod: causes[t.pod] for t in active if t.pod in causes and not t.keeps_turn}
    leaving |= _unremovable_pods(after, deployment, turns)
    stored, recount_pod = keep_pod_for_recount(before, after, deployment, now)
    write = next(_pending_writes(surge, stored, deployment, recount_pod), None)
    failure, last = failures.costly or (stuck_rollout if active else None), deployment.last_failure
    is_known = failure and last and failure.reason is last.reason
    return SurgePlan(
        write,
        progress={
            turn.pod: blocked.get(turn.pod)
            or _kept_replicas_message(turn, kept, deployment)
            or _progress_message(turn, ahead, causes.get(turn.pod), after, deployment)
            for ahead, turn in enumerate(_in_replacement_order(turns, after, causes))
        },
        given_up={} if _is_removing_surplus(after, deployment, now) else leaving,
        # Remembered any earlier, the failure would look like a repeat of itself.
        failure=failure if not is_known and isinstance(write, SaveSurgeState | None) else None,
        kept_replicas=kept,
    )


def _adopt_live_replica_counts(surge: Surge | None, deployment: Deployment) -> Surge:
    """Update the replica counts to restore and, between surges, the set of original pods."""
    surge = surge or Surge(ReplicaOverride.from_replicas(deployment.replicas))
    minimum = surge.minimum
    if autoscaler := deployment.autoscaler:
        minimum = _adopt_live_minimum(minimum, autoscaler.minimum, autoscaler.minimum_owners)
    replicas = surge.replicas.adopt_live_replicas(deployment.replicas)
    is_idle = not surge.marked_pods and replicas.users == deployment.replicas
    if is_idle:
        baseline = OriginalPods.from_pods(deployment.pods)
        surge = replace(surge, baseline=baseline, replica_set=deployment.only_replica_set)
    return replace(surge, replicas=replicas, minimum=minimum)


def _adopt_live_min_replica_count(surge: Surge, scaled_object: ScaledObject) -> Surge:
    """Update the ScaledObject's minimum to restore, and the one of its HPA that follows from it."""
    stored = surge.min_replica_count if surge.scaled_object == scaled_object.name else None
    count = _adopt_live_minimum(stored, scaled_object.minimum, scaled_object.minimum_owners)
    minimum = surge.minimum
    if minimum and scaled_object.owns_autoscaler:
        # KEDA may copy a raised value to the HPA late, which would look like a user's change.
        minimum = replace(minimum, users=hpa_min_replicas(count.users))
    # Surge's own write takes the field from all other managers.
    owners = scaled_object.minimum_owners or (surge.min_replica_count_owners if stored else ())
    return replace(
        surge,
        minimum=minimum,
        scaled_object=scaled_object.name,
        min_replica_count=count,
        min_replica_count_owners=owners,
    )


def _adopt_live_minimum(
    stored: ReplicaOverride | None, live: int, owners: Collection[FieldOwner]
) -> ReplicaOverride:
    """Make the ``live`` minimum the one to restore, if another client has set it.

    A server-side apply of the value that surge has set changes only the field's ``owners``. Surge's
    own write took the field from all of them, so one that owns a raised value has applied it since.
    Argo CD does not count: it applies an ignored field's live value, and reports other drift.
    """
    is_applied = any(o.operation == "Apply" and o.manager != _ARGO_CD_MANAGER for o in owners)
    if stored is None or (is_applied and live != stored.users):
        return ReplicaOverride.from_replicas(live)
    return stored.adopt_live_replicas(live)


def _keep_replicas_for_new_minimum(stored: Surge, adopted: Surge, deployment: Deployment) -> Surge:
    """Keep the added replicas that a user's higher minimum needs. The HPA would add them again."""
    old, new = stored.minimum, adopted.minimum
    if not (old and new and new.users > old.users):
        return adopted
    users = max(adopted.replicas.users, min(new.users, deployment.replicas))
    return replace(adopted, replicas=replace(adopted.replicas, users=users))


def _active_turns(
    surge: Surge, deployment: Deployment, turns: Sequence[PodToReplace]
) -> list[PodToReplace]:
    """Leave out the held pods, except ready ones whose replacement no other pod could use."""
    running = surge.pod_uids(ReplacementPhase.ADDING, ReplacementPhase.LEAVING)
    running &= {pod.uid for pod in deployment.pods if pod.is_ready}
    started = {each.pod for each in surge.replacements}
    waiting = sum(not turn.hold and turn.pod not in started for turn in turns)
    kept = [turn for turn in turns if turn.hold and turn.pod in running][waiting:]
    return [turn for turn in turns if not turn.hold or turn in kept]


def _drop_obsolete_replacements(
    surge: Surge, deployment: Deployment, requested: Collection[str]
) -> Surge:
    """Stop replacing the pods that are gone or whose eviction is no longer requested."""
    existing = {pod.uid for pod in deployment.pods}
    kept = tuple(
        each
        for each in surge.replacements
        if each.pod in existing
        and (each.pod in requested or each.phase is ReplacementPhase.SURPLUS)
    )
    surge = replace(surge, replacements=kept)
    # A pod that survived the scale-down needs another round: another pod was deleted instead.
    has_survived = len(existing) <= deployment.replicas or (
        deployment.is_rolling_out and not surge.has_available_replacements(deployment)
    )
    if has_survived and deployment.replicas == surge.replicas.wanted:
        return _change_replacement_phase(surge, ReplacementPhase.LEAVING, ReplacementPhase.ADDING)
    return surge


def _drop_failures_to_retry(surge: Surge, turns: Sequence[PodToReplace], now: datetime) -> Surge:
    """Forget a failure after as much time as the turn had taken, if the pod keeps its turn."""
    starts = {turn.pod: turn.since for turn in turns if turn.keeps_turn}
    due = set()
    for each in surge.replacements_in_phases(ReplacementPhase.GIVEN_UP):
        if start := starts.get(each.pod):
            delay = min(max(each.since - start, _MIN_RETRY_DELAY), _MAX_RETRY_DELAY)
            if now - each.since >= delay:
                due.add(each.pod)
    return _drop_replacements(surge, due)


def _make_room_for_rollout(surge: Surge, deployment: Deployment) -> Surge:
    """Give up the replicas that find no node during a rollout. Their pods await the rollout.

    Each added replica raises the number of pods that the rollout must keep available. On full
    nodes, it could then delete no old pod to make room for a new one.
    """
    if not (deployment.is_rolling_out and any(pod.scheduling_error for pod in deployment.pods)):
        return surge
    placed = max(count_extra_pods(surge, deployment), 0)
    unplaced = surge.replacements_in_phases(ReplacementPhase.ADDING)[placed:]
    return _drop_replacements(surge, [each.pod for each in unplaced])


def _start_replacements(
    surge: Surge,
    deployment: Deployment,
    requested: Sequence[str],
    obstacles: dict[str, ReplacementProblem],
    now: datetime,
) -> tuple[Surge, dict[str, ReplacementProblem]]:
    """Run the replacements that have room and no obstacle. Also return all obstacles."""
    surge = _drop_replacements(surge, obstacles)
    if deployment.autoscaler and (room := deployment.autoscaler.maximum - surge.replicas.users) > 0:
        excess = surge.replacements_in_phases(ReplacementPhase.ADDING)[room:]
        surge = _drop_replacements(surge, [each.pod for each in excess])
    pods = {pod.uid: pod for pod in deployment.pods}
    unstarted = pods.keys() - {each.pod for each in surge.replacements} - obstacles.keys()
    waiting = [pods[uid] for uid in requested if uid in unstarted]
    new = [
        _new_replacement(pod, now) for pod in _pods_within_surge_limit(surge, deployment, waiting)
    ]
    started = replace(surge, replacements=(*surge.replacements, *new))
    if sibling := find_unready_sibling(started, deployment):
        blocked = surge.pod_uids(ReplacementPhase.ADDING) | {pod.uid for pod in waiting}
        return _drop_replacements(surge, blocked), obstacles | dict.fromkeys(blocked, sibling)
    return started, obstacles


def _pods_within_surge_limit(
    surge: Surge, deployment: Deployment, waiting: Sequence[Replica]
) -> Iterator[Replica]:
    """Yield the waiting pods that ``maxSurge`` and the autoscaler leave room for."""
    if deployment.rollout or surge.departing_pods:
        return  # a scale-up would cancel the scale-down that is in progress
    original, autoscaler = surge.replicas.users, deployment.autoscaler
    limit = max(resolve_count(deployment.max_surge, original), 1)
    adding = len(surge.replacements_in_phases(ReplacementPhase.ADDING))
    for pod in sorted(waiting, key=lambda pod: pod.is_ready):
        # An unready pod cannot wait for a slot, because the pods that hold the slots wait for it.
        has_slot = adding < (limit if pod.is_ready else 2 * limit)
        if has_slot and (autoscaler is None or original + adding < autoscaler.maximum):
            adding += 1
            yield pod


def _apply_holds(
    surge: Surge, deployment: Deployment, turns: Sequence[PodToReplace], now: datetime
) -> Surge:
    """Suspend the replacements of held pods, with their timeouts, and resume the others."""
    held = {turn.pod for turn in turns if turn.hold} | surge.pods_left_to_eviction
    is_scale_down_pending = deployment.replicas > surge.replicas.wanted

    def updated(each: Replacement) -> Replacement:
        if each.pod not in held and each.held_since:
            since = each.since + (now - each.held_since)
            return replace(each, since=since, held_since=None, trouble=None)
        if each.pod in held and (each.phase is ReplacementPhase.ADDING or is_scale_down_pending):
            return replace(each, phase=ReplacementPhase.ADDING, held_since=each.held_since or now)
        return each

    return replace(surge, replacements=tuple(map(updated, surge.replacements)))


def _give_up(surge: Surge, causes: Mapping[str, ReplacementProblem], now: datetime) -> Surge:
    def updated(each: Replacement) -> Replacement:
        if each.pod not in causes:
            return each
        phase = ReplacementPhase.GIVEN_UP
        return replace(each, phase=phase, trouble=causes[each.pod], since=now, held_since=None)

    return replace(surge, replacements=tuple(map(updated, surge.replacements)))


def _mark_surplus_pods(before: Surge, after: Surge, deployment: Deployment, now: datetime) -> Surge:
    """Mark the new pods that are no longer needed, so that the scale-down deletes those.

    Left alone, a ReplicaSet would start with the most crowded node, often the drained one.
    """
    pods = deployment.pods
    replacing = after.pod_uids(ReplacementPhase.ADDING, ReplacementPhase.LEAVING)
    excess = len(pods) - after.replicas.users - len(replacing)
    # A rollout also has excess pods. Count only those that this surge is responsible for.
    abandoned = before.marked_pods & {pod.uid for pod in pods}
    abandoned -= _surplus_kept_by_rollout(before, deployment, now)
    added = deployment.replicas - after.replicas.users - len(replacing)
    count = max(min(excess, max(len(abandoned - replacing), added)), 0)
    candidates = sorted(
        (pod for pod in pods if after.is_new_pod(pod) and pod.uid not in replacing),
        key=lambda pod: (bool(pod.scheduling_error), has_error(pod), pod.created, pod.uid),
        reverse=True,
    )
    candidates.sort(key=lambda pod: (pod.is_ready, pod.is_held))
    stored = {each.pod: each for each in before.replacements}
    surplus = {}
    for pod in candidates[:count]:
        replacement = stored.get(pod.uid) or _new_replacement(pod, now)
        if replacement.phase is not ReplacementPhase.SURPLUS:
            replacement = replace(replacement, since=now, trouble=None, held_since=None)
        surplus[pod.uid] = replace(replacement, phase=ReplacementPhase.SURPLUS)
    kept = [each for each in after.replacements if each.phase is not ReplacementPhase.SURPLUS]
    kept = [each for each in kept if each.pod not in surplus]
    return replace(after, replacements=(*kept, *surplus.values()))


def _surplus_kept_by_rollout(surge: Surge, deployment: Deployment, now: datetime) -> set[str]:
    """Return the surplus pods that stay, because the scale-down has shrunk another ReplicaSet."""
    if not deployment.is_rolling_out:
        return set()
    surplus = surge.replacements_in_phases(ReplacementPhase.SURPLUS)
    return {each.pod for each in surplus if now - each.since >= _DELETION_TIME}


def _keep_needed_surplus(surge: Surge, deployment: Deployment, now: datetime) -> Surge:
    """Hold the surplus pods that a policy or a PDB needs, unless their replicas are gone."""
    surplus = surge.pod_uids(ReplacementPhase.SURPLUS)
    held = deployment.held_pods
    needed = surplus & held
    if violated_pdb(
        deployment.margins, (surplus - needed) | surge.pod_uids(ReplacementPhase.LEAVING)
    ):
        needed |= surplus & {pod.uid for pod in deployment.pods if pod.is_ready}
    room = deployment.replicas - surge.replicas.users - len(surge.pod_uids(ReplacementPhase.ADDING))
    kept = sorted(needed, key=lambda uid: (uid not in held, uid))[: max(room, 0)]
    updated = (
        replace(e, held_since=(e.held_since or now) if e.pod in kept else None)
        if e.pod in surplus
        else e
        for e in surge.replacements
    )
    return replace(surge, replacements=tuple(updated))


def _mark_replaced_pods_for_removal(
    surge: Surge, deployment: Deployment
) -> tuple[Surge, dict[str, str]]:
    """Move the pods being replaced to Leaving once all others are available and the PDBs allow it.

    Also return a message for each pod that only a PDB keeps.
    """
    adding, leaving = ReplacementPhase.ADDING, ReplacementPhase.LEAVING
    # A scale-down that has been written cannot be taken back.
    is_written = deployment.replicas <= surge.replicas.wanted
    written = surge.pod_uids(leaving) if is_written else set()
    if surge.has_available_replacements(deployment):
        surge = _change_replacement_phase(surge, adding, leaving)
    if not (pdb := violated_pdb(deployment.margins, surge.departing_pods)):
        return surge, {}
    # The ready pods have the same deletion cost, so either all of them go or none.
    blocked = (surge.pod_uids(leaving) - written) & {p.uid for p in deployment.pods if p.is_ready}
    updated = (replace(e, phase=adding) if e.pod in blocked else e for e in surge.replacements)
    message = f"a replacement is ready, but PodDisruptionBudget {pdb} needs more healthy pods"
    return replace(surge, replacements=tuple(updated)), dict.fromkeys(blocked, message)


def _set_replica_counts(
    surge: Surge, deployment: Deployment, requested: Collection[str]
) -> tuple[Surge, int]:
    """Derive the Deployment's ``replicas``. Also return how many of them only a rollout keeps."""
    safe = min(deployment.replicas, _min_safe_replicas(surge, deployment, requested))
    needed = max(_needed_replicas(surge, deployment), safe)
    wanted = lowest_safe_replicas(deployment, needed)
    replicas = surge.replicas.with_pending_scale(deployment.replicas, wanted)
    return replace(surge, replicas=replicas), wanted - needed


def _set_minimums(surge: Surge, deployment: Deployment, kept: int) -> Surge:
    """Derive the minimums that keep an autoscaler from removing the added and ``kept`` replicas."""
    needed = surge.replicas.wanted if kept else _needed_replicas(surge, deployment)
    is_needed = (kept or _extra_replicas(surge)) and deployment.may_raise_minimum
    raised = needed if is_needed else 0
    if (minimum := surge.minimum) and (autoscaler := deployment.autoscaler):
        min_replicas = min(max(minimum.users, raised), autoscaler.maximum)
        surge = replace(surge, minimum=minimum.with_pending_scale(autoscaler.minimum, min_replicas))
    if scaled_object := deployment.scaled_object:
        surge = _set_min_replica_count(surge, scaled_object, raised)
    return surge


def _set_min_replica_count(surge: Surge, scaled_object: ScaledObject, raised: int) -> Surge:
    """Derive the ScaledObject's ``minReplicaCount``, which may not exceed its maximum."""
    count = surge.min_replica_count or ReplicaOverride.from_replicas(scaled_object.minimum)
    raised = min(raised, scaled_object.maximum)
    wanted = raised if raised > hpa_min_replicas(count.users) else count.users
    return replace(surge, min_replica_count=count.with_pending_scale(scaled_object.minimum, wanted))


def _finish_scale_down(surge: Surge, deployment: Deployment) -> Surge:
    """Forget the raised counts once the extra pods are gone.

    The state can outlast a scale-down by minutes. An autoscaler or a user that then returns to a
    raised count must not look like a write that surge has yet to make.
    """
    has_extra_pods = len(deployment.pods) > deployment.replicas
    if has_extra_pods or any(_scaling_writes(surge, deployment)):
        return surge

    def finished(count: ReplicaOverride) -> ReplicaOverride:
        return replace(count, previous=count.wanted) if count.previous > count.wanted else count

    return replace(
        surge,
        replicas=finished(surge.replicas),
        minimum=surge.minimum and finished(surge.minimum),
        min_replica_count=surge.min_replica_count and finished(surge.min_replica_count),
    )


def _extra_replicas(surge: Surge) -> int:
    return len(surge.marked_pods - surge.departing_pods)


def _needed_replicas(surge: Surge, deployment: Deployment) -> int:
    needed = surge.replicas.users + _extra_replicas(surge)
    if deployment.autoscaler:
        return max(min(needed, deployment.autoscaler.maximum), surge.replicas.users)
    return needed


def _min_safe_replicas(surge: Surge, deployment: Deployment, requested: Collection[str]) -> int:
    """Return the lowest replica count that deletes no unready pod that is original or held."""
    unready = [pod for pod in deployment.pods if not pod.is_ready]
    if any(pod.is_held for pod in unready):
        return len(deployment.pods) - sum(pod.uid in surge.departing_pods for pod in unready)
    if all(surge.is_new_pod(pod) or pod.uid in requested for pod in unready):
        return 0
    marked = surge.marked_pods
    return len(deployment.pods) - sum(pod.uid in marked for pod in unready)


def _stored_causes(
    surge: Surge, deployment: Deployment, requested: Collection[str]
) -> dict[str, ReplacementProblem]:
    """Return why replacements failed, and why requested surplus pods cannot be deleted."""
    causes = {each.pod: each.trouble for each in surge.replacements if each.trouble}
    if sibling := find_unready_sibling(surge, deployment):
        surplus = surge.pod_uids(ReplacementPhase.SURPLUS)
        causes |= dict.fromkeys(surplus.intersection(requested), sibling)
    return causes


def _unremovable_pods(
    surge: Surge, deployment: Deployment, turns: Sequence[PodToReplace]
) -> dict[str, ReplacementProblem]:
    """Return the pods to hand over whatever their PDBs say, because trying again gains nothing."""
    left, surplus = surge.pods_left_to_eviction, surge.pod_uids(ReplacementPhase.SURPLUS)
    causes = {e.pod: e.trouble for e in surge.replacements if e.trouble and e.pod in left}
    causes |= {uid: cause for uid, cause in deployment.refusals.items() if uid in surplus}
    return {turn.pod: causes[turn.pod] for turn in turns if turn.pod in causes}


def _is_removing_surplus(surge: Surge, deployment: Deployment, now: datetime) -> bool:
    """Whether a handover must wait: an eviction now would let a misplaced pod survive."""
    is_scaling_down = len(deployment.pods) > surge.replicas.wanted
    return is_scaling_down and bool(recent_surplus(surge, now))


def recent_surplus(surge: Surge, now: datetime) -> set[str]:
    """Return the surplus pods whose deletion is still worth waiting for."""
    surplus = surge.replacements_in_phases(ReplacementPhase.SURPLUS)
    return {each.pod for each in surplus if now - each.since < _SCALE_DOWN_TIMEOUT}


def _pending_writes(
    before: Surge | None, after: Surge, deployment: Deployment, recount_pod: str | None
) -> Iterator[Write]:
    pods = {pod.uid: pod for pod in deployment.pods}
    marked = after.marked_pods | {recount_pod}
    for each in before.replacements if before else ():
        pod = pods.get(each.pod)
        if pod and pod.uid not in marked and each.cost != pod.cost in (FIRST_TO_GO, _LAST_TO_GO):
            yield SetDeletionCost(pod.uid, pod.name, each.cost)
    scaling = list(_scaling_writes(after, deployment))
    if not after.replacements and not scaling and deployment.replicas == after.replicas.users:
        if before is not None:
            yield SaveSurgeState(None)
        return
    if after != before:
        yield SaveSurgeState(after)
    for each in after.replacements:
        # Mark early: the ReplicaSet controller may see a new replica count before an annotation.
        cost = _LAST_TO_GO if each.held_since or each.pod == recount_pod else FIRST_TO_GO
        if each.pod in marked and pods[each.pod].cost != cost:
            yield SetDeletionCost(each.pod, each.name, cost)
    yield from scaling


def _scaling_writes(surge: Surge, deployment: Deployment) -> Iterator[Write]:
    """Yield the scaling writes from the top down, so that no controller reverts the next one.

    Surge also writes an HPA that KEDA owns, so that it need not wait for KEDA to do the same.
    """
    scaled_object, count = deployment.scaled_object, surge.min_replica_count
    if scaled_object and count and scaled_object.minimum != count.wanted:
        yield SetMinReplicaCount(scaled_object.name, scaled_object.version, count.wanted)
    autoscaler, minimum = deployment.autoscaler, surge.minimum
    if autoscaler and minimum and autoscaler.minimum != minimum.wanted:
        yield SetMinReplicas(minimum.wanted)
    if deployment.replicas != surge.replicas.wanted:
        yield SetReplicas(surge.replicas.wanted)


_PHASE_MESSAGES: Final = {
    ReplacementPhase.LEAVING: "a replacement is ready, and the pod is about to be deleted",
    ReplacementPhase.SURPLUS: "the pod is surplus and about to be deleted",
}


def _in_replacement_order(
    turns: Sequence[PodToReplace], surge: Surge, obstructed: Collection[str]
) -> list[PodToReplace]:
    """Put the running replacements first, whatever their age, and those that cannot start last."""
    running = surge.marked_pods

    def rank(turn: PodToReplace) -> int:
        if turn.pod in running:
            return 0
        return 2 if turn.hold or turn.pod in obstructed else 1

    return sorted(turns, key=rank)


def _kept_replicas_message(turn: PodToReplace, kept: int, deployment: Deployment) -> str:
    """Say why the pod's PDB stays closed, if it expects a replica that only a rollout keeps."""
    if not (kept and turn.keeps_turn) or turn.hold:
        return ""
    refusal = f"PodDisruptionBudget {turn.refusing_pdb} would refuse the eviction"
    return f"{refusal}; {describe_kept_replicas(deployment.key, kept)}"


def _progress_message(
    turn: PodToReplace,
    ahead: int,
    cause: ReplacementProblem | None,
    surge: Surge,
    deployment: Deployment,
) -> str:
    phase = next((each.phase for each in surge.replacements if each.pod == turn.pod), None)
    if turn.pod not in surge.departing_pods and (turn.hold or phase is ReplacementPhase.SURPLUS):
        return turn.hold or "the pod is surplus, but its PodDisruptionBudget needs it"
    if cause:
        refusal = f"PodDisruptionBudget {turn.refusing_pdb} would refuse the eviction"
        outlook = (
            "and surge cannot help" if deployment.exclusive_volume else "so surge will try again"
        )
        action = f"{refusal}, {outlook}" if turn.keeps_turn else "about to give up"
        return f"{action}: {cause.message}"
    if phase in _PHASE_MESSAGES:
        return _PHASE_MESSAGES[phase]
    if phase is ReplacementPhase.ADDING:
        return _replacement_progress(surge, deployment)
    if deployment.rollout:
        return f"waiting for the rollout of its Deployment: {deployment.rollout}"
    return f"queued; pods before it: {ahead}"


def _replacement_progress(surge: Surge, deployment: Deployment) -> str:
    if deployment.trouble:
        return f"waiting for a new pod: {deployment.trouble.message}"
    pending = [pod for pod in surge.pods_to_keep(deployment) if not pod.is_available]
    for pod in pending:
        if pod.scheduling_error:
            return f"waiting for {pod.name} to be scheduled: {pod.scheduling_error}"
        if pod.trouble and has_error(pod):
            return f"waiting for {pod.name} to become ready: {pod.trouble.message}"
    if pending:
        return f"waiting for {', '.join(pod.name for pod in pending)} to become ready"
    return "waiting for a new pod"


def _change_replacement_phase(surge: Surge, old: ReplacementPhase, new: ReplacementPhase) -> Surge:
    changed = (
        replace(each, phase=new) if each.phase is old and not each.held_since else each
        for each in surge.replacements
    )
    return replace(surge, replacements=tuple(changed))


def _drop_replacements(surge: Surge, pods: Collection[str]) -> Surge:
    kept = tuple(each for each in surge.replacements if each.pod not in pods)
    return replace(surge, replacements=kept)


def _new_replacement(pod: Replica, now: datetime) -> Replacement:
    return Replacement(pod=pod.uid, name=pod.name, since=now, cost=pod.cost)
