"""Build the report from a cluster's state, in time proportional to its size. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import timedelta

from cli._check.autoscaler import autoscaler_problems
from cli._check.catalog import NOTES
from cli._check.gaps import flag_notes, pod_problems, replacement_problems
from cli._check.installation import describe_installation, installation_problems
from cli._check.nodes import limit_problems, node_report, pods_by_node
from cli._check.pods import PodForecast, forecast_pod
from cli._check.replacements import Stranding, find_strandings
from cli._check.report import Outcome, Report, WorkloadReport, merge_problems, worst_outcome
from cli._check.state import ClusterState
from cli.preflight._closed_pdbs import with_sibling_pods, with_unscheduled_pods
from cli.preflight._index import pdb_index
from cli.preflight.check import AcceptedRisks, PreflightContext
from cli.preflight.pods import DrainedPod
from cli.preflight.results import check_pod
from cluster.key import Key
from rules._selector_index import SelectorIndex


def build_report(
    state: ClusterState, nodes: Collection[str] = (), limit: timedelta | None = None
) -> Report:
    """Report the running pods on ``nodes``, or on all nodes if it is empty."""
    forecasts, found = [], [*installation_problems(state), *autoscaler_problems(state)]
    strandings = find_strandings(state, frozenset(nodes))
    for pod, context in _pods_with_context(state, frozenset(nodes), strandings):
        found += flag_notes(pod, state.context)
        if not (declared := check_pod(pod, context)).is_skipped:
            forecast = forecast_pod(declared, context, state)
            found += pod_problems(declared, forecast, context, state)
            if (stranding := strandings.get(pod.key)) and forecast.waits_for_replacements:
                found += replacement_problems(forecast, stranding)
                outcome = worst_outcome((forecast.outcome, stranding[0]))
                forecast = forecast._replace(outcome=outcome)
            forecasts.append(forecast)
    by_node = pods_by_node(forecasts, nodes)
    if limit is not None:
        found += [each for node in by_node for each in limit_problems(*node, limit)]
    merged = merge_problems(found)
    return Report(
        state.context.now,
        describe_installation(state),
        tuple(_workload_reports(forecasts)),
        tuple(node_report(*node) for node in by_node),
        tuple(each for each in merged if each.name not in NOTES),
        tuple(each for each in merged if each.name in NOTES),
        state.is_installed,
    )


def _pods_with_context(
    state: ClusterState, nodes: frozenset[str], strandings: Mapping[Key, Stranding]
) -> Iterator[tuple[DrainedPod, PreflightContext]]:
    """Yield each pod with only the PDBs and policies that may select it."""
    permits = AcceptedRisks(ignore_daemonsets=True, delete_emptydir_data=True, force=True)
    context = with_sibling_pods(replace(state.context, permits=permits), state.pods)
    context = with_unscheduled_pods(context, state.pods)
    budgets = pdb_index(context.budgets)
    policies = SelectorIndex(
        (each.metadata.namespace, each.spec.pod_selector, each) for each in context.policies or ()
    )
    for pod in sorted(state.pods, key=lambda pod: pod.key):
        is_selected = not nodes or pod.spec.node_name in nodes
        is_selected &= state.namespace in ("", pod.key.namespace)
        if is_selected and pod.has_started and not pod.is_terminating:
            where = pod.metadata.namespace, pod.metadata.labels
            own_policies = context.policies and policies.candidates(*where)
            own = replace(context, budgets=budgets.candidates(*where), policies=own_policies)
            outcome, cause = strandings.get(pod.key, (None, ""))
            obstacle = f"no other node fits, due to {cause}; a new node may solve that"
            obstacle = obstacle if cause and outcome is Outcome.BLOCKED else ""
            if obstacle := "the gate skips it" if state.is_excluded(where[0]) else obstacle:
                own = replace(own, surge_obstacles={Key(where[0], pod.workload): obstacle})
            yield pod, own


def _workload_reports(forecasts: Iterable[PodForecast]) -> Iterator[WorkloadReport]:
    workloads: defaultdict[str, list[PodForecast]] = defaultdict(list)
    for each in forecasts:
        workloads[each.subject].append(each)
    for subject, pods in sorted(workloads.items(), key=lambda item: item[0].split("/", 1)):
        namespace, name = subject.split("/", 1)
        yield WorkloadReport(
            namespace,
            name,
            len(pods),
            Counter(protection for each in pods for protection in each.protections),
            worst_outcome(each.outcome for each in pods),
            max(each.wait + each.turns for each in pods),
        )
