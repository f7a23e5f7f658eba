"""Decides how far surge may lower ``replicas`` during a rollout. Pure.

With several active ReplicaSets, the Deployment controller shrinks each in proportion to its size.
It looks at neither readiness nor deletion costs, and an old ReplicaSet does not grow again. So
surge lowers ``replicas`` only as far as that split leaves the Deployment its minimum of working
pods, which is ``replicas`` minus ``maxUnavailable``.

Source: sync.go, rolling.go and util in pkg/controller/deployment of Kubernetes 1.37.2.
"""

from collections.abc import Mapping

from controller.add_ons.surge.handover import STARTING
from controller.add_ons.surge.model import Deployment, ReplicaSet
from controller.add_ons.surge.pdbs import resolve_count


def lowest_safe_replicas(deployment: Deployment, wanted: int) -> int:
    """Return ``wanted``, or the lowest higher count at which a rollout keeps its working pods."""
    if not deployment.replica_sets:
        return wanted
    # Until the controller has seen the last change, the ReplicaSets' sizes may be outdated.
    lower_counts = () if deployment.is_unobserved else range(wanted, deployment.replicas)
    safe_counts = (each for each in lower_counts if _keeps_minimum(deployment, each))
    return next(safe_counts, max(wanted, deployment.replicas))


def _keeps_minimum(deployment: Deployment, replicas: int) -> bool:
    """Whether a scale-down to ``replicas`` leaves as many working pods as the strategy demands."""
    minimum = replicas - _max_unavailable(deployment, replicas)
    sizes = _sizes_after(deployment, replicas)
    ready = {each: each.count_own(pod for pod in deployment.pods if pod.is_ready) for each in sizes}
    # The ReplicaSet from before the rollout also works if its pods are still to come.
    original = min(sizes, key=lambda each: (not each.is_original, each.revision))
    return (
        _keeps_working_pods(ready, sizes, minimum)
        and _keeps_working_pods(ready | {original: original.size}, sizes, minimum)
        and _spares_newest_pods(deployment, sizes, minimum)
    )


def _keeps_working_pods(
    working: Mapping[ReplicaSet, int], sizes: Mapping[ReplicaSet, int], minimum: int
) -> bool:
    kept = sum(min(working[each], size) for each, size in sizes.items())
    return kept >= min(minimum, sum(working.values()))


def _spares_newest_pods(
    deployment: Deployment, sizes: Mapping[ReplicaSet, int], minimum: int
) -> bool:
    """Whether the newest ReplicaSet loses no ready or starting pod, or keeps the minimum alone.

    If it deletes a pod that has just become ready, its status still counts that pod for a moment.
    The rollout trusts the status, and deletes an old pod too.
    """
    newest = max(sizes, key=lambda each: each.revision)
    usable = newest.count_own(pod for pod in deployment.pods if pod.trouble in (None, STARTING))
    return len(sizes) == 1 or sizes[newest] >= min(minimum, usable)


def _sizes_after(deployment: Deployment, replicas: int) -> dict[ReplicaSet, int]:
    """Return the least size of each known ReplicaSet after a scale-down to ``replicas``."""
    sets = deployment.replica_sets
    before = deployment.replicas + resolve_count(deployment.max_surge, deployment.replicas)
    after = replicas + resolve_count(deployment.max_surge, replicas)
    proportional = {each: _round_half_up(each.size * after, before) for each in sets}
    total = sum(each.size for each in sets)
    if deployment.may_have_unknown_replica_sets:
        if_full = _remove_pods(proportional, max(total, before) - after)
        return {each: min(proportional[each], if_full[each]) for each in sets}
    # If the new limit leaves room for more pods, each ReplicaSet still shrinks in proportion.
    return proportional if total < after else _remove_pods(proportional, total - after)


def _remove_pods(proportional: Mapping[ReplicaSet, int], count: int) -> dict[ReplicaSet, int]:
    """Shrink the ReplicaSets by ``count``, the largest first, which also takes what is left."""
    largest_first = sorted(proportional, key=lambda each: -each.size)
    sizes = {}
    for each in largest_first:
        removed = min(each.size - proportional[each], count)
        sizes[each] = each.size - removed
        count -= removed
    largest = largest_first[0]
    sizes[largest] = max(sizes[largest] - count, 0)
    return sizes


def _round_half_up(dividend: int, divisor: int) -> int:
    return (2 * dividend + divisor) // (2 * divisor)


def _max_unavailable(deployment: Deployment, replicas: int) -> int:
    """Unlike ``maxSurge``, a percentage rounds down."""
    value = deployment.max_unavailable
    return value if isinstance(value, int) else int(value.removesuffix("%")) * replicas // 100
