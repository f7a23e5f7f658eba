"""Find the pods that ``keepAvailable`` is certain to delay. No I/O.

The preflight knows only that the policy may hold a pod, because that depends on which other pods
the same drain evicts.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast
from cli.forecast.preflight.predicted_protection import (
    keeps_available,
    predict_free_places,
    predict_protection,
)
from cli.forecast.state import ClusterState
from drain.objects.key import Key
from rules.model.hold_record import Protection


def with_certain_delays(
    evictions: Sequence[PodForecast], state: ClusterState, *, is_pool: bool
) -> list[PodForecast]:
    """Mark those pods as held, and the pods that go last behind them."""
    delayed = list(delayed_pods(evictions, state, is_pool=is_pool))
    nodes = {each.pod.spec.node_name for each in delayed if not each.result.wait.after}
    delayed += [e for e in evictions if e.result.wait.after and e.pod.spec.node_name in nodes]
    held = {each.pod.key: each.at_best(Outcome.HELD) for each in delayed}
    return [held.get(each.pod.key, each) for each in evictions]


def delayed_pods(
    evictions: Sequence[PodForecast], state: ClusterState, *, is_pool: bool
) -> Iterator[PodForecast]:
    """If a drain evicts more pods than a workload can spare, any of them can be the one to wait."""
    context = state.context
    has_no_leader = state.leadership is not None and not state.leadership.leader
    in_line = defaultdict[tuple[Key, str], list[PodForecast]](list)
    for each in evictions:
        if not (each.wait and any(map(keeps_available, each.result.wait.policies))):
            continue
        pod = each.pod
        protection = predict_protection(pod, context, each.result.budgets)
        is_surged = protection is Protection.SURGE
        if has_no_leader or (is_surged and not context.surge_gives_up_early(pod.workload_key)):
            yield each
        elif protection is Protection.TURNS:
            in_line[pod.workload_key, "" if is_pool else pod.spec.node_name].append(each)
    for (workload, _), pods in in_line.items():
        if len(pods) > predict_free_places(workload, context):
            yield from pods
