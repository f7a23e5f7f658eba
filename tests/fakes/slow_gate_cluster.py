"""The real /gate handler in virtual time, on an API server that takes a while for each request."""

import asyncio
import json
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

from cluster.admission.lookups import LookupClient
from cluster.resources import NODES, PODS, POLICIES
from drain.objects.key import Key
from rules.evaluate import EnforcementPolicy
from rules.model.api import RESPONDERS_ANNOTATION
from rules.rule_parts.installation import WITHOUT_CHART
from tests.builders.reviews import NOW, review
from tests.builders.webhook import wire_webhook
from tests.fakes import gate_cluster as instant
from tests.fakes import virtual_time
from tests.fakes.lists import Listed
from webhook import handler
from webhook.gate.decision import GateMode
from webhook.settings import WebhookSettings

LEASES = (Key("default", "usher-controller"), Key("usher-system", "usher-controller"))
SECRET = "s" * 40


class SlowWorld(instant.World):
    def __init__(self, latency):
        super().__init__()
        self.latency = self.write_latency = latency
        self.pod_list_latency = {}
        """By label selector, for the lists that take longer than other reads."""
        self.bookmarks = False

    def add_policy(self, **wait):
        spec = {"podSelector": {"matchLabels": {"app": "job"}}, "wait": wait}
        self.put(POLICIES, {"metadata": {"name": "jobs", "namespace": "default"}, "spec": spec})

    def add_pod(self, name, node, app, responder=""):
        metadata = {"name": name, "uid": f"uid-{name}", "labels": {"app": app}}
        if responder:
            listed = json.dumps([{"name": responder, "priority": 10_000}])
            metadata["annotations"] = {RESPONDERS_ANNOTATION: listed}
        self.put(NODES, {"metadata": {"name": node}, "spec": {"unschedulable": True}})
        self.put_pod(metadata=metadata, spec={"nodeName": node})

    async def get(self, *arguments, **options):
        await asyncio.sleep(self.latency)
        return await super().get(*arguments, **options)

    async def _before_write(self):
        await asyncio.sleep(self.write_latency)

    async def answer_list(self, query):
        await asyncio.sleep(self.pod_list_latency.get(query.selector, self.latency))
        if query.resource is PODS and not query.namespace:
            return Listed([])  # the optional prefetch of a node's pods finds nothing
        return await super().answer_list(query)


class _Request(dict):
    def __init__(self, document, timeout, secret):
        self.raw_path = f"/gate?timeout={timeout}s"
        self.match_info = {"secret": secret}
        self.headers = {"Content-Type": "application/json"}
        body = json.dumps(document).encode()
        self.content_length = len(body)
        self.content = SimpleNamespace(is_eof=lambda: True, read_nowait=lambda: body)


class Replica:
    def __init__(self, world, timeout):
        self._timeout = timeout
        settings = WebhookSettings(
            certificate=Path(),
            key=Path(),
            gate=GateMode.HOLD,
            gate_secret=SECRET,
            leases=LEASES,
        )
        policy = EnforcementPolicy(installation=replace(WITHOUT_CHART, probes=True))
        self._handlers, self.gate, _ = wire_webhook(settings, policy, LookupClient(world))

    async def evict(self, pod):
        """Call both of the chart's webhooks. Return the denial's message, or "" if both admit."""
        return await self.call(pod, SECRET) or await self.call(pod, "")

    async def call(self, pod, secret=SECRET):
        metadata = {"name": pod, "namespace": "default"}
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
        kind = ("policy", "v1", "Eviction")
        document = review("CREATE", body, kind=kind, resource="pods", subresource="eviction")
        endpoint = self._handlers._endpoints[handler.GATE_PATH]
        answer = await self._handlers._handle(endpoint, _Request(document, self._timeout, secret))
        response = json.loads(answer.body)["response"]
        return "" if response["allowed"] else response["status"]["message"]


def run(world, scene, timeout=10):
    """Return the result of ``scene(replica)``, which starts when the caches have synced."""

    async def main():
        loop = asyncio.get_running_loop()
        began = loop.time()
        world.time.now = lambda: NOW + timedelta(seconds=loop.time() - began)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(handler, "perf_counter", loop.time)
            virtual_time.patch_sleep(patch, instant, lambda _: asyncio.sleep(0.1))
            replica = Replica(world, timeout)
            informers = asyncio.create_task(replica.gate.run())
            try:
                await asyncio.sleep(10)
                return await scene(replica)
            finally:
                informers.cancel()

    return virtual_time.run(main(), "cluster", "webhook")
