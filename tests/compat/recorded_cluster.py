"""Loads the objects of a release's drain into the simulated cluster."""

import asyncio
import json
import random
from datetime import datetime, timedelta
from typing import NamedTuple

from rules.text.times import parse_time
from tests.builders.served_objects import NAMESPACE
from tests.compat import RELEASED
from tests.fakes.api_store import START
from tests.fakes.hold_cluster import HoldWorld

CALLER = "admin"
"""The user of every recorded call."""


class Snapshot(NamedTuple):
    """A file with the objects of one namespace, all read at ``time``."""

    file: str
    namespace: str
    time: datetime

    @classmethod
    def load(cls, file):
        """Return the snapshot in a file whose namespace and time the recorder has noted."""
        path = RELEASED / file
        noted = json.loads(path.with_name("snapshots.json").read_text())[path.name]
        return cls(file, noted["namespace"], parse_time(noted["time"]))

    @property
    def release(self):
        return self.file.partition("/")[0]

    def documents(self):
        """Return the recorded objects, moved to the simulated cluster's only namespace."""
        text = (RELEASED / self.file).read_text().replace(self.namespace, NAMESPACE)
        return [json.loads(line) for line in text.splitlines()]


def pod_of(document):
    """Return the name of the pod that an object belongs to, or "" if it serves all pods."""
    match document["kind"]:
        case "EvictionHold":
            return document["spec"]["pod"]["name"]
        case "Eviction" | "EvictionRequest":
            return document["spec"]["target"]["pod"]["name"]
        case "Pod" | "Node":
            return document["metadata"]["name"].removesuffix(f".{NAMESPACE}")
    return ""


class WorldWithVolumes(HoldWorld):
    def __init__(self, chance):
        super().__init__(chance)
        for resource in ("persistentvolumeclaims", "persistentvolumes", "events"):
            self.serve(resource)

    def serve(self, resource):
        self._known[resource], self._events[resource], self.store.stored[resource] = {}, [], {}


class RecordedCluster:
    """The simulated cluster with recorded objects, from the time of the recording."""

    def __init__(self, documents, time):
        self.world = WorldWithVolumes(random.Random(1))
        self.gate = None
        self.world.jumped = time - START - timedelta(seconds=self.world.seconds)
        with self.world.change() as store:
            for each in documents:
                resource = f"{each['kind'].lower()}s".replace("policys", "policies")
                objects = store.pods if resource == "pods" else store.stored[resource]
                del each["metadata"]["resourceVersion"]
                each["metadata"].setdefault("generation", 1)  # the simulation increments it
                objects[each["metadata"]["name"]] = each

    @property
    def now(self):
        return START + timedelta(seconds=self.world.seconds) + self.world.jumped

    async def sleep_until(self, time):
        await asyncio.sleep((time - self.now).total_seconds())
