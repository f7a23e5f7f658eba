"""The summary line of ``usher status``."""

from typing import Final

from cli.status._scope import count_evictions, describe_scope
from cli.status.overview import Overview, PodFilter
from rules._compat.extended_tuple import ExtendedTuple

HELD_PODS: Final = "pods that a policy holds"


class _PartialOverview(ExtendedTuple, Overview):
    lacks_evictions: bool = False
    lacks_holds: bool = False
    selection: PodFilter = PodFilter()


def _as_partial(overview: Overview) -> _PartialOverview:
    return overview if isinstance(overview, _PartialOverview) else _PartialOverview.extend(overview)


def with_unlisted(overview: Overview, *, evictions: bool = False, holds: bool = False) -> Overview:
    """Record what could not be listed. An empty status then does not mean "no evictions"."""
    known = _as_partial(overview)
    return _PartialOverview.extend(
        overview,
        lacks_evictions=evictions or known.lacks_evictions,
        lacks_holds=holds or known.lacks_holds,
        selection=known.selection,
    )


def with_selection(overview: Overview, selection: PodFilter) -> Overview:
    """Record the pods and nodes to which the status is limited."""
    return _PartialOverview.extend(
        overview, **vars(_as_partial(overview)) | {"selection": selection}
    )


def scope_of(overview: Overview) -> PodFilter:
    return _as_partial(overview).selection._replace(namespace=overview.namespace)


def summarize(overview: Overview) -> str:
    """Return the summary line, which rules out evictions only if all of them can be listed."""
    known, scope = _as_partial(overview), scope_of(overview)
    if not (overview.evictions or overview.remaining):
        none_found = f"No evictions found{describe_scope(scope)}"
        if known.lacks_evictions:
            return f"{none_found}, but some may be in progress that cannot be listed"
        if known.lacks_holds:
            return f"{none_found}, but a policy may hold pods that cannot be listed"
    return count_evictions(overview.evictions, len(overview.remaining), scope)
