"""Predict a drain, in time proportional to the cluster's size. No I/O."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta

from cli.forecast.objects.pdb_index import pdb_index
from cli.forecast.prediction.delays import with_certain_delays
from cli.forecast.prediction.denials import with_spent_pdbs
from cli.forecast.prediction.object_quotas import with_quota_outcomes
from cli.forecast.prediction.outcome import Outcome, worst_outcome
from cli.forecast.prediction.platforms import Platform, find_skips, platforms_of
from cli.forecast.prediction.pods import PodForecast, forecast_pod, has_finding
from cli.forecast.prediction.replicas import node_bound_workloads, replicas_by_workload
from cli.forecast.prediction.stops import Stop, find_stops
from cli.forecast.prediction.strandings import RoomEstimate, Stranding, find_strandings
from cli.forecast.prediction.surges import find_obstacles, with_certain_obstacles
from cli.forecast.prediction.switchovers import StuckSwitchover, find_stuck_switchovers
from cli.forecast.prediction.unready import Recoveries
from cli.forecast.prediction.volume_ties import with_volume_ties
from cli.forecast.prediction.warnings import SubjectWarning, find_warnings
from cli.forecast.prediction.webhooks import (
    Deadlock,
    EvictionWebhook,
    eviction_webhooks,
    find_deadlocks,
)
from cli.forecast.preflight.check import AcceptedRisks, PreflightContext
from cli.forecast.preflight.closed_pdbs import with_all_pods
from cli.forecast.preflight.denials import with_denied_surges
from cli.forecast.preflight.order import with_last_places
from cli.forecast.preflight.results import check_pod
from cli.forecast.state import ClusterState
from cluster.installation.registration.webhooks import GATE_WEBHOOKS
from drain.disruption.selector_index import SelectorIndex
from drain.disruption.surge import SurgeFacts, SurgeObstacle, find_surge_obstacle
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.policies import SURGE_LABEL


@dataclass(frozen=True, slots=True)
class Forecast:
    """What the findings, the verdict and the tables are all derived from."""

    state: ClusterState
    selection: frozenset[str]
    """The nodes that are drained together. If it is empty, each node is drained in turn."""
    limit: timedelta | None
    """The value of ``--limit``."""
    platforms: Mapping[str, Sequence[Platform]]
    """Those that can drain each node."""
    pods: Sequence[Pod]
    """All pods on the checked nodes."""
    evictions: Sequence[PodForecast]
    """Those of them that run, and that the drain would evict."""
    strandings: Mapping[Key, Stranding]
    """What becomes of each pod's replacement."""
    stops: Sequence[Stop]
    webhooks: Sequence[EvictionWebhook]
    replicas: Mapping[Key, list[Pod]]
    """The pods that keep each workload up, on all nodes."""
    surge_obstacles: Mapping[Key, SurgeObstacle]
    """By workload, including the uncertain ones, which the context of ``state`` lacks."""
    room: RoomEstimate
    switchovers: Mapping[Key, StuckSwitchover] = field(default_factory=dict)
    """The primaries that will have no standby to switch over to."""
    deadlocks: Sequence[Deadlock] = ()
    warnings: Sequence[SubjectWarning] = ()

    @property
    def gated(self) -> list[PodForecast]:
        """The evictions outside the excluded namespaces, where no other gap makes a difference."""
        return [each for each in self.evictions if not each.is_excluded]


def forecast_drain(
    state: ClusterState, nodes: Collection[str], limit: timedelta | None
) -> Forecast:
    forecast = _predict_each_pod(state, frozenset(nodes), limit)
    # What can block a pod.
    forecast = _wait_for_replacements(forecast)
    forecast = _doubt_surges(forecast)
    forecast = _spend_pdbs_on_denied_replacements(forecast)
    forecast = _apply_object_quotas(forecast)
    # A switchover is judged only for a primary that none of the steps above has blocked.
    forecast = _wait_for_switchovers(forecast)
    # A platform bypasses only a hold, so it must be known which pods are merely held.
    forecast = _bypass_holds(forecast)
    # A pod goes last only behind the holds that its platform does not bypass.
    forecast = _put_pods_last(forecast)
    # A certain delay extends to the pods that go last behind it.
    forecast = _wait_for_turns(forecast)
    # These read the final holds, and change none.
    return replace(
        forecast,
        deadlocks=list(find_deadlocks(forecast.state, forecast.evictions, is_pool=bool(nodes))),
        warnings=list(find_warnings(forecast.state, forecast.evictions)),
    )


