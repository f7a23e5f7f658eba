"""Draws the availability model's scenes in which pods turn unready during a drain.

Members of a store are ready only together, or a probe fails for a time, or a pod was broken before.
"""

import random
from dataclasses import replace

from tests.gate.model.availability_schedules import (
    ALL_AT_ONCE,
    IN_GROUPS,
    LONG_LIMIT,
    PER_CLUSTER,
    SPARE,
    DrainSpec,
    Fault,
    Scene,
    WorkloadSpec,
)
from tests.gate.model.callers import STYLES

THEME = "peers"
_NODES = ("node-0", "node-1", "node-2")


def draw(seed):
    chance = random.Random(f"{THEME} {seed}")
    nodes = _NODES[: chance.choice((1, 2, 3))]
    workloads = [_store(chance, _workload(chance, "app0", 3, nodes))]
    while rest := PER_CLUSTER - sum(each.size for each in workloads):
        size = min(rest, chance.choice((1, 1, 2, 3, 3, 5)))
        trouble = chance.choice((_store, _failing_probe, _failing_probe, _broken_before))
        workloads.append(trouble(chance, _workload(chance, f"app{len(workloads)}", size, nodes)))
    styles = (ALL_AT_ONCE, ALL_AT_ONCE, IN_GROUPS, *STYLES)
    return Scene(
        tuple(workloads),
        tuple(DrainSpec(node, chance.choice(styles)) for node in nodes),
        period=chance.choice((5, 5, 10, 20)),
        is_parallel=chance.random() < 0.5,
        order=chance.randrange(1000),
        has_surge=chance.random() < 0.8,
        restarts=chance.random() < 0.2,
    )


def _workload(chance, name, size, nodes):
    return WorkloadSpec(
        name,
        chance.choice(("Deployment", "Deployment", "StatefulSet")),
        (nodes[0], *chance.choices((*nodes, *nodes, SPARE), k=size - 1)),
        chance.choice((60, 130, 240)),
        startup=chance.choice((8, 25, 40)),
        grace=chance.choice((0, 2, 30)),
    )


def _store(chance, spec):
    at_most = chance.choice((spec.at_most, LONG_LIMIT))
    return replace(spec, at_most=at_most, quorum=spec.size, probe_seconds=chance.choice((0, 2, 7)))


def _failing_probe(chance, spec):
    """As when a shared database restarts."""
    after, seconds = chance.uniform(1, 30), chance.choice((8, 8, 30))
    faults = (Fault(place, after, is_lasting=False, seconds=seconds) for place in range(spec.size))
    return replace(spec, faults=tuple(faults))


def _broken_before(chance, spec):
    fault = Fault(chance.randrange(spec.size), chance.choice((-600, -10)), chance.random() < 0.5)
    return replace(spec, faults=(fault,))
