"""How long the drain of each node can be held. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta

from cli._check.pods import PodForecast
from cli._check.report import NodeReport, Outcome, Problem, worst_outcome
from rules._pdb_outlook import evictable_when_unready
from rules.times import format_duration


def node_reports(forecasts: Iterable[PodForecast], names: Iterable[str]) -> list[NodeReport]:
    """Report the nodes in ``names`` and those of the pods, sorted by name."""
    by_node: defaultdict[str, list[PodForecast]] = defaultdict(list, {name: [] for name in names})
    for each in forecasts:
        by_node[each.pod.spec.node_name].append(each)
    return [_node_report(name, by_node[name]) for name in sorted(by_node)]


def nodes_over_limit(nodes: Iterable[NodeReport], limit: timedelta) -> Iterator[Problem]:
    """Report the nodes that can be held too long. What blocks a node is reported elsewhere."""
    for node in nodes:
        if node.outcome is not Outcome.BLOCKED and node.longest_hold > limit:
            yield Problem(
                "over-limit",
                (f"Node/{node.name}",),
                f"can be held for {format_duration(node.longest_hold)} by {node.cause}, "
                f"which exceeds the limit of {format_duration(limit)}",
                "lower wait.atMost or controller.evictionDeadline, spread the pods over more "
                "nodes, or drain the node before the upgrade",
            )


def _node_report(name: str, pods: Sequence[PodForecast]) -> NodeReport:
    blocked = [each for each in pods if each.outcome is Outcome.BLOCKED]
    queues = _queues(each for each in pods if each.outcome is not Outcome.BLOCKED)
    holds = ((_longest_hold(queue), queue[0].subject) for queue in queues)
    longest, cause = max(holds, default=(timedelta(), ""))
    outcome = worst_outcome((Outcome.EVICTED, *(each.outcome for each in pods)))
    cause = blocked[0].subject if blocked else cause if longest else ""
    return NodeReport(name, len(pods), outcome, longest, cause)


def _queues(pods: Iterable[PodForecast]) -> Iterable[list[PodForecast]]:
    """Group the pods that compete for the slots of one PDB. Every other pod is on its own."""
    queues: defaultdict[tuple[str, ...], list[PodForecast]] = defaultdict(list)
    for each in pods:
        pdb = each.slot_budget
        key = ("pdb", pdb.metadata.namespace, pdb.metadata.name) if pdb else ("pod", *each.pod.key)
        queues[key].append(each)
    return queues.values()


def _longest_hold(queue: Sequence[PodForecast]) -> timedelta:
    """Waits run at the same time and hold no slot. Turns then run in rounds, one pod per slot."""
    pdb = queue[0].slot_budget
    slots = max(evictable_when_unready(pdb), 1) if pdb else 1
    turns = sorted((each.turns for each in queue), reverse=True)
    return max(each.wait for each in queue) + sum(turns[::slots], timedelta())
