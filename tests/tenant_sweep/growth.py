"""Finds the functions whose calls grow faster than the number of a tenant's objects."""

import cProfile
from collections import Counter
from functools import partial

from tests.tenant_sweep.cases import many_objects
from tests.tenant_sweep.reads import PRODUCT, is_read_by_servers
from tests.tenant_sweep.samples import SAMPLES
from tests.tenant_sweep.trial import play

_FEW = 6
_FEW_PODS = 10
"""``keepAvailable`` collects the changes of a workload only from this size on."""
_MAX_FACTOR = 15
"""Linear work grows tenfold, and quadratic work up to 100-fold."""
_MIN_CALLS_PER_PAIR = 2
"""Below this, a high factor means only that few objects take a shortcut."""


def _count_calls(play_trial, objects):
    """Return the violations, and the calls that each of Usher's functions makes or receives."""
    directories = tuple(map(str, PRODUCT))
    with cProfile.Profile() as profile:
        violations = play_trial(objects).violations
    calls = Counter()
    for entry in profile.getstats():
        code = entry.code
        if not isinstance(code, str) and code.co_filename.startswith(directories):
            place = f"{'/'.join(code.co_filename.split('/')[-3:])}:{code.co_qualname}"
            calls[place] += entry.callcount + sum(each.callcount for each in entry.calls or ())
    return violations, calls


def growth_violations(name, play_trial=None):
    """``play_trial`` takes the objects, and replaces the ordinary trial."""
    play_trial = play_trial or partial(play, is_drained=is_read_by_servers(name))
    few = _FEW_PODS if SAMPLES[name].build("any")["kind"] == "Pod" else _FEW
    many = 10 * few
    violations, calls = _count_calls(play_trial, many_objects(name, few))
    more_violations, more_calls = _count_calls(play_trial, many_objects(name, many))
    return [
        *violations,
        *more_violations,
        *(
            f"{place}: {calls[place]} calls for {few} objects, and {count} for {many}"
            for place, count in more_calls.most_common()
            if count > max(_MIN_CALLS_PER_PAIR * many**2, _MAX_FACTOR * calls[place])
        ),
    ]
