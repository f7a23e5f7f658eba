"""Find the primaries that will have no standby on a schedulable node to switch over to. No I/O."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast
from cli.forecast.prediction.strandings import Stranding
from cli.forecast.preflight.operators import known_operator
from cli.forecast.scheduling.replacements import Shortage
from cli.forecast.state import ClusterState
from drain.disruption.pdb_outlook import is_healthy
from drain.objects.key import Key
from drain.objects.pod import Pod


class StuckSwitchover(NamedTuple):
    outcome: Outcome
    shortages: Sequence[Shortage]
    """Those of the standbys that the drain evicts. All others are on cordoned nodes."""


def find_stuck_switchovers(
    state: ClusterState,
    selection: Collection[str],
    evictions: Iterable[PodForecast],
    strandings: Mapping[Key, Stranding],
) -> dict[Key, StuckSwitchover]:
    members: defaultdict[Key, list[Pod]] = defaultdict(list)
    for pod in state.pods:
        members[pod.workload_key].append(pod)
    cordoned = {node.metadata.name for node in state.nodes if node.spec.unschedulable}
    found = {}
    for primary in (each for each in evictions if _waits_for_switchover(each, state)):
        others = (pod for pod in members[primary.pod.workload_key] if pod.key != primary.pod.key)
        standbys = [pod for pod in others if is_healthy(pod.pdb_check_input)]
        if stuck := _judge(primary, standbys, selection, cordoned, strandings):
            found[primary.pod.key] = stuck
    return found


def _waits_for_switchover(each: PodForecast, state: ClusterState) -> bool:
    if each.pod.key not in state.context.primaries:
        return False
    return each.outcome is not Outcome.BLOCKED and not each.waits_for_replacements


def _judge(
    primary: PodForecast,
    standbys: Iterable[Pod],
    selection: Collection[str],
    cordoned: Collection[str],
    strandings: Mapping[Key, Stranding],
) -> StuckSwitchover | None:
    """Return None if one of the standbys is on a schedulable node, or will get to one."""
    drained = selection or {primary.pod.spec.node_name}
    operator = known_operator(primary.pod, primary.result.budgets[0])
    is_certain, shortages = operator is not None, []
    for standby in standbys:
        node, stranding = standby.spec.node_name, strandings.get(standby.key)
        if node in cordoned and node not in drained and operator and operator.leaves_standbys:
            is_certain &= bool(selection)  # otherwise, that node may be drained first
        elif node in drained and stranding and _may_all_stay_pending(stranding.shortage):
            is_certain &= stranding.shortage.least == stranding.shortage.most
            shortages.append(stranding.shortage)
        else:
            return None
    return StuckSwitchover(Outcome.BLOCKED if is_certain else Outcome.MAY_BLOCK, shortages)


def _may_all_stay_pending(shortage: Shortage) -> bool:
    """Another finding reports the replacements that a StatefulSet does not even create."""
    return shortage.most == len(shortage.pods) and shortage.predecessor is None
