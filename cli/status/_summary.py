"""The summary line of ``usher status``."""

from typing import Self

from cli.status.formatting import summary_line
from cli.status.overview import Overview


class Unlisted(str):  # noqa: SLOT000 - a subclass of str can have no slot for a field
    """An entry of ``Overview.unknown`` that says what an empty status cannot rule out.

    The released tuple can get no further field, and these entries must remain strings.
    """

    hides_evictions: bool
    hides_holds: bool

    def __new__(cls, text: str, *, evictions: bool = False, holds: bool = False) -> Self:
        entry = super().__new__(cls, text)
        entry.hides_evictions, entry.hides_holds = evictions, holds
        return entry


def unlisted_holds(cause: str) -> Unlisted:
    return Unlisted(f"pods that a policy holds: {cause}", holds=True)


def summarize(overview: Overview) -> str:
    """Return the summary line, which rules out evictions only if all of them can be listed."""
    is_empty = not (overview.evictions or overview.remaining)
    unlisted = [each for each in overview.unknown if isinstance(each, Unlisted)]
    if is_empty and any(each.hides_evictions for each in unlisted):
        return "No evictions found, but some may be in progress that cannot be listed"
    if is_empty and any(each.hides_holds for each in unlisted):
        return "No evictions found, but a policy may hold pods that cannot be listed"
    return summary_line(overview.evictions, overview.namespace, len(overview.remaining))
