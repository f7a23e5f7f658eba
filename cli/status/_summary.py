"""The summary line of ``usher status``."""

from cli.status.formatting import summary_line
from cli.status.overview import Overview


class UnlistedHolds(str):
    """An entry of ``Overview.unknown``. With one, an empty status does not mean "no evictions"."""

    __slots__ = ()

    @classmethod
    def because(cls, cause: str) -> "UnlistedHolds":
        return cls(f"pods that a policy holds: {cause}")


class UnlistedEvictions(str):
    """Like ``UnlistedHolds``, for Evictions and EvictionRequests."""

    __slots__ = ()


def summarize(overview: Overview) -> str:
    """Return the summary line, which rules out evictions only if all of them can be listed."""
    is_empty = not (overview.evictions or overview.remaining)
    if is_empty and any(isinstance(each, UnlistedEvictions) for each in overview.unknown):
        return "No evictions found, but some may be in progress that cannot be listed"
    if is_empty and any(isinstance(each, UnlistedHolds) for each in overview.unknown):
        return "No evictions found, but a policy may hold pods that cannot be listed"
    return summary_line(overview.evictions, overview.namespace, len(overview.remaining))
