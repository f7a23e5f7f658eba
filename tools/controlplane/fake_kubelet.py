"""A fake kubelet for all nodes: it reports status and finishes deletions, but runs nothing.

A node without conditions becomes Ready and gets capacity. After that its status is left to the
test. A pod becomes Ready once its node exists, unless it already has an IP address. A deleted pod
fails before it is removed, as ``canBeDeleted`` in the kubelet's pkg/kubelet/status requires.
"""

import asyncio
import ipaddress
import json
import ssl
import sys
from collections import defaultdict
from collections.abc import AsyncIterator
from contextlib import suppress
from datetime import UTC, datetime
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final

import aiohttp
import yaml

START_SECONDS: Final = "test.usher.dev/start-seconds"
"""Pod annotation: how long the pod stays Pending on its node. Default 0; "inf" is forever."""
START_STEPS: Final = "test.usher.dev/start-steps"
"""Pod annotation: with any value, the pod reports the usual steps during its start. Its containers
are created in the first half of that time. Then they run, and fail one readiness probe."""
STOP_SECONDS: Final = "test.usher.dev/stop-seconds"
"""Pod annotation: how long the pod stays Terminating, whatever its grace period."""
RUN_SECONDS: Final = "test.usher.dev/run-seconds"
"""Annotation on a Job's pod: how long it runs before it succeeds."""
CAPACITY: Final = {"cpu": "32", "memory": "256Gi", "pods": "1000"}

_RETRY_SECONDS: Final = 0.5
_MAX_EVENT_BYTES: Final = 4 * 2**20
_POD_CONDITIONS: Final = ("Initialized", "ContainersReady", "Ready")
_TERMINAL_PHASES: Final = ("Succeeded", "Failed")
_SIGTERM_EXIT_CODE: Final = 143
Object = dict[str, Any]


class _Kubelet:
    def __init__(self, session: aiohttp.ClientSession, tasks: asyncio.TaskGroup) -> None:
        self._session = session
        self._tasks = tasks
        self._nodes: defaultdict[str, asyncio.Event] = defaultdict(asyncio.Event)
        self._started: dict[str, asyncio.Task[None]] = {}
        self._stopping: set[str] = set()
        self._ended: set[str] = set()
        """The UIDs of the pods that are in a terminal phase, or gone."""
        self._addresses = ipaddress.ip_network("10.128.0.0/9").hosts()

    async def manage_nodes(self) -> None:
        async for kind, node in self._watch("nodes"):
            name, status = node["metadata"]["name"], node.get("status", {})
            if kind == "DELETED":
                self._nodes[name].clear()
                continue
            if not status.get("conditions"):
                capacity = CAPACITY | status.get("capacity", {})
                ready = _condition("Ready", "True") | {"lastHeartbeatTime": _now()}
                patch = {
                    "metadata": {"resourceVersion": node["metadata"]["resourceVersion"]},
                    "status": {
                        "conditions": [ready],
                        "capacity": capacity,
                        "allocatable": capacity | status.get("allocatable", {}),
                    },
                }
                await self._write("PATCH", f"nodes/{name}/status", patch)
            self._nodes[name].set()

    async def manage_pods(self) -> None:
        async for kind, pod in self._watch("pods", fieldSelector="spec.nodeName!="):
            uid = pod["metadata"]["uid"]
            if kind == "DELETED" or pod["status"].get("phase") in _TERMINAL_PHASES:
                self._ended.add(uid)
            if kind == "DELETED" or "deletionTimestamp" in pod["metadata"]:
                if task := self._started.pop(uid, None):
                    task.cancel()
                if kind != "DELETED" and uid not in self._stopping:
                    self._stopping.add(uid)
                    self._tasks.create_task(self._stop(pod))
            elif uid not in self._started and "podIP" not in pod["status"]:
                self._started[uid] = self._tasks.create_task(self._run(pod))

    async def _run(self, pod: Object) -> None:
        if START_STEPS in pod["metadata"].get("annotations", {}):
            await self._start_in_steps(pod)
        else:
            await self._delay(pod, START_SECONDS)
        status = _status(pod, "Running", {"running": {"startedAt": _now()}})
        await self._report(pod, status | {"podIP": str(next(self._addresses)), "startTime": _now()})
        if any(owner["kind"] == "Job" for owner in pod["metadata"].get("ownerReferences", ())):
            await self._delay(pod, RUN_SECONDS)
            ended = {"exitCode": 0, "reason": "Completed", "finishedAt": _now()}
            await self._report(pod, _status(pod, "Succeeded", {"terminated": ended}))

    async def _start_in_steps(self, pod: Object) -> None:
        await self._nodes[pod["spec"]["nodeName"]].wait()
        creating = {"waiting": {"reason": "ContainerCreating"}}
        await self._report(pod, _status(pod, "Pending", creating))
        await self._delay(pod, START_SECONDS, share=0.5)
        unready = _status(pod, "Pending", {"running": {"startedAt": _now()}})
        await self._report(pod, unready | {"phase": "Running"})
        events = f"namespaces/{pod['metadata']['namespace']}/events"
        await self._write("POST", events, _failed_probe(pod))
        await self._delay(pod, START_SECONDS, share=0.5)

    async def _stop(self, pod: Object) -> None:
        await self._delay(pod, STOP_SECONDS)
        if pod["metadata"]["uid"] not in self._ended:
            ended = {"exitCode": _SIGTERM_EXIT_CODE, "reason": "Error", "finishedAt": _now()}
            await self._report(pod, _status(pod, "Failed", {"terminated": ended}))
        # The UID protects a StatefulSet's successor, which has the same name.
        options = {"gracePeriodSeconds": 0, "preconditions": {"uid": pod["metadata"]["uid"]}}
        await self._write("DELETE", _path(pod), options)

    async def _delay(self, pod: Object, annotation: str, share: float = 1) -> None:
        await self._nodes[pod["spec"]["nodeName"]].wait()
        seconds = float(pod["metadata"].get("annotations", {}).get(annotation, 0))
        await asyncio.sleep(share * seconds)

    async def _report(self, pod: Object, status: Object) -> None:
        patch = {"metadata": {"uid": pod["metadata"]["uid"]}, "status": status}
        await self._write("PATCH", f"{_path(pod)}/status", patch)

    async def _write(self, method: str, path: str, body: Object) -> None:
        """Retry until the write succeeds, or the object is gone or has changed."""
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        headers = {"Content-Type": f"application/{kind}"}
        final = (HTTPStatus.NOT_FOUND, HTTPStatus.CONFLICT, HTTPStatus.UNPROCESSABLE_ENTITY)
        while True:
            with suppress(aiohttp.ClientError, OSError):
                async with self._session.request(method, path, json=body, headers=headers) as reply:
                    text = await reply.text()
                if not reply.ok:
                    print(method, path, text, flush=True)
                if reply.ok or reply.status in final:
                    return
            await asyncio.sleep(_RETRY_SECONDS)

    async def _watch(self, resource: str, **query: str) -> AsyncIterator[tuple[str, Object]]:
        """Yield events forever. Each new watch starts with the objects that exist."""
        query |= {"watch": "true", "resourceVersion": "0"}
        while True:
            with suppress(aiohttp.ClientError, OSError, json.JSONDecodeError):
                async with self._session.get(resource, params=query) as reply:
                    reply.raise_for_status()
                    async for line in reply.content:
                        event = json.loads(line)
                        if event["type"] != "ERROR":
                            yield event["type"], event["object"]
            await asyncio.sleep(_RETRY_SECONDS)


