"""A cluster in memory, as far as the gate looks at one, and calls of ``pods/eviction``."""

import asyncio
import copy
import json
from collections.abc import AsyncGenerator, Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Final

from msgspec import Raw

from cluster.admission.lookups import LookupClient
from cluster.client import WatchEvent
from cluster.drain.hold.store import HOLDS
from cluster.failures import ClusterFailure, Conflict, Forbidden, NotFound, Rejected, Unreachable
from cluster.resources import (
    DISRUPTION_BUDGETS,
    EVICTION_REQUESTS,
    EVICTIONS,
    PODS,
    POLICIES,
    Resource,
)
from cluster.responses.listing import ListQuery
from drain.objects.key import Key
from rules.evaluate import EnforcementPolicy
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.lifecycle.request_metadata import GATE_LABEL, QUEUE_ANNOTATIONS
from tests.builders.reviews import NOW, POD_UID, Json, eviction, review
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection
from tests.webhook.running import Answer, Running, running
from webhook.gate.decision import GateMode

FAILOVER: Final = "db.acme.io/failover"
_EVICTION: Final = ("policy", "v1", "Eviction")


def merged(stored: Json, patch: Mapping[str, Any]) -> Json:
    """Apply a JSON merge patch to a copy. A changed spec raises the generation."""
    result = copy.deepcopy(stored)
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        else:
            result[name] = merged(result.get(name, {}), value) if isinstance(value, dict) else value
    if result.get("spec") != stored.get("spec"):
        result["metadata"]["generation"] += 1
    return result


class Time:
    """The API server's time, which only the test advances."""

    is_known = True
    last_correction = None

    def __init__(self) -> None:
        self.moment = NOW

    def now(self) -> datetime:
        return self.moment


