"""Computes how many pods a workload has, and how many it should have. Pure."""

from typing import NamedTuple


class Sizes(NamedTuple):
    existing: int
    expected: int
    """Its existing pods, and those that have left, unless its owner no longer wants them."""
    wanted: int
    """Its expected pods, without those that its owner has shown to be extra."""
    to_regain: int
    """Its wanted pods, without those that surge has added. A turn records this number."""
    is_pod_missing: bool = False
    """Whether a pod has left without a successor, or its owner wants more pods than exist."""
    rests_on_scale: bool = False
    """Whether the owner's answer frees a place, so that a turn needs a fresh one."""


def compute_sizes(
    existing: int,
    *,
    cached: int | None = None,
    departed: int = 0,
    recorded: int = 0,
    scale: int | None = None,
    without_surge: int | None = None,
) -> Sizes:
    """Return a workload's sizes. Each minimum skips the numbers that are unknown.

        remembered = max(existing, cached + departed, recorded)
        expected   = max(existing, min(remembered, scale), 2 if its owner wants several)
        wanted     = min(expected, scale)
        to_regain  = min(wanted, without_surge)

    ``cached`` counts the cache's pods, if the ``existing`` ones come from another read.
    ``departed`` pods have left the cache a moment ago. ``recorded`` is the largest size of a taken
    place. ``scale`` is the owner's answer, and ``without_surge`` its count before a running surge.

    A higher answer adds no expected pod. A scale-up that a quota denies would otherwise stall the
    drain, although no turn has cost the workload those pods.
    """
    cached = existing if cached is None else cached
    remembered = max(existing, cached + departed, recorded)
    least = 2 if wants_several(scale, without_surge) else 0
    expected = max(existing, _min_known(remembered, scale), least)
    wanted = _min_known(expected, scale)
    return Sizes(
        existing,
        expected,
        wanted,
        to_regain=_min_known(wanted, without_surge or None),
        is_pod_missing=max(remembered, expected, scale or 0) > existing,
        rests_on_scale=wanted < remembered,
    )


def wants_several(scale: int | None, without_surge: int | None) -> bool:
    """During a surge, the owner's answer includes surge's replicas, which do not count."""
    replicas = scale if without_surge is None else without_surge
    return replicas is not None and replicas > 1


def _min_known(*numbers: int | None) -> int:
    return min(each for each in numbers if each is not None)
