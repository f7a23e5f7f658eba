"""Predict whether a drain evicts the controller that it needs for its other pods. No I/O."""

from collections.abc import Sequence

from cli.drain.spec import DrainSpec
from cli.forecast.findings.lost_holds import ONLY_NODE, WITHOUT_USHER
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.preflight.check import DrainEffect
from cli.forecast.preflight.results import PreflightFinding, PreflightResult
from drain.objects.pod import Pod


def with_lost_controller(
    results: tuple[PreflightResult, ...], forecast: Forecast, spec: DrainSpec
) -> tuple[PreflightResult, ...]:
    """Add a remark to the pods that may outlast the controller. ``forecast`` needs all nodes."""
    leaving = [each for each in results if not (each.is_skipped or each.pod.is_terminating)]
    replicas = _evicted_controller(leaving, forecast)
    strandings = [forecast.strandings.get(pod.key) for pod in replicas]
    shortages = [each.shortage for each in strandings if each]
    has_no_node = _leaves_no_node(forecast)
    may_stay_down = bool(shortages) and all(each.most >= len(each.pods) > 0 for each in shortages)
    if not replicas or not (has_no_node or may_stay_down):
        return results
    fits_no_node = has_no_node or all(each and each.fits_no_node for each in strandings)
    stays_down = fits_no_node and not forecast.room.autoscaler_doubts
    last = max(spec.nodes.index(pod.spec.node_name) for pod in replicas)
    is_evictor = not forecast.state.context.settings.is_standing_down
    remarks = {}
    for each in leaving:
        # Nodes that are drained in parallel have no fixed order.
        place = spec.nodes.index(each.pod.spec.node_name) if spec.parallel_nodes == 1 else last
        if place < last or each.pod in replicas or not (is_evictor or each.wait.limit):
            continue
        # A pod that nothing holds may be evicted just before the controller stops.
        outlasts = place > last or bool(each.total_timeout)
        remarks[each.pod.key] = (_remark(is_certain=stays_down and outlasts),)
    return tuple(
        each._replace(remarks=(*each.remarks, *remarks.get(each.pod.key, ()))) for each in results
    )


def _evicted_controller(leaving: Sequence[PreflightResult], forecast: Forecast) -> list[Pod]:
    """Return the controller's pods if the drain evicts them all. A PDB may keep the last one."""
    if (leader := forecast.state.leader_pod) is None:
        return []
    running = (pod for pod in forecast.state.pods if pod.is_active and pod.spec.node_name)
    siblings = {pod.key for pod in running if pod.workload_key == leader.workload_key}
    replicas = siblings if leader.workload else {leader.key}
    blocked = {each.pod.key for each in forecast.evictions if each.outcome is Outcome.BLOCKED}
    evictable = replicas - blocked
    evicted = [each.pod for each in leaving if each.pod.key in evictable]
    return evicted if len(evicted) == len(replicas) else []


def _leaves_no_node(forecast: Forecast) -> bool:
    """This holds even for a pod with constraints that the forecast does not evaluate."""
    open_nodes = {n.metadata.name for n in forecast.state.nodes if not n.spec.unschedulable}
    return open_nodes <= forecast.selection and not forecast.room.grown_pools


def _remark(*, is_certain: bool) -> PreflightFinding:
    remedy = f"add a node for Usher, or drain with --pod-selector '{WITHOUT_USHER}'"
    text = (
        f"{'would' if is_certain else 'may'} hang the drain: Usher's only controller is evicted "
        f"too, with no other node to start on; {remedy}"
    )
    effect = DrainEffect.BLOCK if is_certain else DrainEffect.WARN
    return PreflightFinding(ONLY_NODE, effect, text, remedy)
