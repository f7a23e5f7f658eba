"""Report holds that delay cluster-autoscaler, and annotations that nobody removes. No I/O."""

from collections.abc import Iterator

from cli._check.pods import subject_of
from cli._check.report import Problem
from cli._check.state import ClusterState
from rules._hold.autoscaler import (
    CHART_VALUE,
    OWNER_ANNOTATION,
    SCALE_DOWN_DISABLED,
    has_wasted_attempt,
)


def autoscaler_problems(state: ClusterState) -> Iterator[Problem]:
    leadership, context = state.leadership, state.context
    if leadership is None or (leadership.leader and context.settings.annotates_nodes):
        return
    for node in state.nodes:
        if OWNER_ANNOTATION in node.metadata.annotations:
            yield Problem(
                "leftover-annotation",
                (f"Node/{node.metadata.name}",),
                "is never scaled down, because no controller removes Usher's annotation",
                f"run 'kubectl annotate node NAME {SCALE_DOWN_DISABLED}- {OWNER_ANNOTATION}-'",
            )
    for pod in () if context.settings.annotates_nodes else state.pods:
        if (hold := context.holds.get(pod.metadata.uid)) and has_wasted_attempt(hold):
            yield Problem(
                "autoscaler-delayed",
                (subject_of(pod),),
                "is held on a node that cluster-autoscaler keeps trying to drain, which evicts "
                "the node's other pods and delays the removal of other nodes",
                f"set the chart value {CHART_VALUE}=true",
            )
