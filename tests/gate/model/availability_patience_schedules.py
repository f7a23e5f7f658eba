"""Draws the availability model's scenes in which only waiting keeps a workload up.

An only pod's replacement needs a new node, a PDB keeps no pod of a single replica, or a quota ends
while its workload's controller is in a long backoff.
"""

import random

from tests.gate.model.availability_schedules import (
    LONG_LIMIT,
    NEVER,
    PER_CLUSTER,
    Action,
    Change,
    DrainSpec,
    Moment,
    Scene,
    WorkloadSpec,
)

THEME = "patience"
CONFLICTS = (
    "1 node(s) didn't match pod anti-affinity rules",
    "1 node(s) didn't have free ports for the requested pod ports",
    "1 node(s) didn't match pod topology spread constraints",
)
"""What kube-scheduler says of a node that has room."""
_NODE = "node-0"


def draw(seed):
    """The three kinds of scene take turns, so that a short run has each of them."""
    chance = random.Random(f"{THEME} {seed}")
    kind = (_needs_new_node, _under_lenient_pdb, _denied_for_a_time)[seed % 3]
    workloads = []
    while rest := PER_CLUSTER - sum(each.size for each in workloads):
        workloads.append(kind(chance, f"app{len(workloads)}", rest))
    return Scene(
        tuple(workloads),
        (DrainSpec(_NODE),),
        period=chance.choice((5, 5, 10, 20)),
        order=chance.randrange(1000),
        restarts=chance.random() < 0.2,
        new_node_after=chance.choice((30, 90, 200)) if kind is _needs_new_node else NEVER,
    )


def _workload(chance, name, kind, size, **options):
    times = {"startup": chance.choice((3, 8, 40)), "grace": chance.choice((0, 2, 30))}
    return WorkloadSpec(name, kind, (_NODE,) * size, LONG_LIMIT, **times, **options)


def _needs_new_node(chance, name, _most):
    return _workload(chance, name, "Deployment", 1, conflict=chance.choice(CONFLICTS))


def _under_lenient_pdb(chance, name, most):
    """A single replica is in a rollout, or a pair is scaled down to one."""
    size = min(most, chance.choice((1, 1, 2)))
    change = Change(Moment.GRACE, chance.uniform(1, 3), Action.SCALE, 1)
    if size == 1:
        start, unready = chance.uniform(-3, -0.5), chance.choice((10, 25, 55))
        change = Change(Moment.ANY_TIME, start, Action.RESTART, seconds=unready)
    return _workload(chance, name, "Deployment", size, budget=1, changes=(change,))


def _denied_for_a_time(chance, name, most):
    kind = chance.choice(("Deployment", "Deployment", "StatefulSet", "ReplicaSet", "Rollout"))
    size = min(most, chance.choice((1, 2, 3, 4, 8)))
    changes = [Change(Moment.ANY_TIME, -3, Action.QUOTA, 0, chance.choice((20, 55, 90, 150, 400)))]
    if kind == "Deployment" and size > 1 and chance.random() < 0.3:
        changes.append(Change(Moment.ANY_TIME, -40, Action.RESTART, seconds=900))
    is_ordered = chance.random() < 0.5
    return _workload(chance, name, kind, size, changes=tuple(changes), is_ordered=is_ordered)
