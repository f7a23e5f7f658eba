"""Find the ResourceQuotas that admit fewer objects than Usher creates in a drain. No I/O.

Finished Evictions and EvictionRequests stay for a day by default, so all pods of a namespace count
together, even if their nodes are drained in turn.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from cli.forecast.objects.hold_storage import REQUEST_COUNT
from cli.forecast.objects.quotas import ResourceQuota
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast
from cli.forecast.state import ClusterState
from drain.objects.key import Key

EVICTION_COUNTS: Final = (REQUEST_COUNT, "count/evictions.lifecycle.k8s.io")


class Shortage(NamedTuple):
    quota: str
    entry: str
    room: int
    """Negative if the quota is exceeded."""
    needed: int

    @property
    def cause(self) -> str:
        return (
            f"the ResourceQuota {self.quota} has room for {max(self.room, 0)} more of "
            f"{self.entry}, and Usher needs up to {self.needed}"
        )

    @property
    def remedy(self) -> str:
        return f"raise its {self.entry} by {self.needed - self.room}, or remove that limit"


def find_shortages(
    quotas: Iterable[ResourceQuota], entries: Sequence[str], needed: int
) -> Iterator[Shortage]:
    """Yield the ``entries`` of one namespace's quotas with room for fewer than ``needed``."""
    for quota in quotas:
        for entry in entries:
            if entry in quota.status.hard and (room := int(quota.room(entry))) < needed:
                yield Shortage(quota.metadata.name, entry, room, needed)


def shortages_by_pod(
    state: ClusterState,
    evictions: Iterable[PodForecast],
    entries: Sequence[str],
    needs_object: Callable[[PodForecast], object],
) -> dict[Key, list[Shortage]]:
    """Return what the pods lack, if each pod for which ``needs_object`` is true needs one."""
    quotas, pods = defaultdict(list), defaultdict(list)
    for quota in state.quotas:
        quotas[quota.metadata.namespace].append(quota)
    for each in filter(needs_object, evictions):
        pods[each.pod.metadata.namespace].append(each.pod.key)
    found: dict[Key, list[Shortage]] = {}
    for namespace, keys in pods.items():
        if shortages := list(find_shortages(quotas[namespace], entries, len(keys))):
            found |= dict.fromkeys(keys, shortages)
    return found


def gate_shortages(
    state: ClusterState, evictions: Iterable[PodForecast]
) -> dict[Key, list[Shortage]]:
    """Return what the pods lack for which the gate creates an EvictionRequest."""

    def needs_request(each: PodForecast) -> bool:
        is_gated = state.does_gate_hold and not each.is_excluded
        is_queued = is_gated and each.pod.key in state.context.queued
        return bool(each.result.turns_timeout) or each.has_surge or is_queued

    return shortages_by_pod(state, evictions, EVICTION_COUNTS, needs_request)


def with_quota_outcomes(evictions: Sequence[PodForecast], state: ClusterState) -> list[PodForecast]:
    short = gate_shortages(state, evictions)
    return [
        each.at_best(Outcome.MAY_BLOCK) if each.pod.key in short else each for each in evictions
    ]
