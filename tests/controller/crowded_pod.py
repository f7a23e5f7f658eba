"""One pod with many requests or Evictions, and a whole controller that starts to lead beside it."""

import asyncio
from datetime import timedelta
from types import SimpleNamespace

import msgspec

from cluster.client import WatchEvent
from cluster.event import EventLevel
from cluster.failures import NotFound
from cluster.resources import EVICTION_REQUESTS, EVICTIONS, NODES, PODS, POLICIES
from controller import app
from controller.metrics import Metrics
from rules.model.lifecycle.request_metadata import CALL_TIME_ANNOTATION, QUEUED_ANNOTATION
from rules.model.lifecycle.slot_requests import SLOTS_ANNOTATION
from rules.model.lifecycle.states import CANCELED, EVICTION_INVALID
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.served_objects import NAMESPACE
from tests.fakes import virtual_time
from tests.fakes.api_store import START
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection

_NOW = format_time(START)
_POD = served_objects.pod("db-0", 1)
_POD["spec"]["nodeName"] = "node-0"
_TARGET = served_objects.target_of(_POD)
_NODE = {"metadata": {"name": "node-0"}, "spec": {}}
_POLICY = {
    "metadata": {"name": "jobs", "namespace": NAMESPACE, "uid": "policy"},
    "spec": {"podSelector": {}, "wait": {"atMost": "4h"}},
}


def _failed(document, reason):
    condition = {"type": "Failed", "status": "True", "reason": reason, "lastTransitionTime": _NOW}
    return document | {"status": {"observedGeneration": 1, "conditions": [condition]}}


def active_request(number, intent="Eviction"):
    return served_objects.request(f"r{number}", _TARGET, 10 + number, _NOW, "a.io/loop", intent)


def finished_request(number):
    return _failed(active_request(number), EVICTION_INVALID)


def queued_request(number):
    document = active_request(number, "Withdrawn")
    times = dict.fromkeys((QUEUED_ANNOTATION, CALL_TIME_ANNOTATION), _NOW)
    document["metadata"]["annotations"] = times | {SLOTS_ANNOTATION: "true"}
    return document


def request_that_ended_in_the_queue(number):
    return _failed(queued_request(number), EVICTION_INVALID)


def canceled_eviction(number):
    name = f"pod-{number + 1}-db-0"
    return _failed(served_objects.eviction(name, _TARGET, 10**6 + number, _NOW), CANCELED)


CROWDS = {
    "finished requests": finished_request,
    "active requests": active_request,
    "queued requests": queued_request,
    "canceled Evictions": canceled_eviction,
}


def _encoded(document, version):
    metadata = document["metadata"] | {"resourceVersion": str(version)}
    return msgspec.Raw(msgspec.json.encode(document | {"metadata": metadata}))


class CrowdedCluster(SteadyConnection, FakeLists):
    """A held pod with the given requests and Evictions. Patches change nothing."""

    clock_ahead = timedelta()
    time = SimpleNamespace(
        now=lambda: START,
        last_correction=None,
        is_known=True,
        is_settled=True,
        jumps=0,
    )

    def __init__(self, documents):
        self._objects = {PODS: [_POD], NODES: [_NODE], POLICIES: [_POLICY]}
        self._objects[EVICTIONS] = [each for each in documents if each["kind"] == "Eviction"]
        self._objects[EVICTION_REQUESTS] = [
            each for each in documents if each["kind"] != "Eviction"
        ]
        self._by_name = {
            (resource, each["metadata"]["name"]): each
            for resource, found in self._objects.items()
            for each in found
        }
        self._version = 1
        self.patches = []

    async def version(self, _resource):
        return "1"

    async def answer_list(self, query):
        return Listed([_encoded(each, 1) for each in self._objects.get(query.resource, ())])

    async def watch(self, resource, _version, opened=lambda: None, **_):
        """After a second, report a change of every request."""
        opened()
        await asyncio.sleep(1)
        for each in self._objects[resource] if resource == EVICTION_REQUESTS else ():
            self._version += 1
            yield WatchEvent("MODIFIED", _encoded(each, self._version))
        await asyncio.Event().wait()

    async def get(self, resource, key, **_):
        if (found := self._by_name.get((resource, key.name))) is None:
            raise NotFound(key.name)
        return found

    async def apply(self, resource, key, document, **_):
        stored = self._by_name.get((resource, key.name))
        return stored or await self.create(resource, key.namespace, document)

    async def merge(self, resource, key, patch):
        self.patches.append((key.name, patch))
        return await self.get(resource, key)

    async def create(self, resource, _namespace, document):
        self._version += 1
        metadata = document["metadata"] | {"uid": resource.name, "creationTimestamp": _NOW}
        metadata |= {"generation": 1, "resourceVersion": str(self._version)}
        stored = self._by_name[resource, metadata["name"]] = document | {"metadata": metadata}
        return stored

    async def replace(self, resource, key, document):
        return await self.create(resource, key.namespace, document)


def lead(cluster):
    """Run a new leader for two virtual seconds. None of its work may fail."""
    metrics = Metrics()

    async def main():
        settings = app.Settings(None, "me", None, stand_down=False, events=EventLevel.NONE)
        controller = app.Controller(cluster, settings, metrics)
        async with asyncio.TaskGroup() as tasks:
            running = tasks.create_task(controller.watch_and_reconcile())
            await asyncio.sleep(2)
            running.cancel()

    virtual_time.run(main(), "controller", "cluster")
    failures = [each for family in metrics.failures.collect() for each in family.samples]
    assert not failures, failures
