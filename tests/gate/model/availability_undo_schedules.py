"""Draws the availability model's scenes in which surge is undone during broken rollouts.

The drain is stopped, or ``atMost`` ends the surges of single replicas. Some rollouts are repaired.
"""

import math
import random

from tests.gate.model.availability_rollouts import Strategy
from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    NEVER,
    PER_CLUSTER,
    SPARE,
    Action,
    Change,
    DrainSpec,
    Moment,
    OnTimeout,
    PassingPdb,
    Scene,
    WorkloadSpec,
)

THEME = "undo"
CLOSED_PDB = PassingPdb(-600, NEVER, max_unavailable=0)
_NODE = "node-0"
_STRATEGIES = (*[Strategy()] * 4, Strategy(1, 0), Strategy(1, 1), Strategy("50%", "50%"))


def draw(seed):
    chance = random.Random(f"{THEME} {seed}")
    is_stopped, workloads = seed % 3 != 2, []
    while rest := PER_CLUSTER - sum(each.size for each in workloads):
        size = min(rest, chance.choice((1, 1, 2, 2, 3, 3, 4, 7))) if is_stopped else 1
        workloads.append(_workload(chance, f"app{len(workloads)}", size, is_stopped=is_stopped))
    timeout = chance.choice((25, 45, 60)) if is_stopped else None
    return Scene(
        tuple(workloads),
        (DrainSpec(_NODE, timeout=timeout, on_timeout=OnTimeout.GIVE_UP),),
        period=chance.choice((5, 10)),
        spare_room=chance.choice((0, 3, math.inf, math.inf)),
        order=chance.randrange(1000),
        cleanup_seconds=120,
    )


def _workload(chance, name, size, *, is_stopped):
    starts = sorted(chance.uniform(0, 20) for _ in range(chance.choice((1, 1, 2, 2, 3))))
    changes = [Change(Moment.SURGE, start, Action.RESTART, seconds=NEVER) for start in starts]
    if chance.random() < 0.3:
        changes.append(Change(Moment.SURGE, chance.uniform(20, 90), Action.RESTART))
    if chance.random() < 0.25:
        changes.append(Change(Moment.SURGE, 1, Action.QUOTA, size + 1, chance.choice((20, 50))))
    has_pdb = is_stopped and chance.random() < 0.5
    return WorkloadSpec(
        name,
        "Deployment",
        (_NODE, *chance.choices((_NODE, SPARE), k=size - 1)),
        LONG_LIMIT if is_stopped else chance.choice((40, 90)),
        startup=chance.choice((8, 25, 60, 60)),
        grace=chance.choice((0, 2, 30)),
        passing_pdb=CLOSED_PDB if has_pdb else None,
        changes=tuple(changes),
        lists_surge=size > 1 or (is_stopped and chance.random() < 0.3),
        rolling_update=chance.choice(_STRATEGIES),
    )
