"""``usher drain`` in virtual time, against an API server whose errors a test scripts.

The node has one pod, which goes ``hold`` seconds after its EvictionRequest.
"""

import asyncio
import json
from collections.abc import Callable
from datetime import timedelta
from math import inf
from types import SimpleNamespace
from typing import NamedTuple

from cli.drain.options import DrainOptions
from cli.drain.running import DrainRun
from cli.forecast.reading.targets import Targets
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from rules.model.api import RESPONDERS_ANNOTATION
from rules.text.times import format_time
from tests.fakes import virtual_time
from tests.fakes.api_store import START

_PROTOBUF = "application/vnd.kubernetes.protobuf"
_WATCH_SECONDS = 2
_LONGEST_RUN_SECONDS = 600


class Error(NamedTuple):
    code: int
    message: str


UNAUTHORIZED = Error(401, "Unauthorized")
FORBIDDEN = Error(403, 'forbidden: User "jane" cannot do that')
UNSERVED = Error(404, "the server could not find the requested resource")

_SETTINGS = {
    "pod-policies": True,
    "gate": "hold",
    "enforce": ["response-budget=deny"],
    "response-budget": 0,
}
DENYING_WEBHOOK = {
    "metadata": {"annotations": {"usher.dev/admission-settings": json.dumps(_SETTINGS)}},
    "webhooks": [{"name": "pods.validate.usher.dev"}],
}
"""A webhook configuration that denies each new pod with a responder."""
WITH_DENIED_REPLACEMENT = {
    "annotations": {RESPONDERS_ANNOTATION: '[{"name": "db.acme.io/failover", "priority": 10000}]'},
    "ownerReferences": [{"kind": "Database", "name": "db", "uid": "d", "controller": True}],
}
"""The metadata of a pod whose replacement that webhook denies."""


class Fault(NamedTuple):
    call: str
    """The start of a call such as ``create pods/eviction``."""
    error: Error | ClusterFailure
    seconds: float = inf
    """Counted from the first call that fails."""
    applies: Callable[..., bool] = lambda _request: True


class Response:
    def __init__(self, status, body=None, readline=None, content_type="application/json"):
        self.status, self.ok, self.content_type = status, status < 400, content_type
        self.headers, self.content = (
            {},
            SimpleNamespace(readline=readline, readany=self._next_chunk),
        )
        self._body, self._is_read = body, False

    async def _next_chunk(self):
        was_read, self._is_read = self._is_read, True
        return b"" if was_read else await self.read()

    async def read(self):
        return json.dumps(self._body).encode()

    def release(self):
        pass

    close = release


def _seconds():
    return asyncio.get_running_loop().time()


def _now():
    return START + timedelta(seconds=_seconds())


class ScriptedCluster(Cluster):
    def __init__(self, *faults, hold=10):
        super().__init__(None, "test")
        self.time = SimpleNamespace(now=_now)
        self.faults = list(faults)
        self.seen = []
        self.is_standing_down = False
        self.pod = {
            "metadata": {"name": "db-0", "namespace": "db", "uid": "u", "resourceVersion": "1"},
            "spec": {"nodeName": "old"},
            "status": {"phase": "Running"},
        }
        self.node = {"metadata": {"name": "old", "uid": "n"}, "spec": {}}
        self.objects = {"pods": [self.pod], "nodes": [self.node], "evictionrequests": []}
        self._hold, self._removal_time = hold, inf
        self._fault_times = {}
        self._version = 1

    @property
    def intents(self):
        return [each["spec"]["intent"] for each in self.objects["evictionrequests"]]

    def drain(self, *, withdraw=False, **flags):
        """Return the exit code, or raise the ClusterFailure that makes it 3."""
        nodes = tuple(each["metadata"]["name"] for each in self.objects["nodes"])
        run = DrainRun(DrainOptions(nodes=nodes, force=True, **flags).settings())

        async def work():
            async with asyncio.timeout(_LONGEST_RUN_SECONDS):
                return await (run.withdraw if withdraw else run.run)(self, Targets(nodes))

        return virtual_time.run(work(), "cluster")

    async def eviction_warnings(self, _namespace):
        return []

    async def send_with_reauth(self, request):
        await asyncio.sleep(0.01)
        self.seen.append(request)
        call = f"{request.call.verb} {request.call.name}"
        for number, fault in enumerate(self.faults):
            if not (call.startswith(fault.call) and fault.applies(request)):
                continue
            if _seconds() - self._fault_times.setdefault(number, _seconds()) >= fault.seconds:
                continue
            if isinstance(fault.error, ClusterFailure):
                raise type(fault.error)(fault.error.message)
            return Response(fault.error.code, {"message": fault.error.message})
        if request.call.verb == "watch":
            return Response(200, readline=lambda **_: self._next_event(request.call.name))
        if request.accept == _PROTOBUF:
            return Response(404, content_type=_PROTOBUF)
        return Response(200, self._answer(call, request))

    def _answer(self, call, request):
        if request.call.verb == "list":
            items = self.objects.get(request.call.name, [])
            return {"metadata": {"resourceVersion": str(self._version)}, "items": items}
        if request.call.verb == "get":
            version = {"gitVersion": "v1.38.0"}
            return {"nodes": self.node, "leases": self._lease(), "version": version}[
                request.call.name
            ]
        if "dryRun" in request.query or call == "create pods/eviction":
            return {}
        if call == "patch nodes":
            self.node["spec"] |= request.body["spec"]
            return self.node
        assert call == "patch evictionrequests"
        self._version += 1
        self._removal_time = _seconds() + self._hold
        metadata = request.body["metadata"] | {"uid": "r", "resourceVersion": str(self._version)}
        stored = request.body | {"metadata": metadata}
        self.objects["evictionrequests"] = [stored]
        return stored

    def _lease(self):
        upstream = "active" if self.is_standing_down else "absent"
        spec = {"holderIdentity": "a", "leaseDurationSeconds": 15, "renewTime": format_time(_now())}
        return {
            "metadata": {"annotations": {"usher.dev/upstream-controller": upstream}},
            "spec": spec,
        }

    async def _next_event(self, resource):
        """Return the pod's deletion, or end the watch."""
        await asyncio.sleep(_WATCH_SECONDS)
        if resource != "pods" or not self.objects["pods"] or _seconds() < self._removal_time:
            return b""
        self._version += 1
        self.objects["pods"] = []
        self.pod["metadata"]["resourceVersion"] = str(self._version)
        return json.dumps({"type": "DELETED", "object": self.pod}).encode()
