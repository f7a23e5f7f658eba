"""What users do in a scene. No fault hits their own requests."""

import asyncio

from tests.builders.served_objects import NAMESPACE
from tests.fakes.stateful_set_cluster import LEASE
from tests.sweep.messages import parse_request
from tests.sweep.users import ADMINISTRATOR

NODE = "node-0"
RETRY_SECONDS = 5
_LIFECYCLE = "lifecycle.k8s.io/v1alpha1"
_LEASES = f"/apis/coordination.k8s.io/v1/namespaces/{LEASE.namespace}/leases"
_PAUSED = "usher.dev/paused"


class Client:
    def __init__(self, network, user=ADMINISTRATOR):
        self._network, self._user = network, user
        self._storage = network.server.storage

    async def drain(self, pods):
        """Do what ``kubectl drain`` does for these pods."""
        await self._send("PATCH", f"/api/v1/nodes/{NODE}", {"spec": {"unschedulable": True}})
        await asyncio.gather(*map(self._evict, pods))

    async def uncordon(self):
        await self._send("PATCH", f"/api/v1/nodes/{NODE}", {"spec": {"unschedulable": None}})

    async def _evict(self, pod):
        path = f"/api/v1/namespaces/{NAMESPACE}/pods/{pod.name}/eviction"
        metadata = {"name": pod.name, "namespace": NAMESPACE}
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
        await self._send_until_decided("POST", path, body)

    async def request_eviction(self, pod):
        target = {"pod": {"name": pod.name, "uid": self._storage.uid_of(pod)}}
        body = {
            "apiVersion": _LIFECYCLE,
            "kind": "EvictionRequest",
            "metadata": {"name": f"{self._user}-{pod.name}"},
            "spec": {"target": target, "requester": "example.com/upgrade", "intent": "Eviction"},
        }
        path = f"/apis/{_LIFECYCLE}/namespaces/{NAMESPACE}/evictionrequests"
        await self._send_until_decided("POST", path, body)

    async def complete_turn(self, pod):
        """Report, once, that the pod's first responder has finished."""
        evictions = self._storage.listed("evictions")
        (eviction,) = (
            each for each in evictions if each["spec"]["target"]["pod"]["name"] == pod.name
        )
        first, *others = eviction["status"]["responders"]
        body = {"status": {"responders": [first | {"completionTime": first["startTime"]}, *others]}}
        name = eviction["metadata"]["name"]
        path = f"/apis/{_LIFECYCLE}/namespaces/{NAMESPACE}/evictions/{name}/status"
        await self._send("PATCH", path, body)

    async def preview_pod(self):
        """Create a pod in a dry run. Return it as it would be stored, or None if it is rejected."""
        body = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "new"}, "spec": {}}
        path = f"/api/v1/namespaces/{NAMESPACE}/pods?dryRun=All"
        request = parse_request(self._user, "POST", path, body)
        reply = await self._network.send(request, can_fail=False)
        return reply.body if reply.code == 201 else None

    async def create_paused_lease(self):
        metadata = {"name": LEASE.name, "annotations": {_PAUSED: "an incident"}}
        await self._send("POST", _LEASES, {"metadata": metadata, "spec": {}})

    async def resume(self):
        patch = {"metadata": {"annotations": {_PAUSED: None}}}
        await self._send("PATCH", f"{_LEASES}/{LEASE.name}", patch)

    async def _send_until_decided(self, method, path, body):
        while await self._send(method, path, body) in (429, 500):  # noqa: ASYNC110 - retries
            await asyncio.sleep(RETRY_SECONDS)

    async def _send(self, method, path, body):
        request = parse_request(self._user, method, path, body)
        return (await self._network.send(request, can_fail=False)).code