class World(SteadyConnection, FakeLists):
    """Stores objects, sends watch events, and records the requests that it gets."""

    clock_ahead = timedelta()

    def __init__(self) -> None:
        self.time = Time()
        self.asked: list[str] = []
        self.failure: ClusterFailure | None = None
        """The error that writes raise, if any."""
        self.is_silent = False
        """Whether reads fail with a connection error."""
        self.is_stuck = False
        """Whether reads hang."""
        self.silent_seconds = 0.0
        """How long it has been unreachable."""
        self.is_behind = False
        """Whether its watch cache lacks the newest objects."""
        self.is_slow = False
        """Whether writes block for as long as this is set."""
        self.served = True
        """Whether there is the API ``lifecycle.k8s.io``."""
        self.lists_pods = True
        """Whether the webhook may list pods."""
        self.forbidden: set[Resource] = set()
        """Other resources that the webhook may not list."""
        self.watches_policies = True
        self.closed: set[Resource] = set()
        """The resources whose watches end at once, as behind some proxies."""
        self.stalled: set[Resource] = set()
        """The resources whose watches stay open and report nothing."""
        self.bookmarks = True
        self._objects: dict[tuple[str, Key], Json] = {}
        self._events: list[tuple[str, str, Json]] = []

    async def ask_time(self) -> None:
        """Do nothing: the time is always known."""

    # What tests do.

    def put(self, resource: Resource, document: Json) -> None:
        """Create or change an object."""
        metadata = document["metadata"]
        key = Key(metadata.get("namespace", ""), metadata["name"])
        known = self._objects.get((resource.name, key))
        metadata["resourceVersion"] = str(len(self._events) + 1)
        self._objects[resource.name, key] = document
        self._events.append(("MODIFIED" if known else "ADDED", resource.name, document))

    def put_pod(self, *responders: str, **changes: Any) -> None:
        """Create the pod ``web-0``; ``changes`` replace its parts."""
        listed = [{"name": name, "priority": 10_000 - i} for i, name in enumerate(responders)]
        annotations = {RESPONDERS_ANNOTATION: json.dumps(listed)} if responders else {}
        metadata = {"name": "web-0", "namespace": "default", "uid": POD_UID}
        self.put(
            PODS,
            {
                "metadata": metadata | {"annotations": annotations} | changes.pop("metadata", {}),
                "spec": {"nodeName": "node-0"},
                "status": {"phase": "Running"},
                **changes,
            },
        )

    def requests(self) -> list[Json]:
        """All EvictionRequests."""
        return [doc for (name, _), doc in self._objects.items() if name == "evictionrequests"]

    def holds(self) -> list[Json]:
        return [doc for (name, _), doc in self._objects.items() if name == HOLDS.name]

    def patch_hold(self, **patch: Json) -> None:
        """Change the only EvictionHold, as the controller or a user would."""
        (hold,) = self.holds()
        self.put(HOLDS, merged(hold, patch))

    def delete(self, resource: Resource, document: Json) -> None:
        metadata = document["metadata"]
        del self._objects[resource.name, Key(metadata["namespace"], metadata["name"])]
        version = {"metadata": {"resourceVersion": str(len(self._events) + 1)}}
        self._events.append(("DELETED", resource.name, merged(document, version)))

    def patch_request(self, annotations: Json, **spec: str) -> None:
        """Change the only request, as the controller would."""
        (request,) = self.requests()
        patch = {"metadata": {"annotations": annotations}, "spec": spec}
        self.put(EVICTION_REQUESTS, merged(request, patch))

    def grant(self) -> None:
        self.patch_request(dict.fromkeys(QUEUE_ANNOTATIONS), intent="Eviction")

    def writes(self) -> list[str]:
        """What was written."""
        return [each for each in self.asked if not each.startswith(("get ", "list "))]

    # What the gate does.

    async def get(self, resource: Resource, key: Key, *, is_cache_enough: bool = False) -> Json:
        if self.is_silent:
            raise Unreachable("connection refused")
        while self.is_stuck:  # noqa: ASYNC110 - another thread sets it
            await asyncio.sleep(0.01)
        if is_cache_enough and self.is_behind:
            raise NotFound("not in the cache")
        self.asked.append(f"get {resource.name}/{key.name}")
        try:
            return self._objects[resource.name, key]
        except KeyError:
            raise NotFound("not found") from None

    async def merge(self, resource: Resource, key: Key, patch: Mapping[str, Any]) -> Json:
        await self._before_write()
        self.asked.append(f"merge {resource.name}/{key.name}")
        spec = self._objects[resource.name, key].get("spec", {})
        for name in {"requester", "target"} & patch.get("spec", {}).keys():
            if patch["spec"][name] != spec[name]:
                raise Rejected(f"spec.{name}: field is immutable")
        self.put(resource, merged(self._objects[resource.name, key], patch))
        return self._objects[resource.name, key]

    async def replace(self, resource: Resource, key: Key, document: Json) -> Json:
        await self._before_write()
        if (stored := self._objects.get((resource.name, key))) is None:
            raise NotFound("not found")
        if stored["metadata"]["resourceVersion"] != document["metadata"]["resourceVersion"]:
            raise Conflict("the object has been modified")
        self.asked.append(f"replace {resource.name}/{key.name}")
        self.put(resource, document)
        return document

    async def create(self, resource: Resource, namespace: str, document: Json) -> Json:
        if resource not in (EVICTION_REQUESTS, HOLDS):
            self.asked.append(f"create {resource.name} {document['reason']}")
            return document
        await self._before_write()
        name = document["metadata"]["name"]
        if (resource.name, Key(namespace, name)) in self._objects:
            raise Conflict("already exists")
        self.asked.append(f"create {resource.name}/{name}")
        created = merged(document, {"metadata": {"uid": f"uid-{name}", "generation": 1}})
        self.put(resource, created)
        return created

    async def _before_write(self) -> None:
        while self.is_slow:  # noqa: ASYNC110 - another thread sets it
            await asyncio.sleep(0.01)
        if self.failure is not None:
            raise self.failure

    async def answer_list(self, query: ListQuery) -> Listed:
        resource, namespace, selector = query.resource, query.namespace, query.selector
        if resource is PODS and namespace:
            self.asked.append(f"list pods {selector}")
            labels = dict(term.split("=") for term in selector.split(",")).items()
            pods = (doc for (name, _), doc in self._objects.items() if name == PODS.name)
            found = [each for each in pods if labels <= each["metadata"].get("labels", {}).items()]
            return Listed(found, "")
        if resource is PODS:
            self.asked.append("list pods")
            assert query == ListQuery(PODS, fields="spec.nodeName=node-0", is_cache_enough=True)
            if not self.lists_pods:
                raise Forbidden("forbidden", "list pods")
        elif resource in self.forbidden:
            raise Forbidden("forbidden", f"list {resource.name}")
        elif not self.served and resource in (EVICTIONS, EVICTION_REQUESTS):
            raise NotFound("the server could not find the requested resource")
        if resource is DISRUPTION_BUDGETS and namespace:
            self.asked.append(f"list {resource.name}")
        assert namespace == "" or resource in (DISRUPTION_BUDGETS, POLICIES, EVICTIONS)
        assert selector == (GATE_LABEL if resource is EVICTION_REQUESTS else "")
        version = str(len(self._events))
        found = [doc for (name, _), doc in self._objects.items() if name == resource.name]
        return Listed(found, version)

    async def watch(
        self, resource: Resource, version: str, opened: Callable[[], None], **_: str
    ) -> AsyncGenerator[WatchEvent]:
        if resource is POLICIES and not self.watches_policies:
            raise Forbidden("forbidden", f"watch {resource.name}")
        opened()
        told = int(version)
        while resource not in self.closed:
            while told < len(self._events) and resource not in self.stalled:
                kind, name, document = self._events[told]
                told += 1
                if name == resource.name:
                    yield WatchEvent(kind, Raw(json.dumps(document).encode()))
                elif self.bookmarks:  # the resource version goes on for all
                    mark = {"metadata": {"resourceVersion": str(told)}}
                    yield WatchEvent("BOOKMARK", Raw(json.dumps(mark).encode()))
            await asyncio.sleep(0.005)