def _status(pod: Object, phase: str, state: Object) -> Object:
    ready = phase == "Running"
    common = {"imageID": "", "ready": ready, "restartCount": 0, "state": state}
    return {
        "phase": phase,
        "conditions": [
            _condition(name, str(ready or name == "Initialized")) for name in _POD_CONDITIONS
        ],
        "containerStatuses": [
            {"name": each["name"], "image": each["image"], **common}
            for each in pod["spec"]["containers"]
        ],
    }


def _failed_probe(pod: Object) -> Object:
    reference = {key: pod["metadata"][key] for key in ("namespace", "name", "uid")}
    return {
        "metadata": {"name": f"unhealthy-{reference['uid']}"},
        "involvedObject": {"kind": "Pod", **reference},
        "type": "Warning",
        "reason": "Unhealthy",
        "message": "Readiness probe failed: connection refused",
        "lastTimestamp": _now(),
    }


def _condition(name: str, status: str) -> Object:
    return {"type": name, "status": status, "lastTransitionTime": _now()}


def _now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def _path(pod: Object) -> str:
    return f"namespaces/{pod['metadata']['namespace']}/pods/{pod['metadata']['name']}"


async def _main(kubeconfig: Object, ca_file: str) -> None:
    session = aiohttp.ClientSession(
        f"{kubeconfig['clusters'][0]['cluster']['server']}/api/v1/",
        headers={"Authorization": f"Bearer {kubeconfig['users'][0]['user']['token']}"},
        connector=aiohttp.TCPConnector(ssl=ssl.create_default_context(cafile=ca_file), limit=10),
        timeout=aiohttp.ClientTimeout(total=None),
        read_bufsize=_MAX_EVENT_BYTES,
    )
    async with session, asyncio.TaskGroup() as tasks:
        kubelet = _Kubelet(session, tasks)
        tasks.create_task(kubelet.manage_nodes())
        tasks.create_task(kubelet.manage_pods())
        print("started", flush=True)


if __name__ == "__main__":
    asyncio.run(_main(yaml.safe_load(Path(sys.argv[1]).read_text()), sys.argv[2]))
