"""Keeps a replacement when surge stops waiting for it, or may not remove the old pod. Pure.

Undoing the surge would delete the new pod, and the eviction would then start another from the
beginning. So the extra replica stays until the old pod is gone. The ReplicaSet then creates one
more pod, which the planner removes as surplus.
"""

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime
from typing import Final

from msgspec.structs import replace

from controller.add_ons.surge.model import (
    Deployment,
    FailureReason,
    PodToReplace,
    Replacement,
    ReplacementPhase,
    ReplacementProblem,
    Replica,
    Surge,
)

STARTING: Final = ReplacementProblem(FailureReason.NOT_READY, "it is not ready")
"""The state of an unready pod for which neither the scheduler nor the kubelet reports an error."""
_HARMLESS_REASONS: Final = (
    FailureReason.NOT_READY,
    FailureReason.ROLLOUT,
    FailureReason.UNSUPPORTED,
)
"""Any other reason means that the new pod or its replica cannot stay."""


def has_error(pod: Replica) -> bool:
    return pod.trouble not in (None, STARTING)


def leave_to_eviction(surge: Surge, deployment: Deployment, now: datetime) -> Surge:
    """Suspend the removal of the refused pods, as far as their replacements are available.

    A scale-down that has been written stays. Otherwise the eviction would make the ReplicaSet
    create another pod, which it may not be able to delete either.
    """
    replaced = surge.pod_uids(ReplacementPhase.LEAVING)
    if surge.has_available_replacements(deployment):
        replaced |= surge.pod_uids(ReplacementPhase.ADDING)
    is_written = deployment.replicas <= surge.replicas.wanted
    refusals = deployment.refusals

    def updated(each: Replacement) -> Replacement:
        if each.pod not in replaced or each.pod not in refusals:
            return each
        each = replace(each, needs_eviction=True, trouble=refusals[each.pod])
        if each.phase is ReplacementPhase.LEAVING and is_written:
            return each
        return replace(each, phase=ReplacementPhase.ADDING, held_since=each.held_since or now)

    return replace(surge, replacements=tuple(map(updated, surge.replacements)))


def pods_that_may_keep_replicas(
    surge: Surge, deployment: Deployment, turns: Sequence[PodToReplace]
) -> set[str]:
    """Return the pods that are still to be evicted, and that an extra replica does not delay."""
    pods = deployment.evictable_pods | {turn.pod for turn in turns if turn.keeps_turn}
    held = {turn.pod for turn in turns if turn.hold}
    # The scale-down for another pod would delete a held pod that is unready.
    return pods - held if len(surge.replacements) > 1 else pods | held


def keep_starting_replacements(
    before: Surge,
    after: Surge,
    deployment: Deployment,
    pods: Collection[str],
    causes: Mapping[str, ReplacementProblem],
    now: datetime,
) -> Surge:
    """Suspend the replacements of ``pods`` that ``after`` ends, as far as they have new pods.

    A turn can also end between the new pod's readiness and the scale-down.
    """
    running = after.pod_uids(ReplacementPhase.ADDING, ReplacementPhase.LEAVING)
    spare = count_extra_pods(after, deployment) - len(running)
    if spare <= 0 or deployment.exclusive_volume or deployment.opts_out:
        return after
    failed = {uid for uid, cause in causes.items() if cause.reason not in _HARMLESS_REASONS}
    ended = {pod.uid for pod in deployment.pods if pod.uid in pods} - running - failed
    # The scale-down for a leaving pod may be written already, so the others come first.
    started = [
        *before.replacements_in_phases(ReplacementPhase.ADDING),
        *before.replacements_in_phases(ReplacementPhase.LEAVING),
    ]
    replacements = {each.pod: each for each in after.replacements}
    for each in [each for each in started if each.pod in ended][:spare]:
        cause = each.trouble or causes.get(each.pod)
        replacements[each.pod] = replace(
            each, phase=ReplacementPhase.ADDING, trouble=cause, held_since=each.held_since or now
        )
    return replace(after, replacements=tuple(replacements.values()))


def count_extra_pods(surge: Surge, deployment: Deployment) -> int:
    """Count the added pods that are ready or starting. A fresh pod beats one in a backoff."""
    pods = deployment.pods
    usable = sum(not (surge.is_new_pod(pod) and has_error(pod)) for pod in pods)
    return min(usable, deployment.replicas) - surge.replicas.users
