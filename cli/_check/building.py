"""Build the report from a cluster's state, in time proportional to its size. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from datetime import timedelta

from cli._check.gaps import pod_problems
from cli._check.installation import describe_installation, installation_problems
from cli._check.nodes import node_reports, nodes_over_limit
from cli._check.pods import PodForecast, forecast_pod
from cli._check.report import Report, WorkloadReport, merge_problems, worst_outcome
from cli._check.state import ClusterState
from cli.preflight._closed_pdbs import with_sibling_pods
from cli.preflight._index import pdb_index
from cli.preflight.check import AcceptedRisks, PreflightContext
from cli.preflight.pods import DrainedPod
from cli.preflight.results import check_pod
from rules._selector_index import SelectorIndex


def build_report(
    state: ClusterState, nodes: Collection[str] = (), limit: timedelta | None = None
) -> Report:
    """Report the running pods on ``nodes``, or on all nodes if it is empty."""
    forecasts, problems = [], list(installation_problems(state))
    for pod, context in _pods_with_context(state, frozenset(nodes)):
        declared = check_pod(pod, context)
        if not declared.is_skipped:
            forecasts.append(forecast := forecast_pod(declared, context, state))
            problems += pod_problems(declared, forecast, context, state)
    by_node = node_reports(forecasts, nodes)
    if limit is not None:
        problems += nodes_over_limit(by_node, limit)
    return Report(
        state.context.now,
        describe_installation(state),
        tuple(_workload_reports(forecasts)),
        tuple(by_node),
        merge_problems(problems),
    )


def _pods_with_context(
    state: ClusterState, nodes: frozenset[str]
) -> Iterator[tuple[DrainedPod, PreflightContext]]:
    """Yield each pod with only the PDBs and policies that may select it."""
    permits = AcceptedRisks(ignore_daemonsets=True, delete_emptydir_data=True, force=True)
    context = with_sibling_pods(replace(state.context, permits=permits), state.pods)
    budgets = pdb_index(context.budgets)
    policies = SelectorIndex(
        (each.metadata.namespace, each.spec.pod_selector, each) for each in context.policies or ()
    )
    for pod in sorted(state.pods, key=lambda pod: pod.key):
        is_selected = not nodes or pod.spec.node_name in nodes
        if is_selected and pod.status.phase == "Running" and not pod.is_terminating:
            where = pod.metadata.namespace, pod.metadata.labels
            own_policies = context.policies and policies.candidates(*where)
            yield pod, replace(context, budgets=budgets.candidates(*where), policies=own_policies)


def _workload_reports(forecasts: Iterable[PodForecast]) -> Iterator[WorkloadReport]:
    workloads: defaultdict[tuple[str, str], list[PodForecast]] = defaultdict(list)
    for each in forecasts:
        workloads[each.pod.metadata.namespace, each.workload].append(each)
    for namespace, name in sorted(workloads):
        pods = workloads[namespace, name]
        yield WorkloadReport(
            namespace,
            name,
            len(pods),
            Counter(protection for each in pods for protection in each.protections),
            worst_outcome(each.outcome for each in pods),
            max(each.wait + each.turns for each in pods),
        )
