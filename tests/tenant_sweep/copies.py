"""Drains a node while the objects of a namespace are restored under another name.

Each copy gets a new UID. It keeps its name, its status and every UID that it refers to.
"""

import asyncio
import json
from contextlib import suppress
from functools import partial
from itertools import count
from typing import NamedTuple

from cli.commands import drain
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.policies import SURGE_RESPONDER
from tests.fakes.hold_cluster import BEGIN
from tests.sweep.messages import parse_request
from tests.sweep.users import ADMINISTRATOR
from tests.tenant_sweep import samples
from tests.tenant_sweep.samples import SAMPLES, new_object, renamed, uid_of
from tests.tenant_sweep.storage import timestamp
from tests.tenant_sweep.trial import Trial, connected, installation

ORIGINAL = "shop"
COPIES = ("copy", "zcopy")
"""These namespaces are listed before and after the original."""
OLD_NODE = "old"
RECORDS = ("evictionholds", "evictionrequests", "evictions")
_OTHERS = ("pods", "replicasets", "deployments", "poddisruptionbudgets", "responderpolicies")
_RETRY_SECONDS = 5
_STARTUP_SECONDS = 8
_RESPONDER_SECONDS = 4
_FIRST_COPY_SECONDS = 2.4
"""No restore coincides with a retry, whose Event depends on which write comes first."""
_COPY_INTERVAL_SECONDS = 2
_RESTART_SECONDS = 6.5
_DRAIN_SECONDS = 60
_AUTOSCALER_TAINT = {"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}


class Scene(NamedTuple):
    objects: tuple[dict, ...]
    tool: str = "kubectl"
    """Or ``usher drain``, or ``cluster-autoscaler``."""
    drains_copies: bool = False
    """Whether the copied pods run on the drained node, and the tool calls for them too."""
    restored: tuple[str, ...] = (*_OTHERS, *RECORDS)


def _pod(name, app, metadata=()):
    """The pod is new, so that ``minAge`` counts from the start of the scene."""
    return _on_node(samples.pod(ORIGINAL, name, app, metadata), OLD_NODE, BEGIN)


def _on_node(pod, node, created):
    metadata = pod["metadata"] | {"creationTimestamp": timestamp(created)}
    return pod | {"metadata": metadata, "spec": pod["spec"] | {"nodeName": node}}


def _policy(app, **wait):
    return samples.policy(ORIGINAL, app, {"matchLabels": {"app": app}}, **wait)


def _pdb(app, pods):
    spec = {"selector": {"matchLabels": {"app": app}}, "maxUnavailable": 1}
    status = {
        "observedGeneration": 1,
        "disruptionsAllowed": 1,
        "currentHealthy": pods,
        "desiredHealthy": pods - 1,
        "expectedPods": pods,
    }
    return new_object("policy/v1", "PodDisruptionBudget", ORIGINAL, app, spec=spec, status=status)


def _without_responders(workload):
    template = workload["spec"]["template"] | {"metadata": {"labels": {"app": "web"}}}
    return workload | {"spec": workload["spec"] | {"template": template}}


def _with_surge(pod):
    """Surge replaces such a pod even if its workload has another."""
    responders = json.dumps([{"name": SURGE_RESPONDER, "priority": 9000}])
    return pod | {
        "metadata": pod["metadata"] | {"annotations": {RESPONDERS_ANNOTATION: responders}}
    }


_REPLICAS = (*(_pod(f"kv-{n}", "kv") for n in range(3)), _policy("kv", keepAvailable=True))
_YOUNG = (_pod("job-0", "job"), _policy("job", minAge="20s"))
_ONLY_POD = (_pod("kv-0", "kv"), _policy("kv", keepAvailable=True))
_DATABASE = (
    *(_on_node(samples.pod_with_responder(ORIGINAL, f"db-{n}"), OLD_NODE, BEGIN) for n in range(2)),
    _pdb("db", 2),
)
_WEB = (
    _on_node(SAMPLES["replica"].build(ORIGINAL), OLD_NODE, BEGIN),
    *(_without_responders(SAMPLES[kind].build(ORIGINAL)) for kind in ("replica-set", "deployment")),
    _policy("web", keepAvailable=True),
)

SCENES = {
    "turns": Scene(_REPLICAS),
    "goes-last": Scene((*_ONLY_POD, *_YOUNG)),
    "responders": Scene(_DATABASE, drains_copies=True),
    "surge": Scene(_WEB, drains_copies=True),
    "surge-of-a-copied-pod": Scene(
        (_with_surge(_WEB[0]), *_WEB[1:-1]), drains_copies=True, restored=_OTHERS
    ),
    "usher-drain": Scene((*_DATABASE, _policy("db", minAge="12s")), "usher drain"),
    "paused-scale-down": Scene(_YOUNG, "cluster-autoscaler"),
}
WORKLOADS = Scene((*_REPLICAS, *_YOUNG, *_DATABASE, *_WEB))


class Outcome(NamedTuple):
    """What happened to the original."""

    steps: dict[str, float]
    """The second of each pod's arrival and departure, each Eviction, and each pause of the node."""
    events: set[tuple[str, str]]
    """The object's name and the reason."""
    violations: list[str]


class CopyTrial(Trial):
    def __init__(self, scene, copy, loop):
        """``copy`` is the namespace of the copies. Without it, the trial is the control."""
        super().__init__(scene.objects, loop, is_drained=False)
        self._scene, self._copy = scene, copy
        self._steps, self._background, self._numbers = {}, [], count(1)

    def start(self):
        """Start Usher, the workloads' controllers and the drain."""
        self._store(installation())
        spare = self.storage.lookup("nodes", "", "spare")
        is_scale_down = self._scene.tool == "cluster-autoscaler"
        spec = {"taints": [_AUTOSCALER_TAINT]} if is_scale_down else {"unschedulable": True}
        labels = {"labels": {"kubernetes.io/hostname": OLD_NODE}}
        node = new_object("v1", "Node", "", OLD_NODE, labels, spec=spec, status=spare["status"])
        self._store([node, *self._objects])
        self._loop.run_until_complete(self._start("first"))
        self.spawn(self._run_workloads())
        if self._scene.tool != "usher drain":
            self._drain(ORIGINAL)

    def spawn(self, work):
        self._background.append(self._loop.create_task(work))

    def stop_controller(self):
        self._tasks.pop("controller").cancel()

    def wait(self, seconds):
        self._loop.run_until_complete(asyncio.sleep(seconds))

    def wait_for_drain(self):
        names = [each["metadata"]["name"] for each in self._objects if each["kind"] == "Pod"]
        while any(self._is_on_old_node(ORIGINAL, name) for name in names):
            if self._loop.time() - BEGIN > _DRAIN_SECONDS:
                self.violations.append("the drain did not end")
                return
            self.wait(1)
        self.wait(1)

    def run_command(self, command, *arguments):
        self._run_command(command, arguments, {0, 1}, "")
        return self.outputs[command.name]

    def finish(self):
        async def stop():
            for task in self._background:
                task.cancel()
                with suppress(asyncio.CancelledError):
                    await task
            await self._stop()

        self.violations += (f"the {name} ended" for name, t in self._tasks.items() if t.done())
        self._loop.run_until_complete(stop())
        stored = self.storage.listed("events", ORIGINAL)
        events = {(each["involvedObject"]["name"], each["reason"]) for each in stored}
        errors = list(map(repr, self.server.webhook_errors))
        return Outcome(self._steps, events, self.violations + errors)

    def restore(self, resources):
        """Replace the copies with those of a new backup."""
        for resource in resources if self._copy else ():
            for each in self.storage.listed(resource, self._copy):
                self.storage.remove(resource, self._copy, each["metadata"]["name"])
            for each in self.storage.listed(resource, ORIGINAL):
                identity = {
                    "namespace": self._copy,
                    "uid": uid_of(self._copy, resource, next(self._numbers)),
                    "creationTimestamp": timestamp(self._loop.time()),
                }
                copied = each | {"metadata": each["metadata"] | identity}
                if resource == "pods" and not self._scene.drains_copies:
                    copied["spec"] = each["spec"] | {"nodeName": "spare"}
                self._store([copied])

    async def keep_restoring(self):
        """Usher soon ends a copy, so a single restore would meet only one step of the drain."""
        await asyncio.sleep(_FIRST_COPY_SECONDS)
        self.restore(self._scene.restored)
        if self._copy and self._scene.drains_copies:
            self._drain(self._copy)
        while True:
            await asyncio.sleep(_COPY_INTERVAL_SECONDS)
            self.restore(self._scene.restored)

    async def restart(self):
        await asyncio.sleep(_RESTART_SECONDS)
        await self._stop()
        await self._start("second")

    def _drain(self, namespace):
        for pod in self.storage.listed("pods", namespace):
            self.spawn(self._evict_with_retries(namespace, pod["metadata"]["name"]))

    async def _evict_with_retries(self, namespace, name):
        metadata = {"name": name, "namespace": namespace}
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
        path = f"/api/v1/namespaces/{namespace}/pods/{name}/eviction"
        while self._is_on_old_node(namespace, name):
            # While the webhook is down, the chart's admission policy would deny the call.
            if self.server.admission.handlers:
                await self.server.serve(parse_request(ADMINISTRATOR, "POST", path, body))
            await asyncio.sleep(_RETRY_SECONDS)

    def _is_on_old_node(self, namespace, name):
        pod = self.storage.lookup("pods", namespace, name)
        return bool(pod) and pod["spec"]["nodeName"] == OLD_NODE

    async def _prepare(self, _turn):
        await asyncio.sleep(_RESPONDER_SECONDS)

    async def _run_workloads(self):
        """Act as the original's controllers and kubelets, and note each step."""
        pods = [each for each in self._objects if each["kind"] == "Pod"]
        while True:
            await asyncio.sleep(0.25)
            for pod in pods:
                name = pod["metadata"]["name"]
                if not self._is_on_old_node(ORIGINAL, name):
                    self._note(f"{name} left")
                if pod["metadata"]["labels"]["app"] == "web":
                    self._scale(pod)
                elif not self.storage.lookup("pods", ORIGINAL, name):
                    self._create(pod, name)
            for eviction in self.storage.listed("evictions", ORIGINAL):
                self._note(f"{eviction['metadata']['name']} started")
            annotations = self.storage.lookup("nodes", "", OLD_NODE)["metadata"].get("annotations")
            if "cluster-autoscaler.kubernetes.io/scale-down-disabled" in (annotations or {}):
                self._note("scale-down paused")
            elif "scale-down paused" in self._steps:
                self._note("scale-down resumed")

    def _scale(self, template):
        def deletion_cost(pod):
            annotations = pod["metadata"].get("annotations", {})
            return json.loads(annotations.get("controller.kubernetes.io/pod-deletion-cost", "0"))

        wanted = self.storage.lookup("deployments", ORIGINAL, "web")["spec"]["replicas"]
        listed = self.storage.listed("pods", ORIGINAL)
        pods = [each for each in listed if each["metadata"]["labels"]["app"] == "web"]
        if len(pods) < wanted:
            self._create(template, f"web-a-{sum(' was created' in e for e in self._steps) + 1}")
        elif len(pods) > wanted:
            name = min(reversed(pods), key=deletion_cost)["metadata"]["name"]
            self.storage.remove("pods", ORIGINAL, name)
            self._note(f"{name} was scaled down")

    def _create(self, template, name):
        pod = renamed(_on_node(template, "spare", self._loop.time()), name)
        pod["metadata"]["uid"] = uid_of(ORIGINAL, "Pod", f"new-{name}")
        self._store([pod | {"status": {"phase": "Pending"}}])
        self._note(f"{name} was created")
        self._loop.call_later(_STARTUP_SECONDS, self._make_ready, name, template["status"])

    def _make_ready(self, name, status):
        if pod := self.storage.lookup("pods", ORIGINAL, name):
            self._store([pod | {"status": status}])

    def _note(self, step):
        self._steps.setdefault(step, self._loop.time() - BEGIN)


def started(scene, copy):
    return connected(partial(CopyTrial, scene, copy))


def play_drain(scene, copy, *, has_new_leader):
    with started(scene, copy) as trial:
        trial.start()
        trial.spawn(trial.keep_restoring())
        if has_new_leader:
            trial.spawn(trial.restart())
        if scene.tool == "usher drain":
            trial.run_command(drain.command, OLD_NODE, f"--timeout={_DRAIN_SECONDS}s")
        trial.wait_for_drain()
        return trial.finish()
