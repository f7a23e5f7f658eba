"""Builds the sizes of a workload under ``keepAvailable``."""

from controller._add_ons.keep_available.sizes import compute_sizes


def sizes_of(existing, **known):
    """By default, the cache is current, no pod has left, and the owner has not been asked."""
    defaults = {
        "cached": existing,
        "departed": 0,
        "recorded": 0,
        "scale": None,
        "without_surge": None,
        "wants_several": False,
    }
    return compute_sizes(existing=existing, **defaults | known)