def _predict_each_pod(
    state: ClusterState, selection: frozenset[str], limit: timedelta | None
) -> Forecast:
    """Run the preflight on each pod, as if the drain evicted no other.

    The preflight must know whether surge gets a pod past a closed PDB. That depends on where
    replacements fit, so they are placed first.
    """
    completed = with_all_pods(state.context, state.pods, state.pods, state.workload_objects)
    state = replace(state, context=with_denied_surges(completed, state.pods))
    state = with_volume_ties(state)
    pods = _selected_pods(state, selection)
    recoveries = Recoveries(state, pods, is_pool=bool(selection))
    strandings, room = find_strandings(state, selection)
    obstacles = find_obstacles(state, pods, strandings, is_pool=bool(selection))
    state = replace(state, context=with_certain_obstacles(state.context, obstacles))
    evictions = [
        forecast_pod(declared, context, state, recoveries)
        for pod, context in pods_with_context(state, pods, strandings)
        if not (declared := check_pod(pod, context)).is_skipped
    ]
    return Forecast(
        state,
        selection,
        limit,
        platforms={node.metadata.name: platforms_of(node) for node in state.nodes},
        pods=pods,
        evictions=evictions,
        strandings=strandings,
        stops=list(find_stops(state, pods)),
        webhooks=eviction_webhooks(state, pods),
        replicas=replicas_by_workload(state),
        surge_obstacles=obstacles,
        room=room,
    )


def _selected_pods(state: ClusterState, nodes: frozenset[str]) -> list[Pod]:
    pods = (pod for pod in state.pods if state.is_reported(pod.metadata.namespace))
    bound = (pod for pod in pods if pod.spec.node_name)
    selected = (pod for pod in bound if not nodes or pod.spec.node_name in nodes)
    return sorted(selected, key=lambda pod: pod.key)


def pods_with_context(
    state: ClusterState, pods: Iterable[Pod], strandings: Mapping[Key, Stranding]
) -> Iterator[tuple[Pod, PreflightContext]]:
    """Yield each pod that runs, with only the PDBs and policies that may select it."""
    permits = AcceptedRisks(ignore_daemonsets=True, delete_emptydir_data=True, force=True)
    context = replace(state.context, permits=permits)
    budgets = pdb_index(context.budgets)
    policies = SelectorIndex(
        (each.metadata.namespace, each.spec.pod_selector, each) for each in context.policies or ()
    )
    for pod in (each for each in pods if each.is_active and each.has_started):
        namespace, labels = pod.metadata.namespace, pod.metadata.labels
        # A remedy needs to know what the label for surge would change.
        with_surge = {SURGE_LABEL: "true", **labels}
        own_policies = context.policies and policies.candidates(namespace, with_surge)
        own = replace(context, budgets=budgets.candidates(namespace, labels), policies=own_policies)
        if obstacle := _surge_obstacle(state, pod, strandings.get(pod.key)):
            own = replace(own, surge_obstacles={pod.workload_key: obstacle})
        if pod.key in context.gate_denials and not _is_held_by_gate(state, pod):
            own = replace(own, gate_denials={})
        yield pod, own


def _is_held_by_gate(state: ClusterState, pod: Pod) -> bool:
    """Whether the gate would act on a denied replacement. ``usher drain`` tells it not to."""
    is_gated = state.is_called_for(
        GATE_WEBHOOKS, pod.metadata.namespace, has_responders=bool(pod.responders)
    )
    return is_gated and state.does_gate_hold and not state.context.is_requested


def _surge_obstacle(state: ClusterState, pod: Pod, stranding: Stranding | None) -> str:
    if state.is_excluded(pod.metadata.namespace) and not state.context.is_requested:
        return "the gate skips it"
    obstacle = find_surge_obstacle(state.context.surge_facts.get(pod.workload_key, SurgeFacts()))
    if obstacle and obstacle.is_certain:
        return obstacle.message  # a new node would not remove it
    if stranding and stranding.outcome is Outcome.BLOCKED and stranding.awaited.most:
        return f"its replacement fits no other node{stranding.awaited.need.text}"
    return ""


def _wait_for_replacements(forecast: Forecast) -> Forecast:
    """A PDB blocks the drain while it waits for a replacement that fits no node."""
    strandings = forecast.strandings
    evictions = [_with_stranding(each, strandings.get(each.pod.key)) for each in forecast.evictions]
    return replace(forecast, evictions=evictions)


