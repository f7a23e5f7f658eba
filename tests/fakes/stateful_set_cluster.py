"""A simulated cluster with a StatefulSet, for the real gate and controller in virtual time."""

import asyncio
import json
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

from cluster.admission.lookups import LookupClient
from cluster.failures import Conflict
from cluster.resources import EVENTS, LEASES
from cluster.responses.listing import ListQuery
from drain.objects.key import Key
from rules.evaluate import EnforcementPolicy
from rules.rule_parts.installation import WITHOUT_CHART
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.reviews import review
from tests.builders.served_objects import NAMESPACE
from tests.builders.webhook import wire_webhook
from tests.fakes.api_server import Link, World
from tests.fakes.gate_cluster import FAILOVER, merged
from tests.fakes.lagging_watch import GATE, delayed
from tests.fakes.lists import Listed
from tests.fakes.pdb_arithmetic import budget_status, permits_eviction
from webhook.gate.decision import GateMode
from webhook.handler import GATE_PATH
from webhook.settings import WebhookSettings

BUDGETS, POLICIES, HOLDS = "poddisruptionbudgets", "responderpolicies", "evictionholds"
_OTHERS = (BUDGETS, POLICIES, HOLDS, "clusterresponderpolicies", "namespaces")
LEASE = Key("usher-system", "usher-controller")
GATE_TIMEOUT = 10
"""Seconds after which the API server gives up on the gate, as the chart registers it."""


def is_running(pod) -> bool:
    return pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]


def is_healthy(pod) -> bool:
    return is_running(pod) and pod["status"]["conditions"][0]["status"] == "True"


def has_responder(pod) -> bool:
    return bool(pod["spec"]["evictionResponders"])