def installed(policy: EnforcementPolicy = EnforcementPolicy(), **changes: Any) -> EnforcementPolicy:
    """Return ``policy`` with these changes to its installation."""
    return replace(policy, installation=replace(policy.installation, **changes))


@contextmanager
def gated(
    folder: Path, world: World, gate: GateMode = GateMode.HOLD, **changes: Any
) -> Iterator[Running]:
    """A server with the gate, whose cluster is ``world``."""
    cluster: Any = world
    with running(folder, cluster=LookupClient(cluster), gate=gate, **changes) as site:
        yield site


def call(
    site: Running,
    options: Json | None = None,
    pod: str = "web-0",
    annotations: Json | None = None,
    **changes: Any,
) -> Answer:
    """Call for the eviction of ``pod``; ``options`` are deleteOptions."""
    document = {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": pod, "namespace": "default", "annotations": annotations or {}},
    }
    if options is not None:
        document["deleteOptions"] = options
    asked = review(
        "CREATE", document, kind=_EVICTION, resource="pods", subresource="eviction", **changes
    )
    return site.call(asked, target="/gate?timeout=3s")


def under_way(active: str = FAILOVER) -> Json:
    """Return the Eviction of ``web-0`` with the responder ``active`` at work."""
    document = eviction()
    document["metadata"]["uid"] = "eviction-uid"
    responders = document["status"]["targetResponders"]
    position = [each["name"] for each in responders].index(active)
    for place, each in enumerate(responders):
        each["state"] = "Completed" if place < position else "Inactive"
    responders[position]["state"] = "Active"
    return document


def ended(reason: str = "DeadlineExceeded") -> Json:
    """The same after it has failed."""
    document = under_way()
    failed = {"type": "Failed", "status": "True", "reason": reason, "message": "in vain"}
    document["status"]["conditions"] = [failed]
    return document
