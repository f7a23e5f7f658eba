"""The summary line of ``usher status``."""

from collections import Counter
from collections.abc import Sequence
from typing import Final

from cli.status.overview import Overview, Phase, PodEviction, PodFilter
from rules.text.texts import pluralize, printable

HELD_PODS: Final = "pods that a policy holds"


def with_unlisted(overview: Overview, *, evictions: bool = False, holds: bool = False) -> Overview:
    """Record what could not be listed. An empty status then does not mean "no evictions"."""
    return overview._replace(
        lacks_evictions=evictions or overview.lacks_evictions,
        lacks_holds=holds or overview.lacks_holds,
    )


def summarize(overview: Overview) -> str:
    """Return the summary line, which rules out evictions only if all of them can be listed."""
    scope = overview.selection
    if not (overview.evictions or overview.remaining):
        none_found = f"No evictions found{describe_scope(scope)}"
        if overview.lacks_evictions:
            return f"{none_found}, but some may be in progress that cannot be listed"
        if overview.lacks_holds:
            return f"{none_found}, but a policy may hold pods that cannot be listed"
    return count_evictions(overview.evictions, len(overview.remaining), scope)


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