class StatefulWorld(World):
    """One StatefulSet on nodes ``a`` and ``b``. Successors go to ``spare``."""

    def __init__(self, chance, replicas: int, max_unavailable: int | None):
        super().__init__(chance)
        self.replicas, self.max_unavailable = replicas, max_unavailable
        self.is_absolute = chance.random() < 0.5
        """Whether the PDB has a ``minAvailable``, and so expects only the pods that exist."""
        self.cordoned = set()
        self.evictor_calls = 0
        self.recorded = []
        """The Events."""
        self.lag = None
        self.wrong_date = None
        for resource in _OTHERS:
            self._known[resource], self._events[resource], self.store.stored[resource] = {}, [], {}

    def later(self, delays, action, *arguments):
        asyncio.get_running_loop().call_later(self.chance.choice(delays), action, *arguments)

    def create_pod(self, name, node, *, is_plain=False):
        responders = [] if is_plain else [{"name": FAILOVER, "priority": 9000}]
        with self.change() as store:
            store.create_pod(name, nodeName=node, evictionResponders=responders)
            pod = store.pods[name]
            owner = {"kind": "StatefulSet", "name": "db", "controller": True}
            pod["metadata"] |= {"labels": {"app": "db"}, "ownerReferences": [owner]}
            pod["status"] = {"phase": "Pending"}
        self.later([0.1, 3, 20], self.set_ready, pod, "True")

    def set_ready(self, pod, status):
        with self.change("pods", pod["metadata"]["name"]):
            ready = {"type": "Ready", "status": status}
            pod["status"] = {"phase": "Running", "conditions": [ready]}

    def add_wait_policy(self, wait):
        metadata = {"name": "db", "namespace": NAMESPACE, "uid": "policy"}
        with self.change() as store:
            spec = {"podSelector": {}, "wait": wait}
            store.stored[POLICIES]["db"] = {"metadata": metadata, "spec": spec}

    def _budget(self):
        spec = {"maxUnavailable": self.max_unavailable}
        if self.is_absolute:
            spec = {"minAvailable": self.replicas - self.max_unavailable}
        counts = {"selected": len(self.store.pods), "healthy": self.replicas - self.unavailable}
        status = budget_status(spec, replicas=self.replicas, **counts)
        return spec | {"selector": {"matchLabels": {"app": "db"}}}, status

    def count_budget(self):
        """Do the disruption controller's work, which lags behind the pods."""
        if self.max_unavailable is None:
            return
        spec, status = self._budget()
        metadata = {"name": "db", "namespace": NAMESPACE, "uid": "pdb"}
        with self.change() as store:
            store.stored[BUDGETS]["db"] = {"metadata": metadata, "spec": spec, "status": status}

    def budget_permits(self, pod) -> bool:
        if self.max_unavailable is None:
            return True
        return permits_eviction(*self._budget(), is_ready=is_healthy(pod))

    @property
    def unavailable(self) -> int:
        return self.replicas - sum(map(is_healthy, self.store.pods.values()))

    def delete_pod(self, name):
        self.end_pod(name, timedelta(seconds=self.chance.choice([0, 1, 8])))

    def evict(self, *_, **__):
        self.evictor_calls += 1

    def find(self, resource, name):
        if resource == "nodes":
            status = {"conditions": [{"type": "Ready", "status": "True"}]}
            return {"spec": {"unschedulable": name in self.cordoned}, "status": status}
        return super().find(resource, name)

    def create_request(self, document):
        name = document["metadata"]["name"]
        if name in self.store.requests:
            raise Conflict("already exists")
        with self.change("evictionrequests", name) as store:
            created = format_time(store.now)
            metadata = {
                "uid": served_objects.uid(10_000 + self.version),
                "creationTimestamp": created,
            }
            store.requests[name] = merged(document, {"metadata": metadata | {"generation": 1}})
        return self.find("evictionrequests", name)

    def write_hold(self, document):
        """Create the EvictionHold, or replace it if the document has a resource version."""
        metadata = dict(document["metadata"])
        name, version = metadata["name"], metadata.pop("resourceVersion", None)
        if version is None and name in self.store.stored[HOLDS]:
            raise Conflict("already exists")
        if version not in (None, version and self.find(HOLDS, name)["metadata"]["resourceVersion"]):
            raise Conflict("the object has been modified")
        metadata.setdefault("uid", served_objects.uid(10_000 + self.version))
        with self.change(HOLDS, name) as store:
            store.stored[HOLDS][name] = document | {"metadata": metadata}
        return self.find(HOLDS, name)

    def delete(self, resource, name, uid, version):
        if resource != HOLDS:
            return super().delete(resource, name, uid, version)
        metadata = self.find(HOLDS, name)["metadata"]
        if metadata["uid"] != uid or version not in ("", metadata["resourceVersion"]):
            raise Conflict("the object has been modified")
        with self.change(HOLDS, name) as store:
            del store.stored[HOLDS][name]
        return None

    def is_backstopped(self, uid) -> bool:
        """Whether the chart's admission policy denies a call that the gate has not admitted."""
        hold = self.store.stored[HOLDS].get(uid, {"status": {"phase": ""}})
        return hold["status"]["phase"] in ("Waiting", "Responding")

    def merge_request(self, name, patch):
        version = self.find("evictionrequests", name)["metadata"]["resourceVersion"]
        if patch["metadata"].get("resourceVersion", version) != version:
            raise Conflict("the object has been modified")
        with self.change("evictionrequests", name) as store:
            store.requests[name] = merged(store.requests[name], patch)
            store.requests[name]["metadata"].pop("resourceVersion", None)
        return self.find("evictionrequests", name)


async def _selected(events, text: bytes):
    async for event in events:
        if event.type == "BOOKMARK" or text in bytes(event.object):
            yield event


def _has_labels(item, selector):
    wanted = dict(term.split("=") for term in selector.split(","))
    return wanted.items() <= item["metadata"].get("labels", {}).items()


