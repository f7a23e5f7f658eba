"""Draws the stop model's scenes: a command that stops, and the runs that follow it."""

import math
import random
from enum import StrEnum
from typing import NamedTuple

from tests.gate.model.availability_schedules import (
    NEVER,
    DrainSpec,
    PassingPdb,
    Scene,
    WorkloadSpec,
)
from tests.gate.model.node_schedules import PATIENCE

NODE = "node-0"
PER_CLUSTER = 6
AT_MOST = 90
CLOSED_PDB = PassingPdb(-600, NEVER, max_unavailable=0)
GIVEN_UP = PATIENCE + 360
"""After so long without a call, Usher has given a drain up."""


class Program(StrEnum):
    DRAIN = "usher drain"
    EVICT = "usher evict"
    KUBECTL = "kubectl drain"


class Undo(StrEnum):
    UNCORDON = "kubectl uncordon"
    WITHDRAW = "--withdraw"


class Stop(NamedTuple):
    after: float
    """For how long the command runs."""
    pause: float
    program: Program = Program.DRAIN
    next_program: Program | None = Program.DRAIN
    """None if nobody returns."""
    is_deadline: bool = False
    """Whether the requests fail with their deadline before the command withdraws them."""
    is_loop: bool = False
    """Whether the next runs stop too, until one of them finishes."""
    undo: Undo | None = None
    undo_before: float = 0
    """How long before the end of the pause the user does that."""


def only_pod(name="web", **options):
    return WorkloadSpec(name, "Deployment", (NODE,), **{"at_most": AT_MOST} | options)


def scene_of(*workloads, **options):
    return Scene(workloads, (DrainSpec(NODE),), **options)


def draw(seed):
    """Return a scene and its stop."""
    chance = random.Random(f"stops {seed}")
    workloads = []
    while rest := PER_CLUSTER - sum(each.size for each in workloads):
        size = min(rest, chance.choice((1, 1, 1, 2, 3)))
        workloads.append(_workload(chance, f"app{len(workloads)}", size))
    is_full = chance.random() < 0.3
    scene = scene_of(
        *workloads,
        spare_room=0 if is_full else math.inf,
        new_node_after=chance.choice((15, 40)) if is_full else NEVER,
        restarts=chance.random() < 0.2,
    )
    return scene, _stop(chance)


def _workload(chance, name, size):
    options = {"startup": chance.choice((8, 35)), "grace": chance.choice((0, 2))}
    if size > 1:
        kind = chance.choice(("Deployment", "StatefulSet"))
        return WorkloadSpec(name, kind, (NODE,) * size, size * AT_MOST // 2 + 30, **options)
    features = (
        {},
        {},
        {"budget": 1},
        {"passing_pdb": CLOSED_PDB},
        {"busy_seconds": 50},
        {"has_responder": True},
        {"lists_surge": True},
        {"startup": NEVER},
        {"startup": NEVER, "budget": 1},
    )
    return only_pod(name, **options | chance.choice(features))


def _stop(chance):
    program = chance.choice((Program.DRAIN, Program.DRAIN, Program.EVICT))
    is_deadline = chance.random() < 0.2
    if chance.random() < 0.25:  # each run outlasts a responder's work
        pause = chance.choice((1, 10, 45, 200))
        return Stop(30, pause, program, program, is_deadline, is_loop=True)
    after = chance.choice((0.1, chance.uniform(0.1, 3), chance.uniform(3, 30), 20))
    pause = chance.choice((1, 20, chance.uniform(30, 130), 100, 200, GIVEN_UP))
    undo = chance.choice((None, None, None, *Undo))
    before = min(chance.choice((chance.uniform(0, 6), pause)), pause)
    next_program = chance.choice(list(Program))
    return Stop(after, pause, program, next_program, is_deadline, undo=undo, undo_before=before)
