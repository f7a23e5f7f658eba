"""Collect the facts that decide whether responders may start under a PDB that allows 0."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from msgspec import structs

from cli.forecast.objects.pdb_index import pdb_index, pdb_key, selecting_pdbs
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.predicted_protection import with_tied_pods, with_workload_sizes
from cli.forecast.preflight.workloads import WorkloadObjects, with_workloads
from drain.disruption.pdb_outlook import is_healthy, is_primary, recount
from drain.hold.responders import may_disrupt
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod


def with_all_pods(
    context: PreflightContext,
    pods: Sequence[Pod],
    unscheduled: Iterable[Pod],
    objects: WorkloadObjects,
) -> PreflightContext:
    """Add all that other pods and their workloads decide. ``pods`` are whole namespaces."""
    context = _with_unscheduled_pods(with_sibling_pods(context, pods), unscheduled)
    context = with_tied_pods(context, pods, objects.volumes)
    return with_workloads(with_workload_sizes(context, pods), pods, objects)


def with_sibling_pods(context: PreflightContext, pods: Iterable[Pod]) -> PreflightContext:
    """Recount the closed PDBs and find their primaries. ``pods`` are whole namespaces."""
    index = pdb_index(context.budgets)
    selected: defaultdict[Key, list[Pod]] = defaultdict(list)
    workloads: defaultdict[Key, list[Pod]] = defaultdict(list)
    for pod in pods:
        workloads[pod.workload_key].append(pod)
        for budget in selecting_pdbs(index, pod.pdb_check_input):
            selected[pdb_key(budget)].append(pod)
    budgets: list[Pdb] = []
    delayed, queued, alone, primaries = set[Key](), set[Key](), set[Key](), set[Key]()
    for stored in context.budgets:
        members = selected[pdb_key(stored)]
        running = [pod for pod in members if not pod.has_ended]
        budget = _without_recent_evictions(stored, members)
        if _is_closed(stored) and not _is_closed(budget):
            delayed.update(pod.key for pod in members if is_healthy(pod.pdb_check_input))
        if any(may_disrupt(pod.responders) for pod in running):
            queued.update(pod.key for pod in members)
        if _is_closed(budget) and len(running) == 1:
            (pod,) = running
            siblings = ((pod.workload, e.pdb_check_input) for e in workloads[pod.workload_key])
            if is_primary(budget, pod.workload, siblings):
                primaries.add(pod.key)
            else:
                alone.add(pod.key)
        needs_recount = _is_closed(budget) and members
        budgets.append(_recount_expected(budget, members) if needs_recount else budget)
    return replace(
        context,
        budgets=tuple(budgets),
        queued=frozenset(queued),
        primaries=frozenset(primaries),
        lone_pods=frozenset(alone),
        unready_members=_unready_members(workloads),
        behind_recent_evictions=frozenset(delayed),
        shared_pdbs=frozenset(key for key, own in selected.items() if _has_several_workloads(own)),
    )


def _has_several_workloads(pods: Iterable[Pod]) -> bool:
    return len({pod.workload for pod in pods if not pod.has_ended}) > 1


def _unready_members(workloads: Mapping[Key, Sequence[Pod]]) -> dict[Key, Pod]:
    found = {}
    for key, pods in workloads.items():
        if unready := [pod for pod in pods if pod.workload and pod.is_unready]:
            found[key] = next((pod for pod in unready if pod.status.phase == "Pending"), unready[0])
    return found


def _with_unscheduled_pods(context: PreflightContext, pods: Iterable[Pod]) -> PreflightContext:
    """For each PDB that allows no disruption, record why one of its pods cannot be scheduled."""
    closed = pdb_index(filter(_is_closed, context.budgets))
    awaited = {
        pdb_key(budget): pod
        for pod in pods
        if pod.scheduling_error
        for budget in selecting_pdbs(closed, pod.pdb_check_input)
    }
    reasons = {key: f"pod {p.metadata.name} {why_unscheduled(p)}" for key, p in awaited.items()}
    return replace(context, unschedulable=reasons, unscheduled_pods=awaited)


def why_unscheduled(pod: Pod) -> str:
    return f"cannot be scheduled: {pod.scheduling_error}"


def _is_closed(budget: Pdb) -> bool:
    return budget.status.disruptions_allowed <= 0


def _without_recent_evictions(budget: Pdb, pods: Sequence[Pod]) -> Pdb:
    """Count the ready pods that have the name of an evicted one, as the PDB will in two minutes."""
    status = budget.status
    if not status.disrupted_pods or not status.expected_pods or budget.sync_error:
        return budget
    ready = {pod.metadata.name for pod in pods if is_healthy(pod.pdb_check_input)}
    if not (returned := ready & status.disrupted_pods.keys()):
        return budget
    healthy = min(status.current_healthy + len(returned), len(ready))
    status = structs.replace(
        status,
        current_healthy=healthy,
        disruptions_allowed=max(healthy - status.desired_healthy, 0),
        disrupted_pods={n: time for n, time in status.disrupted_pods.items() if n not in returned},
    )
    return structs.replace(budget, status=status)


def _recount_expected(budget: Pdb, pods: Iterable[Pod]) -> Pdb:
    """Stop expecting finished pods. The other counts stay those that the API server decides by."""
    expected = recount(budget, (pod.pdb_check_input for pod in pods)).status.expected_pods
    return structs.replace(budget, status=structs.replace(budget.status, expected_pods=expected))
