"""Finds the functions whose calls grow faster than the number of a tenant's objects."""

import cProfile
from collections import Counter

from tests.tenant_sweep.cases import many_objects
from tests.tenant_sweep.reads import PRODUCT, is_read_by_servers
from tests.tenant_sweep.trial import play

FEW, MANY = 6, 60
_MAX_FACTOR = 33
"""Linear work grows tenfold, and quadratic work up to 100-fold. A bounded search lies between."""
_MIN_CALLS = 2 * MANY * MANY
"""Below two calls for each pair, a high factor means only that few objects take a shortcut."""


def _count_calls(name, count):
    """Return the violations, and the calls that each of Usher's functions makes or receives."""
    objects, directories = many_objects(name, count), tuple(map(str, PRODUCT))
    is_drained = is_read_by_servers(name)
    with cProfile.Profile() as profile:
        violations = play(objects, is_drained=is_drained).violations
    calls = Counter()
    for entry in profile.getstats():
        code = entry.code
        if not isinstance(code, str) and code.co_filename.startswith(directories):
            place = f"{'/'.join(code.co_filename.split('/')[-3:])}:{code.co_qualname}"
            calls[place] += entry.callcount + sum(each.callcount for each in entry.calls or ())
    return violations, calls


def growth_violations(name):
    violations, few = _count_calls(name, FEW)
    more_violations, many = _count_calls(name, MANY)
    return [
        *violations,
        *more_violations,
        *(
            f"{place}: {few[place]} calls for {FEW} objects, and {count} for {MANY}"
            for place, count in many.most_common()
            if count > max(_MIN_CALLS, _MAX_FACTOR * few[place])
        ),
    ]
