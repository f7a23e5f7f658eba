"""Draws the availability model's scenes in which owners change their workloads.

Every replacement starts in the end, so the drains must end without the help of ``atMost``.
"""

import random

from tests.gate.model.availability_schedules import (
    ALL_AT_ONCE,
    IN_GROUPS,
    LONG_LIMIT,
    PER_CLUSTER,
    SPARE,
    Action,
    Change,
    DrainSpec,
    Moment,
    Scene,
    WorkloadSpec,
)
from tests.gate.model.callers import STYLES

THEME = "owners"
_NODES = ("node-0", "node-1")


def draw(seed):
    """The moments take turns, so that a short run has each of them."""
    chance, moment = random.Random(seed), list(Moment)[seed % len(Moment)]
    workloads = [_workload(chance, "app0", 1 if moment is Moment.SURGE else 4, moment)]
    while rest := PER_CLUSTER - sum(each.size for each in workloads):
        size = min(rest, chance.choice((1, 1, 2, 2, 3, 4, 5, 8)))
        workloads.append(_workload(chance, f"app{len(workloads)}", size, moment))
    styles = (ALL_AT_ONCE, ALL_AT_ONCE, ALL_AT_ONCE, IN_GROUPS, *STYLES)
    restarts, read_seconds = chance.choice(((False, None), (False, 0.2), (True, None)))
    has_new_leader = moment is Moment.NEW_LEADER or chance.random() < 0.2
    return Scene(
        tuple(workloads),
        tuple(
            DrainSpec(node, chance.choice(styles), boot_seconds=chance.choice((5, 40)))
            for node in _NODES
        ),
        period=chance.choice((5, 5, 10, 20, 65)),
        is_parallel=moment is not Moment.BETWEEN_DRAINS and chance.random() < 0.3,
        order=chance.randrange(1000),
        has_surge=moment is Moment.SURGE or chance.random() < 0.5,
        restarts=restarts,
        read_seconds=read_seconds,
        leaderless_seconds=chance.choice((1, 20)) if has_new_leader else 0,
    )


def _workload(chance, name, size, moment):
    kinds = ("Deployment", "Deployment", "StatefulSet", "StatefulSet", "ReplicaSet")
    kind = "Deployment" if moment is Moment.SURGE and size == 1 else chance.choice(kinds)
    moments = (moment, *chance.choices(list(Moment), k=chance.choice((0, 1, 1, 2))))
    return WorkloadSpec(
        name,
        kind,
        ("node-0", *(chance.choice((*_NODES, "node-0", SPARE)) for _ in range(size - 1))),
        LONG_LIMIT,
        recreation=chance.choice((0.01, 0.01, 0.01, 1, 8)),
        startup=chance.choice((3, 8, 40)),
        grace=chance.choice((0, 2, 15, 30, 120)),
        changes=tuple(_change(chance, kind, size, each) for each in moments),
        is_ordered=chance.random() < 0.6,
        quota_seconds=chance.choice((0, 0, 0, 0, 100)),
    )


def _change(chance, kind, size, moment):
    after = chance.choice((0, 0, 1, 3, 10))
    if moment is Moment.ANY_TIME:
        after = chance.uniform(0, 90)
    actions = [Action.SCALE] * 5 + [Action.RECREATE]
    if kind != "ReplicaSet":
        actions += [Action.RESTART] * 2
    sizes = (*[size - 1] * 4, size // 2, 1, 0, size, size + 1, 2 * size + 1)
    return Change(moment, after, chance.choice(actions), chance.choice(sizes))
