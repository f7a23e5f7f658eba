"""How long the drain of each node can be held. No I/O."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from typing import NamedTuple

from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast
from drain.disruption.pdb_outlook import evictable_when_unready
from drain.hold.responders import may_disrupt


class QueueTime(NamedTuple):
    """How long the pods of one PDB can take, or one pod without a PDB."""

    slowest: PodForecast
    """The pod with the longest wait and grace period."""
    hold: timedelta
    grace: timedelta
    pods: Sequence[PodForecast]


def pods_by_node(
    forecasts: Iterable[PodForecast], names: Iterable[str]
) -> list[tuple[str, list[PodForecast]]]:
    """Return the nodes in ``names`` and those of the pods, sorted by name."""
    by_node: defaultdict[str, list[PodForecast]] = defaultdict(list, {name: [] for name in names})
    for each in forecasts:
        by_node[each.pod.spec.node_name].append(each)
    return sorted(by_node.items())


def queue_times(pods: Iterable[PodForecast]) -> Iterator[QueueTime]:
    """Return the times of one drain's queues, which all run at once."""
    for queue in _queues(pods):
        slowest = max(queue, key=lambda each: each.wait + each.grace)
        yield QueueTime(slowest, _longest_hold(queue), _grace(queue, slowest), queue)


def longest_drain(pods: Iterable[PodForecast]) -> timedelta:
    """Return how long holds and grace periods can take, if all of ``pods`` are evicted at once."""
    return max((each.hold + each.grace for each in queue_times(pods)), default=timedelta())


def _queues(pods: Iterable[PodForecast]) -> Iterable[list[PodForecast]]:
    """Group the pods of each PDB, except the blocked ones. Every other pod is on its own."""
    queues: defaultdict[tuple[str, ...], list[PodForecast]] = defaultdict(list)
    for each in (each for each in pods if each.outcome is not Outcome.BLOCKED):
        pdbs = [pdb.metadata.name for pdb in each.result.budgets]
        queues[each.pod.key.namespace, *(pdbs or ("", each.pod.key.name))].append(each)
    return queues.values()


def _grace(queue: Sequence[PodForecast], slowest: PodForecast) -> timedelta:
    """A StatefulSet replaces a pod only once it has stopped, so its PDB puts them in sequence."""
    stateful = [each.grace for each in queue if each.pod.workload.startswith("StatefulSet/")]
    return max(slowest.grace, _in_rounds(queue, stateful))


def _longest_hold(queue: Sequence[PodForecast]) -> timedelta:
    """Waits run at the same time and hold no slot. Turns then run in rounds, one pod per slot."""
    turns = _in_rounds(queue, [each.turns for each in queue if may_disrupt(each.result.responders)])
    return max(each.wait for each in queue) + max(turns, *(each.turns for each in queue))


def _in_rounds(queue: Sequence[PodForecast], spans: Iterable[timedelta]) -> timedelta:
    slots = max((1, *map(evictable_when_unready, queue[0].result.budgets)))
    return sum(sorted(spans, reverse=True)[::slots], timedelta())
