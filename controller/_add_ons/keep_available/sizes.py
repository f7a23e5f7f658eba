"""Computes how many pods a workload has, and how many it should have. Pure."""

from typing import NamedTuple


class Sizes(NamedTuple):
    existing: int
    expected: int
    """Its existing pods, and those that are still to come."""
    wanted: int
    """Its expected pods, without those that its owner has shown to be extra."""
    to_regain: int
    """Its wanted pods, without those that surge has added. A turn records this number."""


def compute_sizes(
    *,
    existing: int,
    cached: int,
    departed: int,
    recorded: int,
    scale: int | None,
    without_surge: int | None,
    wants_several: bool,
) -> Sizes:
    """Return a workload's sizes. Each minimum skips the numbers that are unknown.

        remembered = max(cached + departed, recorded)
        expected   = max(existing, min(remembered, scale), 2 if wants_several)
        to_regain  = min(expected, scale, without_surge)
        wanted     = to_regain if scale is known, else expected

    ``departed`` pods have left the cache a moment ago. ``recorded`` is the largest size of a taken
    place. ``scale`` is the owner's answer, and ``without_surge`` its count before a running surge.
    """
    remembered = max(cached + departed, recorded)
    expected = max(existing, _min_known(remembered, scale), 2 if wants_several else 0)
    to_regain = _min_known(expected, scale, without_surge or None)
    return Sizes(existing, expected, expected if scale is None else to_regain, to_regain)


def _min_known(*numbers: int | None) -> int:
    return min(each for each in numbers if each is not None)
