"""Say which part of the cluster a status covers."""

from collections import Counter
from collections.abc import Sequence

from cli.status.overview import Phase, PodEviction, PodFilter
from rules.text.texts import pluralize, printable


def describe_scope(scope: PodFilter) -> str:
    """Return words to append, such as " on node-1 in namespace shop", or "" for the cluster."""
    names = []
    if scope.pods:
        names.append(f" for {', '.join(sorted(pod.name for pod in scope.pods))}")
    if scope.nodes:
        names.append(f" on {', '.join(sorted(scope.nodes))}")
    namespace = f" in namespace {scope.namespace}" if scope.namespace else ""
    return printable(" or".join(names) + namespace)


def count_evictions(evictions: Sequence[PodEviction], remaining: int, scope: PodFilter) -> str:
    """Count the evictions by phase. ``remaining`` counts the other pods on cordoned nodes."""
    where = describe_scope(scope)
    if remaining and not evictions:
        return f"{pluralize(remaining, 'pod')} left to drain{where}"
    if not evictions:
        hint = "; -A shows all" if scope.namespace and not scope.pods else ""
        return f"No evictions in progress{where}{hint}"
    count = Counter(eviction.phase for eviction in evictions)
    phases = ", ".join(f"{count[phase]} {phase}" for phase in Phase if count[phase])
    others = f"; {pluralize(remaining, 'other pod')} left to drain" if remaining else ""
    return f"{pluralize(len(evictions), 'eviction')}{where}: {phases}{others}"
