"""The summary line of ``usher status``."""

from typing import Final

from cli.status.formatting import summary_line
from cli.status.overview import Overview
from rules._compat.extended_tuple import ExtendedTuple

HELD_PODS: Final = "pods that a policy holds"


class _PartialOverview(ExtendedTuple, Overview):
    lacks_evictions: bool
    lacks_holds: bool


def with_unlisted(overview: Overview, *, evictions: bool = False, holds: bool = False) -> Overview:
    """Record what could not be listed. An empty status then does not mean "no evictions"."""
    if isinstance(overview, _PartialOverview):
        evictions, holds = evictions or overview.lacks_evictions, holds or overview.lacks_holds
    return _PartialOverview.extend(overview, lacks_evictions=evictions, lacks_holds=holds)


def summarize(overview: Overview) -> str:
    """Return the summary line, which rules out evictions only if all of them can be listed."""
    if isinstance(overview, _PartialOverview) and not (overview.evictions or overview.remaining):
        if overview.lacks_evictions:
            return "No evictions found, but some may be in progress that cannot be listed"
        if overview.lacks_holds:
            return "No evictions found, but a policy may hold pods that cannot be listed"
    return summary_line(overview.evictions, overview.namespace, len(overview.remaining))