def _with_stranding(forecast: PodForecast, stranding: Stranding | None) -> PodForecast:
    if stranding is None or not forecast.waits_for_replacements:
        return forecast
    return forecast.at_best(stranding.outcome)._replace(is_stranded=stranding.awaited.most > 0)


def _doubt_surges(forecast: Forecast) -> Forecast:
    """A PDB that only surge can open stays closed if surge fails."""
    obstacles = forecast.surge_obstacles
    evictions = [
        _with_obstacle(each, obstacles.get(each.pod.workload_key)) for each in forecast.evictions
    ]
    return replace(forecast, evictions=evictions)


def _with_obstacle(forecast: PodForecast, obstacle: SurgeObstacle | None) -> PodForecast:
    is_doubtful = forecast.has_surge and obstacle is not None and not obstacle.is_certain
    if is_doubtful and has_finding(forecast.result, "spent-budget"):
        return forecast.at_best(Outcome.MAY_BLOCK)
    return forecast


def _spend_pdbs_on_denied_replacements(forecast: Forecast) -> Forecast:
    return replace(forecast, evictions=with_spent_pdbs(forecast.evictions, forecast.state.context))


def _apply_object_quotas(forecast: Forecast) -> Forecast:
    return replace(forecast, evictions=with_quota_outcomes(forecast.evictions, forecast.state))


def _wait_for_switchovers(forecast: Forecast) -> Forecast:
    """A primary stays while it has no standby on a schedulable node."""
    stuck = find_stuck_switchovers(
        forecast.state, forecast.selection, forecast.evictions, forecast.strandings
    )
    evictions = [
        each._replace(outcome=stuck[each.pod.key].outcome) if each.pod.key in stuck else each
        for each in forecast.evictions
    ]
    return replace(forecast, evictions=evictions, switchovers=stuck)


def _bypass_holds(forecast: Forecast) -> Forecast:
    """Drop a hold that the node's platforms bypass. What would block ``kubectl drain`` stays."""
    evictions = [
        _on_platforms(each, forecast.platforms.get(each.pod.spec.node_name, ()))
        for each in forecast.evictions
    ]
    return replace(forecast, evictions=evictions)


def _on_platforms(forecast: PodForecast, platforms: Sequence[Platform]) -> PodForecast:
    if not (skips := find_skips(forecast.pod, platforms)):
        return forecast
    outcome, is_bypassed = forecast.outcome, len(skips) == len(platforms)
    if any(each.waits_for_pod for each in skips):
        outcome = worst_outcome((outcome, Outcome.MAY_BLOCK))
    elif is_bypassed and outcome is Outcome.HELD:
        outcome = Outcome.EVICTED
    return forecast._replace(outcome=outcome, is_bypassed=is_bypassed)


def _put_pods_last(forecast: Forecast) -> Forecast:
    """A pod goes last only among the pods that its node's platform evicts together with it."""
    state, evictions, platforms = forecast.state, forecast.evictions, forecast.platforms
    if state.hold_storage.is_outdated:
        return forecast
    stranded = {
        workload
        for workload in node_bound_workloads(forecast.replicas, forecast.strandings)
        # The gate also counts the preview pods of a blue-green release.
        if len(forecast.replicas[workload]) == state.context.ready_counts.get(workload)
    }
    groups = defaultdict[tuple[object, ...], list[PodForecast]](list)
    for each in (each for each in evictions if not (each.is_excluded or each.is_bypassed)):
        own = platforms.get(each.pod.spec.node_name, ())
        groups[tuple(platform.group(each.pod) for platform in own if platform.group)].append(each)
    last = {}
    for group in groups.values():
        results = with_last_places([each.result for each in group], state.context, stranded)
        for each, result in zip(group, results, strict=True):
            if result.wait.after:
                outcome = Outcome.HELD if result.wait.holds_now else Outcome.EVICTED
                last[each.pod.key] = each.at_best(outcome)._replace(result=result)
    return replace(forecast, evictions=[last.get(each.pod.key, each) for each in evictions])


def _wait_for_turns(forecast: Forecast) -> Forecast:
    """``keepAvailable`` holds the pods that wait for surge, or that a workload cannot spare."""
    is_pool = bool(forecast.selection)
    evictions = with_certain_delays(forecast.evictions, forecast.state, is_pool=is_pool)
    return replace(forecast, evictions=evictions)
