"""Find the workloads that will have no ready pod for a time. No I/O."""

from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import Final, NamedTuple

from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast, is_kept_by_pdb
from cli.forecast.preflight.predicted_protection import keeps_available, predict_protection
from cli.forecast.preflight.workloads import can_add_replica, is_single_stateful_set
from drain.disruption.surge import ObstacleReason
from drain.disruption.workload_protection import can_surge, opts_out_of_surge
from drain.objects.key import Key
from rules.model.hold_record import Protection

_LACKS_ROOM: Final = (ObstacleReason.QUOTA, ObstacleReason.PLACEMENT)


class OutageRemedy(StrEnum):
    """What would keep a workload up."""

    POLICY = "policy"
    """A policy with ``keepAvailable``, and surge for a single replica."""
    REPLICA = "replica"
    ACCEPT = "accept"
    """Nothing: it is a StatefulSet with one replica, and a second one would start without data."""
    PDB = "pdb"
    """A stricter one, or one in a namespace that the gate skips."""
    NODE = "node"
    """One that its replacements fit."""
    EVICTION = "eviction"
    """Usher would keep it up, if the platform of its nodes evicted its pods."""
    ROOM = "room"
    """A quota or a node that admits a second pod, for surge or as a second replica."""
    NONE = "none"
    """It cannot run twice, because of its volume, its strategy or its label."""
    ADMISSION = "admission"
    """A pod template that Usher admits."""


class Outage(NamedTuple):
    """A workload that will have no ready pod for a time."""

    namespace: str
    workload: str
    remedy: OutageRemedy

    @property
    def subject(self) -> str:
        return f"{self.namespace}/{self.workload}"


def find_outages(forecast: Forecast) -> Iterator[Outage]:
    for workload, pods in _emptied_workloads(forecast):
        if remedy := _remedy(pods, forecast):
            yield Outage(*workload, remedy)


def find_possible_outages(forecast: Forecast) -> Iterator[str]:
    """Name the workloads that only surge keeps up, where it may fail."""
    for workload, pods in _emptied_workloads(forecast):
        is_doubtful = workload in forecast.surge_obstacles and not _takes_turns(pods)
        if is_doubtful and _remedy(pods, forecast) is None:
            yield pods[0].subject


def _takes_turns(pods: Sequence[PodForecast]) -> bool:
    is_applied = all(any(map(keeps_available, each.result.wait.policies)) for each in pods)
    return len(pods) > 1 and is_applied


def _emptied_workloads(forecast: Forecast) -> Iterator[tuple[Key, list[PodForecast]]]:
    """Yield the workloads whose ready pods one drain evicts, with no PDB to space them."""
    evictions = {each.pod.key: each for each in forecast.evictions}
    for workload, pods in sorted(forecast.replicas.items()):
        if pods[0].is_unready:
            continue
        is_one_drain = forecast.selection or len({pod.spec.node_name for pod in pods}) == 1
        evicted = [evictions[pod.key] for pod in pods if pod.key in evictions]
        is_kept = is_kept_by_pdb(evicted) or any(e.outcome is Outcome.BLOCKED for e in evicted)
        if is_one_drain and len(evicted) == len(pods) and not is_kept:
            yield workload, evicted


def _remedy(pods: Sequence[PodForecast], forecast: Forecast) -> OutageRemedy | None:
    """Return what would keep the workload of ``pods`` up, or None if something already does."""
    state, first = forecast.state, pods[0]
    pod, settings = first.pod, state.context.settings
    denials = [state.context.denied_replacements.get(each.pod.key) for each in pods]
    if all(each and each.is_certain for each in denials):
        return OutageRemedy.ADMISSION
    strandings = [forecast.strandings.get(each.pod.key) for each in pods]
    if all(each and each.fits_no_node for each in strandings):
        return OutageRemedy.NODE
    is_excluded = state.is_excluded(pod.metadata.namespace)
    obstacle = forecast.surge_obstacles.get(pod.workload_key)
    has_obstacle = is_excluded or pod.workload_key in state.context.surge_obstacles
    may_surge = can_surge(pod.workload) and not has_obstacle
    if_protected = OutageRemedy.EVICTION if all(each.is_bypassed for each in pods) else None
    if may_surge and settings.has_surge and all(each.has_surge for each in pods):
        return if_protected
    protection = predict_protection(pod, state.context, first.result.budgets)
    if len(pods) == 1:
        is_alone = state.context.workload_sizes.get(pod.workload_key) == 1
        is_unsuited = opts_out_of_surge(pod.metadata.labels) or obstacle is not None
        is_savable = is_alone and may_surge and not (is_unsuited or settings.is_standing_down)
        spare = OutageRemedy.REPLICA if can_add_replica(pod, state.context) else OutageRemedy.NONE
        if spare is OutageRemedy.REPLICA and is_single_stateful_set(pod, state.context):
            spare = OutageRemedy.ACCEPT
        if obstacle and obstacle.reason in _LACKS_ROOM and spare is OutageRemedy.REPLICA:
            spare = OutageRemedy.ROOM
        remedy = OutageRemedy.POLICY if is_savable else spare
        lacks_room = any(each and each.shortage.missing for each in strandings)
        needs_second_pod = remedy not in (OutageRemedy.NONE, OutageRemedy.ACCEPT)
        return OutageRemedy.ROOM if lacks_room and needs_second_pod else remedy
    if is_excluded or protection is Protection.PDB:
        return OutageRemedy.PDB
    return if_protected if _takes_turns(pods) else OutageRemedy.POLICY
