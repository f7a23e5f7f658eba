"""Find the workloads that will have no ready pod for a time. No I/O."""

from collections.abc import Iterator, Sequence

from cli._check.forecast import Forecast
from cli._check.pods import PodForecast, is_kept_by_pdb
from cli._check.report import Outage, OutageRemedy, Outcome
from cli.preflight._availability import keeps_available, predict_protection
from cli.preflight._workloads import can_add_replica
from rules._availability import Protection, can_surge


def find_outages(forecast: Forecast) -> Iterator[Outage]:
    """A workload goes down if one drain evicts all of its ready pods, and nothing spaces them."""
    evictions = {each.pod.key: each for each in forecast.evictions}
    for workload, pods in sorted(forecast.replicas.items()):
        if pods[0].is_unready:
            continue
        is_one_drain = forecast.selection or len({pod.spec.node_name for pod in pods}) == 1
        evicted = [evictions[pod.key] for pod in pods if pod.key in evictions]
        is_kept = is_kept_by_pdb(evicted) or any(e.outcome is Outcome.BLOCKED for e in evicted)
        is_emptied = is_one_drain and len(evicted) == len(pods) and not is_kept
        if is_emptied and (remedy := _remedy(evicted, forecast)):
            yield Outage(*workload, remedy)


def _remedy(pods: Sequence[PodForecast], forecast: Forecast) -> OutageRemedy | None:
    """Return what would keep the workload of ``pods`` up, or None if something already does."""
    state, first = forecast.state, pods[0]
    pod, settings = first.pod, state.context.settings
    strandings = [forecast.strandings.get(each.pod.key) for each in pods]
    if all(each and each.fits_no_node for each in strandings):
        return OutageRemedy.NODE
    is_excluded = state.is_excluded(pod.metadata.namespace)
    has_obstacle = is_excluded or pod.workload_key in state.context.surge_obstacles
    may_surge = can_surge(pod.workload) and not has_obstacle
    if_protected = OutageRemedy.EVICTION if all(each.is_bypassed for each in pods) else None
    if may_surge and settings.has_surge and all(each.has_surge for each in pods):
        return if_protected
    protection = predict_protection(pod, state.context, first.result.budgets)
    if len(pods) == 1:
        is_alone = state.context.workload_sizes.get(pod.workload_key) == 1
        is_savable = is_alone and may_surge and not settings.is_standing_down
        spare = OutageRemedy.REPLICA if can_add_replica(pod, state.context) else OutageRemedy.NONE
        return OutageRemedy.POLICY if is_savable else spare
    if is_excluded or protection is Protection.PDB:
        return OutageRemedy.PDB
    is_applied = all(any(map(keeps_available, each.result.wait.policies)) for each in pods)
    return if_protected if is_applied else OutageRemedy.POLICY
