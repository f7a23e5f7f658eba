"""Runs the real gate and controller in virtual time, and reads their marks on nodes."""

import asyncio
from contextlib import asynccontextmanager
from functools import wraps

from controller import app
from controller.metrics import Metrics
from tests.fakes import virtual_time
from tests.fakes.hold_cluster import DISABLED, OWNER, NodeLink
from tests.fakes.stateful_set_cluster import Replica

JOB = {"atMost": "10m"}
RUNNER = JOB | {"while": {"matchLabels": {"busy": "true"}}}
MARKS = {DISABLED: "true", OWNER: "true"}


def in_virtual_time(test):
    @wraps(test)
    def run(**arguments):
        virtual_time.run(test(**arguments), "controller", "cluster", "webhook")

    return run


@asynccontextmanager
async def usher(world, lease=None, **settings):
    """Run the gate and a controller, and yield the gate."""
    options = {"workers": 2, "stand_down": False, "annotate_held_nodes": True} | settings
    link = NodeLink(world, 0)
    replica = Replica(world, probes="wait" in settings and settings["wait"].probes)
    controller = app.Controller(link, app.Settings(None, "c", lease, **options), Metrics())
    async with asyncio.TaskGroup() as group:
        tasks = list(map(group.create_task, (controller.watch_and_reconcile(), replica.gate.run())))
        await asyncio.sleep(5)
        yield replica
        for task in tasks:
            task.cancel()


def marks(world, name):
    return world.annotations(name), world.taints(name)