class GateLink(Link):
    process = GATE

    def __init__(self, world, loss):
        super().__init__(world, loss)
        self.deaf_until |= dict.fromkeys(_OTHERS, 0.0)
        self._responses = 0

    def _error(self):
        """Only the gate gets a wrong date: the API server would reject the controller's times."""
        self._responses += 1
        wrong = self._world.wrong_date if self.process == GATE else None
        return wrong.error(self._world.seconds, self._responses) if wrong else 0

    async def answer_list(self, query):
        if query.resource == EVENTS:  # no kubelet or controller here reports a warning
            return await self._call(lambda: Listed([], str(self._world.version)))
        items, version = await super().answer_list(ListQuery(query.resource))
        if node := query.fields.partition("spec.nodeName=")[2]:
            items = [each for each in items if each["spec"].get("nodeName") == node]
        if query.resource.name == "pods" and query.selector:
            items = [each for each in items if _has_labels(each, query.selector)]
        return Listed(items, version)

    def watch(self, resource, *arguments, selector="", **_):
        events, lag = super().watch(resource, *arguments), self._world.lag
        if lag and (lag.process, lag.resource) == (self.process, resource.name):
            events = delayed(events, lag)
        return _selected(events, selector.encode()) if selector else events

    async def create(self, resource, namespace, document):
        if resource == LEASES:
            return await super().create(resource, namespace, document)
        if resource == EVENTS:
            self._world.recorded.append(document)
            return document
        if resource.name == HOLDS:
            return await self._call(lambda: self._world.write_hold(document))
        return await self._call(lambda: self._world.create_request(document))

    async def replace(self, resource, key, document):
        if resource.name == HOLDS:
            return await self._call(lambda: self._world.write_hold(document))
        return await super().replace(resource, key, document)

    async def apply(self, resource, key, document, **options):
        # Nothing here reacts to a policy's status, or to the prompt of a pod's controller.
        if resource.name.endswith(POLICIES) or options["manager"] == "usher-retry":
            return self._world.find(resource.name, key.name)
        return await super().apply(resource, key, document, **options)

    async def merge(self, _resource, key, patch, **_):
        return await self._call(lambda: self._world.merge_request(key.name, patch))


class _GateRequest(dict):
    """The parts of an aiohttp request that the handler reads."""

    def __init__(self, body: bytes):
        self.raw_path, self.match_info = f"{GATE_PATH}?timeout={GATE_TIMEOUT}s", {}
        self.headers, self.content_length = {"Content-Type": "application/json"}, len(body)
        self.content = SimpleNamespace(is_eof=lambda: True, read_nowait=lambda: body)


class Replica:
    """One webhook replica: its request handler with the deadline, but no sockets."""

    def __init__(self, world, loss=0.0, controller="", **installed):
        lookups = LookupClient(GateLink(world, loss))
        settings = WebhookSettings(
            certificate=Path(), key=Path(), gate=GateMode.HOLD, leases=(LEASE,)
        )
        policy = EnforcementPolicy(
            controllers=frozenset({controller}), installation=replace(WITHOUT_CHART, **installed)
        )
        handlers, self.gate, _ = wire_webhook(settings, policy, lookups)
        routes = handlers.application().router.routes()
        self._handle = next(each.handler for each in routes if each.resource.canonical == GATE_PATH)

    async def admit(self, user: str, pod: str, uid: str, **metadata) -> int:
        """Return 200, or the code of the denial."""
        return (await self.answer(user, pod, uid, **metadata)).get("code", 200)

    async def answer(self, user: str, pod: str, uid: str, **metadata) -> dict:
        """Return the status of the denial, which is empty if the call is admitted."""
        body = {
            "metadata": {"name": pod, "namespace": NAMESPACE, **metadata},
            "deleteOptions": {"preconditions": {"uid": uid}},
        }
        kind = ("policy", "v1", "Eviction")
        document = review(
            "CREATE",
            body,
            kind=kind,
            resource="pods",
            subresource="eviction",
            userInfo={"username": user},
        )
        response = await self._handle(_GateRequest(json.dumps(document).encode()))
        return json.loads(response.body)["response"].get("status", {})
