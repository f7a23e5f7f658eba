"""The summary line of ``usher status``."""

from typing import Final

from cli.status.overview import Overview, PodFilter
from cli.status.scope import count_evictions, describe_scope

HELD_PODS: Final = "pods that a policy holds"


def with_unlisted(overview: Overview, *, evictions: bool = False, holds: bool = False) -> Overview:
    """Record what could not be listed. An empty status then does not mean "no evictions"."""
    return overview._replace(
        lacks_evictions=evictions or overview.lacks_evictions,
        lacks_holds=holds or overview.lacks_holds,
    )


def scope_of(overview: Overview) -> PodFilter:
    return overview.selection._replace(namespace=overview.namespace)


def summarize(overview: Overview) -> str:
    """Return the summary line, which rules out evictions only if all of them can be listed."""
    scope = scope_of(overview)
    if not (overview.evictions or overview.remaining):
        none_found = f"No evictions found{describe_scope(scope)}"
        if overview.lacks_evictions:
            return f"{none_found}, but some may be in progress that cannot be listed"
        if overview.lacks_holds:
            return f"{none_found}, but a policy may hold pods that cannot be listed"
    return count_evictions(overview.evictions, len(overview.remaining), scope)
