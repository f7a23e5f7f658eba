"""What a workload's unready pods mean for the eviction of its other pods. No I/O."""

from collections import defaultdict
from collections.abc import Collection, Iterable

from cli.forecast.objects.pdb_index import pdb_index, pdb_key, selecting_pdbs
from cli.forecast.preflight.operators import known_operator
from cli.forecast.preflight.results import PreflightResult
from cli.forecast.preflight.spent_pdb import is_always_closed
from cli.forecast.state import ClusterState
from drain.disruption.pdbs import find_pdb_denial, pdbs_for_pod
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.policies import SURGE_RESPONDER


class Predecessors:
    """A StatefulSet with ``OrderedReady`` creates no pod while one with a lower ordinal is unready.

    Source: ``processReplica`` in pkg/controller/statefulset/stateful_set_control.go.
    """

    def __init__(self, state: ClusterState) -> None:
        self._unready: defaultdict[Key, list[Pod]] = defaultdict(list)
        ordered = (pod for pod in state.pods if pod.workload_key in state.ordered_sets)
        for pod in sorted((pod for pod in ordered if pod.is_unready), key=_ordinal):
            self._unready[pod.workload_key].append(pod)

    def awaited_by(self, pod: Pod, drained: Collection[str]) -> Pod | None:
        """Return the pod that the replacement waits for, if possible one that the drain leaves."""
        unready = self._unready.get(pod.workload_key, ())
        before = (each for each in unready if _ordinal(each) < _ordinal(pod))
        return min(before, key=lambda each: each.spec.node_name in drained, default=None)


def _ordinal(pod: Pod) -> int:
    suffix = pod.metadata.name.rpartition("-")[2]
    return int(suffix) if suffix.isdecimal() else -1


class Recoveries:
    """The PDBs that may open because a drain replaces an unready pod, whose successor may work."""

    def __init__(self, state: ClusterState, pods: Iterable[Pod], *, is_pool: bool) -> None:
        self._is_pool = is_pool
        self._replaced = set[tuple[str, Key]]()
        """Each drain, with the workloads and the PDBs of the unready pods that it replaces."""
        index = pdb_index(state.context.budgets)
        for pod in (each for each in pods if each.is_unready and each.controller):
            own = pod.pdb_check_input
            pdbs = selecting_pdbs(index, own)
            is_denied = find_pdb_denial(own, pdbs_for_pod(own, pdbs)) is not None
            if SURGE_RESPONDER in pod.responders or not is_denied:
                keys = [pod.workload_key, *map(pdb_key, pdbs)]
                self._replaced.update((self._drain_of(pod), key) for key in keys)

    def may_unblock(self, result: PreflightResult) -> bool:
        if len(result.budgets) != 1:
            return False
        pod, (budget,) = result.pod, result.budgets
        drain = self._drain_of(pod)
        waits_for_workload = SURGE_RESPONDER in result.responders or known_operator(pod, budget)
        if waits_for_workload and (drain, pod.workload_key) in self._replaced:
            return True
        return (drain, pdb_key(budget)) in self._replaced and not is_always_closed(pod, budget)

    def _drain_of(self, pod: Pod) -> str:
        return "" if self._is_pool else pod.spec.node_name
