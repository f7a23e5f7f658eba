"""Draws the availability model's scenes in which replacements are denied or late.

Each pause, quota and broken rollout ends, so the drains must end without the help of ``atMost``.
"""

import random
from dataclasses import replace

from tests.gate.model import availability_owner_schedules
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    PER_CLUSTER,
    SPARE,
    Action,
    Change,
    Moment,
    WorkloadSpec,
)

THEME = "places"
_NODES = ("node-0", "node-0", "node-0", "node-1", SPARE)
_MOMENTS = (Moment.ANY_TIME, Moment.ANY_TIME, Moment.TURN, Moment.GRACE, Moment.GRACE)


def draw(seed):
    """The tools and Usher's troubles are those of the theme ``owners``."""
    chance, scene = random.Random(f"{THEME} {seed}"), availability_owner_schedules.draw(seed)
    has_surge, workloads = chance.random() < 0.7, []
    while rest := PER_CLUSTER - sum(each.size for each in workloads):
        size = min(rest, chance.choice((1, 1, 2, 2, 2, 3, 4, 5, 8)))
        workloads.append(_workload(chance, f"app{len(workloads)}", size, has_surge=has_surge))
    return replace(scene, workloads=tuple(workloads), has_surge=has_surge)


def _workload(chance, name, size, *, has_surge):
    kind = chance.choice((*["Deployment"] * 4, "Rollout", "Rollout", "StatefulSet", "ReplicaSet"))
    lists_surge = has_surge and kind == "Deployment" and chance.random() < 0.4
    is_surged = lists_surge or (has_surge and kind == "Deployment" and size == 1)
    moments = (*_MOMENTS, *[Moment.SURGE] * 5 * is_surged)
    changes = [_quota(chance, size, chance.choice(moments))]
    budget = int(lists_surge and size > 1 and chance.random() < 0.3)
    if not budget:
        if kind in ("Deployment", "Rollout") and chance.random() < 0.5:
            changes += _unfinished_rollout(chance)
        changes += [_change(chance, size, chance.choice(moments))] * chance.choice((0, 1, 1))
    return WorkloadSpec(
        name,
        kind,
        ("node-0", *chance.choices(_NODES, k=size - 1)),
        LONG_LIMIT,
        recreation=chance.choice((0.01, 0.01, 0.01, 8)),
        startup=chance.choice((3, 8, 40)),
        grace=chance.choice((0, 2, 30)),
        budget=budget,
        changes=tuple(changes),
        is_ordered=chance.random() < 0.5,
        lists_surge=lists_surge,
    )


def _delay(chance, moment):
    if moment is Moment.ANY_TIME:
        return chance.choice((-20, -20, chance.uniform(0, 60)))
    return chance.choice((0, 0, 1, 3, 10))


def _quota(chance, size, moment):
    """A limit of zero stands for another admission webhook that is down."""
    limit, seconds = chance.choice((0, 0, size, size, size + 1)), chance.choice((20, 100, 250))
    return Change(moment, _delay(chance, moment), Action.QUOTA, limit, seconds)


def _unfinished_rollout(chance):
    """Its new pods are broken, or it is paused after its first step."""
    start = chance.choice((-40, -40, chance.uniform(0, 30)))
    if chance.random() < 0.4:
        return [Change(Moment.ANY_TIME, start, Action.RESTART, seconds=chance.choice((0, 200)))]
    return [
        Change(Moment.ANY_TIME, start, Action.RESTART),
        Change(Moment.ANY_TIME, start + 0.025, Action.PAUSE, seconds=300),
    ]


def _change(chance, size, moment):
    if chance.random() < 0.3:
        return Change(moment, _delay(chance, moment), Action.DELETE_POD)
    sizes = (3, 3, 2, 5) if size == 1 else (size - 1, size - 1, size // 2, size + 1)
    return Change(moment, _delay(chance, moment), Action.SCALE, chance.choice(sizes))
