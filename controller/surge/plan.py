"""Plans the next write for a Deployment whose pods are being replaced. Pure.

A surge adds one replica for each requested pod, and removes them again once the new pods are
available. The :class:`Surge` is stored before the writes that follow from it, so a new leader
plans the same next write after a crash at any point.

On scale-down, a ReplicaSet deletes unscheduled, pending and unready pods first, then those with the
lowest ``controller.kubernetes.io/pod-deletion-cost``, then those on the most crowded node, then the
youngest (``ActivePodsWithRanks``, pkg/controller/controller_utils.go, Kubernetes 1.37.2). So the
deletion cost selects a ready pod only while all other pods are ready too.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from datetime import datetime, timedelta
from math import ceil
from typing import Final

from msgspec.structs import replace

from controller.surge.model import (
    FIRST_TO_GO,
    Deployment,
    FailureReason,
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
    SurgePlan,
    Write,
)

_MARKED: Final = (ReplacementPhase.ADDING, ReplacementPhase.LEAVING, ReplacementPhase.SURPLUS)
"""The phases in which a pod has the lowest deletion cost."""
_PLACEMENT_RULES: Final = ("anti-affinity", "topology spread")
"""Words in kube-scheduler's message that suggest that the old pod blocks its replacement. Other
causes, such as a lack of capacity, are waited out because a node autoscaler may resolve them."""
_CREATION_TIMEOUT: Final = timedelta(minutes=1)
"""How long the API server may reject new pods. Terminating pods still count against a quota."""
_SCALE_DOWN_TIMEOUT: Final = timedelta(minutes=1)
"""How long a handover waits for the deletion of surplus pods, which a rollout may prevent."""


def plan(
    surge: Surge | None,
    deployment: Deployment,
    turns: Sequence[PodToReplace],
    now: datetime,
    patience: timedelta,
) -> SurgePlan:
    """Plan the next write for ``deployment``, whose stored state is ``surge``.

    ``turns`` are the requested pods, oldest first. ``patience`` is how long a replacement may take
    to become available.
    """
    if surge is None and not turns:
        return SurgePlan(None)
    requested = [turn.pod for turn in turns]
    before = _adopt_live_replica_counts(surge, deployment)
    after = _drop_obsolete_replacements(before, deployment, requested)
    after = _start_replacements(after, deployment, requested, now)
    after = _fail_stuck_replacements(after, deployment, now, patience)
    after = _mark_surplus_pods(before, after, deployment, now)
    after = _mark_replaced_pods_for_removal(after, deployment)
    after = _set_replica_counts(after, deployment, requested)
    write = next(_pending_writes(surge, after, deployment), None)
    progress = {
        uid: _progress_message(uid, ahead, after, deployment) for ahead, uid in enumerate(requested)
    }
    return SurgePlan(write, progress, _pods_for_next_responder(after, deployment, requested, now))


def _adopt_live_replica_counts(surge: Surge | None, deployment: Deployment) -> Surge:
    """Update the replica counts to restore and, between surges, the set of original pods."""
    surge = surge or Surge(ReplicaOverride.from_replicas(deployment.replicas))
    minimum = surge.minimum
    if autoscaler := deployment.autoscaler:
        minimum = minimum or ReplicaOverride.from_replicas(autoscaler.minimum)
        minimum = minimum.adopt_live_replicas(autoscaler.minimum)
    replicas = surge.replicas.adopt_live_replicas(deployment.replicas)
    is_idle = not surge.replacements_in_phases(*_MARKED) and replicas.users == deployment.replicas
    baseline = OriginalPods.from_pods(deployment.pods) if is_idle else surge.baseline
    return replace(surge, replicas=replicas, minimum=minimum, baseline=baseline)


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
    # A pod that survived the scale-down needs another round: an unready pod was deleted instead.
    if len(existing) <= deployment.replicas == surge.replicas.wanted:
        return _change_replacement_phase(surge, ReplacementPhase.LEAVING, ReplacementPhase.ADDING)
    return surge


def _start_replacements(
    surge: Surge, deployment: Deployment, requested: Sequence[str], now: datetime
) -> Surge:
    """Start replacing the pods that ``maxSurge`` allows, or fail all waiting ones if blocked."""
    pods = {pod.uid: pod for pod in deployment.pods}
    unstarted = pods.keys() - {each.pod for each in surge.replacements}
    waiting = [pods[uid] for uid in requested if uid in unstarted]
    startable = _pods_within_surge_limit(surge, deployment, waiting)
    started = _add_replacements(surge, [_new_replacement(pod, now) for pod in startable])
    autoscaler, blocker = deployment.autoscaler, deployment.obstacle
    if autoscaler and autoscaler.maximum <= surge.replicas.users:
        message = f"its autoscaler allows no more than {autoscaler.maximum} replicas"
        blocker = ReplacementProblem(FailureReason.AUTOSCALER, message)
    if blocker := blocker or _unready_pod_problem(started, deployment):
        failed = [_failed_replacement(_new_replacement(pod, now), blocker) for pod in waiting]
        return _add_replacements(surge, failed)
    return started


def _pods_within_surge_limit(
    surge: Surge, deployment: Deployment, waiting: Sequence[Replica]
) -> Iterator[Replica]:
    """Yield the waiting pods that ``maxSurge`` and the autoscaler leave room for."""
    leaving = surge.replacements_in_phases(ReplacementPhase.LEAVING, ReplacementPhase.SURPLUS)
    if deployment.rollout or leaving:
        return  # a scale-up would cancel the scale-down that is in progress
    original, autoscaler = surge.replicas.users, deployment.autoscaler
    limit = _max_surge(deployment.max_surge, original)
    adding = len(surge.replacements_in_phases(ReplacementPhase.ADDING))
    for pod in sorted(waiting, key=lambda pod: pod.is_ready):
        # An unready pod cannot wait for a slot, because the pods that hold the slots wait for it.
        has_slot = adding < (limit if pod.is_ready else 2 * limit)
        if has_slot and (autoscaler is None or original + adding < autoscaler.maximum):
            adding += 1
            yield pod


def _max_surge(value: int | str, replicas: int) -> int:
    """Resolve ``maxSurge`` to at least one pod. Percentages round up, as in Kubernetes."""
    if isinstance(value, str):
        value = ceil(int(value.removesuffix("%")) * replicas / 100)
    return max(value, 1)


def _fail_stuck_replacements(
    surge: Surge, deployment: Deployment, now: datetime, timeout: timedelta
) -> Surge:
    """Give up on the replacements that cannot succeed or have timed out."""
    adding = surge.replacements_in_phases(ReplacementPhase.ADDING)
    # Each new pod that cannot be placed or created ends one replacement, the latest first.
    failures = list(_scheduling_conflicts(surge, deployment))
    if deployment.trouble and all(now - each.since >= _CREATION_TIMEOUT for each in adding):
        missing = surge.replicas.users - len(_pods_to_keep(surge, deployment))
        failures += [deployment.trouble] * missing
    if cause := _unready_pod_problem(surge, deployment) or _spread_violation(surge, deployment):
        failures = [cause] * len(adding)
    causes = {
        each.pod: _timeout_cause(surge, deployment)
        for each in adding
        if now - each.since >= timeout
    }
    causes |= {each.pod: cause for each, cause in zip(reversed(adding), failures, strict=False)}
    replacements = tuple(
        _failed_replacement(each, causes[each.pod]) if each.pod in causes else each
        for each in surge.replacements
    )
    return replace(surge, replacements=replacements)


def _unready_pod_problem(surge: Surge, deployment: Deployment) -> ReplacementProblem | None:
    """Return a problem if scaling down would delete an unready original pod by mistake."""
    for pod in () if deployment.rollout else _pods_to_keep(surge, deployment):
        if not pod.is_ready and not surge.is_new_pod(pod):
            message = f"pod {pod.name} is not ready, and scaling back down would delete it instead"
            return ReplacementProblem(FailureReason.NOT_READY, message)
    return None


def _scheduling_conflicts(surge: Surge, deployment: Deployment) -> Iterator[ReplacementProblem]:
    for pod in _pods_to_keep(surge, deployment):
        if any(rule in pod.scheduling_error for rule in _PLACEMENT_RULES):
            message = f"replacement {pod.name} cannot be scheduled: {pod.scheduling_error}"
            yield ReplacementProblem(FailureReason.UNSCHEDULABLE, message)


def _spread_violation(surge: Surge, deployment: Deployment) -> ReplacementProblem | None:
    """Return a problem if a new pod would violate ``maxSkew`` once the replaced pods are gone.

    The scheduler still counted the requested pods, so only their domains need another check.
    """
    marked = surge.pod_uids(*_MARKED)
    staying = _pods_to_keep(surge, deployment)
    for spread in deployment.spreads:
        if len(staying) < surge.replicas.users or spread.has_unscheduled_pods:
            continue  # a later replacement may still restore the balance
        domains = spread.domains
        counts = Counter(domain for uid, domain in domains.items() if uid not in marked)
        vacated = [domains[uid] for uid in surge.pod_uids(ReplacementPhase.ADDING) & domains.keys()]
        for pod in filter(surge.is_new_pod, staying):
            domain = domains.get(pod.uid, "")
            if any(counts[domain] - counts[each] > spread.max_skew for each in vacated):
                message = (
                    f"replacement {pod.name} was scheduled to {spread.key}={domain}, which would "
                    f"violate the topology spread constraint (maxSkew {spread.max_skew})"
                )
                return ReplacementProblem(FailureReason.UNSCHEDULABLE, message)
    return None


def _timeout_cause(surge: Surge, deployment: Deployment) -> ReplacementProblem:
    problems = [deployment.trouble] if deployment.trouble else []
    problems += [
        replace(pod.trouble, message=f"{pod.name}: {pod.trouble.message}")
        for pod in _pods_to_keep(surge, deployment)
        if pod.trouble
    ]
    if not problems:
        return ReplacementProblem(
            FailureReason.NOT_READY, "no replacement became available in time"
        )
    return replace(problems[0], message="; ".join(each.message for each in problems))


def _mark_surplus_pods(before: Surge, after: Surge, deployment: Deployment, now: datetime) -> Surge:
    """Mark the new pods that are no longer needed, so that the scale-down deletes those.

    Left alone, a ReplicaSet would start with the most crowded node, often the drained one.
    """
    pods = deployment.pods
    replacing = after.pod_uids(ReplacementPhase.ADDING, ReplacementPhase.LEAVING)
    excess = len(pods) - after.replicas.users - len(replacing)
    # A rollout also has excess pods. Count only those that this surge is responsible for.
    abandoned = before.pod_uids(*_MARKED) & {pod.uid for pod in pods}
    added = deployment.replicas - after.replicas.users - len(replacing)
    count = max(min(excess, max(len(abandoned - replacing), added)), 0)
    candidates = sorted(
        (pod for pod in pods if after.is_new_pod(pod) and pod.uid not in replacing),
        key=lambda pod: (bool(pod.scheduling_error), not pod.is_ready, pod.created, pod.uid),
        reverse=True,
    )
    stored = {each.pod: each for each in before.replacements}
    surplus = {}
    for pod in candidates[:count]:
        replacement = stored.get(pod.uid) or _new_replacement(pod, now)
        surplus[pod.uid] = replace(replacement, phase=ReplacementPhase.SURPLUS, trouble=None)
    kept = [each for each in after.replacements if each.phase is not ReplacementPhase.SURPLUS]
    kept = [each for each in kept if each.pod not in surplus]
    return replace(after, replacements=(*kept, *surplus.values()))


def _mark_replaced_pods_for_removal(surge: Surge, deployment: Deployment) -> Surge:
    """Move the pods being replaced to Leaving once enough others exist and all are available."""
    staying = _pods_to_keep(surge, deployment)
    if len(staying) < surge.replicas.users or not all(pod.is_available for pod in staying):
        return surge
    return _change_replacement_phase(surge, ReplacementPhase.ADDING, ReplacementPhase.LEAVING)


def _set_replica_counts(surge: Surge, deployment: Deployment, requested: Collection[str]) -> Surge:
    """Derive the Deployment's ``replicas`` and the autoscaler's ``minReplicas``."""
    adding = len(surge.replacements_in_phases(ReplacementPhase.ADDING))
    needed = surge.replicas.users + adding
    wanted = max(needed, min(deployment.replicas, _min_safe_replicas(surge, deployment, requested)))
    minimum = surge.minimum
    if minimum and deployment.autoscaler:
        # An autoscaler would remove the added replica at once.
        min_replicas = max(minimum.users, needed) if adding else minimum.users
        minimum = minimum.with_pending_scale(deployment.autoscaler.minimum, min_replicas)
    replicas = surge.replicas.with_pending_scale(deployment.replicas, wanted)
    return replace(surge, replicas=replicas, minimum=minimum)


def _min_safe_replicas(surge: Surge, deployment: Deployment, requested: Collection[str]) -> int:
    """Return the lowest replica count that deletes no unready original pod by mistake."""
    unready = [pod for pod in deployment.pods if not pod.is_ready]
    if all(surge.is_new_pod(pod) or pod.uid in requested for pod in unready):
        return 0
    marked = surge.pod_uids(*_MARKED)
    return len(deployment.pods) - sum(pod.uid in marked for pod in unready)


def _pods_for_next_responder(
    surge: Surge, deployment: Deployment, requested: Collection[str], now: datetime
) -> dict[str, ReplacementProblem]:
    """Return the pods to hand over to the next responder now, with the cause."""
    surplus = surge.replacements_in_phases(ReplacementPhase.SURPLUS)
    is_scaling_down = len(deployment.pods) > surge.replicas.wanted
    if is_scaling_down and any(now - each.since < _SCALE_DOWN_TIMEOUT for each in surplus):
        return {}  # an eviction before the scale-down would let a misplaced pod survive
    causes = {each.pod: each.trouble for each in surge.replacements if each.trouble}
    if cause := _unready_pod_problem(surge, deployment):
        causes |= {each.pod: cause for each in surplus if each.pod in requested}
    return causes


def _pending_writes(before: Surge | None, after: Surge, deployment: Deployment) -> Iterator[Write]:
    pods = {pod.uid: pod for pod in deployment.pods}
    marked = after.pod_uids(*_MARKED)
    for each in before.replacements if before else ():
        pod = pods.get(each.pod)
        if pod and pod.uid not in marked and pod.cost == FIRST_TO_GO != each.cost:
            yield SetDeletionCost(pod.uid, pod.name, each.cost)
    scaling = list(_scaling_writes(after, deployment))
    if not after.replacements and not scaling and deployment.replicas == after.replicas.users:
        if before is not None:
            yield SaveSurgeState(None)
        return
    if after != before:
        yield SaveSurgeState(after)
    for pod in deployment.pods:
        # Mark early: the ReplicaSet controller may see a new replica count before an annotation.
        if pod.uid in marked and pod.cost != FIRST_TO_GO:
            yield SetDeletionCost(pod.uid, pod.name, FIRST_TO_GO)
    yield from scaling


def _scaling_writes(surge: Surge, deployment: Deployment) -> Iterator[Write]:
    """Yield the scaling writes, the HPA's first so that it does not revert the Deployment's."""
    autoscaler, minimum = deployment.autoscaler, surge.minimum
    if autoscaler and minimum and autoscaler.minimum != minimum.wanted:
        yield SetMinReplicas(minimum.wanted)
    if deployment.replicas != surge.replicas.wanted:
        yield SetReplicas(surge.replicas.wanted)


_PHASE_MESSAGES: Final = {
    ReplacementPhase.LEAVING: "a replacement is ready, and the pod is about to be deleted",
    ReplacementPhase.SURPLUS: "the pod is surplus and about to be deleted",
    ReplacementPhase.GIVEN_UP: "removing the unused replacement",
}


def _progress_message(uid: str, ahead: int, surge: Surge, deployment: Deployment) -> str:
    phase = next((each.phase for each in surge.replacements if each.pod == uid), None)
    if phase in _PHASE_MESSAGES:
        return _PHASE_MESSAGES[phase]
    if phase is ReplacementPhase.ADDING:
        return _replacement_progress(surge, deployment)
    if deployment.rollout:
        return f"waiting for the rollout of its Deployment: {deployment.rollout}"
    # The count changes the message, which sends a heartbeat.
    return f"waiting for its turn; pods before it: {ahead}"


def _replacement_progress(surge: Surge, deployment: Deployment) -> str:
    if deployment.trouble:
        return f"waiting for a new pod: {deployment.trouble.message}"
    pending = [pod for pod in _pods_to_keep(surge, deployment) if not pod.is_available]
    for pod in pending:
        if pod.scheduling_error:
            return f"waiting for {pod.name} to be scheduled: {pod.scheduling_error}"
    if pending:
        return f"waiting for {', '.join(pod.name for pod in pending)} to become ready"
    return "waiting for a new pod"


def _pods_to_keep(surge: Surge, deployment: Deployment) -> list[Replica]:
    """Return the pods that the next scale-down must keep."""
    marked = surge.pod_uids(*_MARKED)
    return [pod for pod in deployment.pods if pod.uid not in marked]


def _change_replacement_phase(surge: Surge, old: ReplacementPhase, new: ReplacementPhase) -> Surge:
    changed = (replace(r, phase=new) if r.phase is old else r for r in surge.replacements)
    return replace(surge, replacements=tuple(changed))


def _add_replacements(surge: Surge, replacements: Sequence[Replacement]) -> Surge:
    return replace(surge, replacements=(*surge.replacements, *replacements))


def _new_replacement(pod: Replica, now: datetime) -> Replacement:
    return Replacement(pod=pod.uid, name=pod.name, since=now, cost=pod.cost)


def _failed_replacement(replacement: Replacement, cause: ReplacementProblem) -> Replacement:
    return replace(replacement, phase=ReplacementPhase.GIVEN_UP, trouble=cause)
