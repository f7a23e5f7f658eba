"""The peak memory of the leading controller, and of an SDK responder, after a day of surges.

Usage: ``python -m tests.bench.finished_surges``. The real processes talk to a generated API server
on loopback, which makes them list everything three times.
"""

import argparse
import asyncio
import json
import os
import re
import sys
import tempfile
import uuid
from collections import Counter
from datetime import UTC, datetime
from pathlib import Path

import msgspec
from aiohttp import web

from controller.eviction.ownership import MANAGER
from rules.model.api import API_VERSION, EVICTOR
from rules.model.lifecycle.request_metadata import GATE_REQUESTER
from rules.model.policies import SURGE_RESPONDER
from rules.text.times import format_time
from tests.cluster.authority import HOST, Signed, server_context
from tests.controller import memory
from tests.patience import PATIENCE
from tools import ROOT

LIMIT_MIB = 256
"""The chart's default memory limit for the controller."""
_WAIT_RESPONDER = "wait.usher.dev/policy"
_PROGRAM = """
import pathlib, kube_usher
from cluster.connection import kubeconfig
kubeconfig.SERVICE_ACCOUNT = pathlib.Path(__file__).parent
kube_usher.main()
"""
"""``usher``, with a service account in its own folder. A kubeconfig would add some 50 MiB."""
_CONTROLLER = (
    *("controller", "--surge", "--request-ttl=86400", "--orphan-ttl=3600"),
    *("--mode=crd", "--lease-namespace=usher-system", "--no-stand-down", "--log-level=error"),
    *("--health-bind=127.0.0.1", "--health-port=0"),
)
_RESPONDER = f"""
import sys
from kubernetes_asyncio.config import incluster_config
from usher_responder import responder, run
incluster_config.SERVICE_TOKEN_FILENAME = sys.argv[1] + "/token"
incluster_config.SERVICE_CERT_FILENAME = sys.argv[1] + "/ca.crt"
run(responder({SURGE_RESPONDER!r})(print))
"""
_IDLE_TICKS = 2
"""A process that uses at most this many clock ticks of CPU time in a second has settled."""


def _uid(kind, number):
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"surge {kind} {number}"))


def _owned_fields(value):
    """Return the ``fieldsV1`` of a field manager that has applied ``value``."""
    if isinstance(value, dict):
        return {f"f:{key}": _owned_fields(each) for key, each in value.items()}
    if isinstance(value, list):
        keys = (json.dumps(dict([next(iter(each.items()))])) for each in value)
        return {f"k:{key}": _owned_fields(each) for key, each in zip(keys, value, strict=True)}
    return {}


def _as_stored(kind, number, name, now, metadata, spec, status):
    applied = {"metadata": metadata, "spec": spec}, {"status": status}
    entry = {"apiVersion": API_VERSION, "fieldsType": "FieldsV1", "operation": "Apply", "time": now}
    managed = [entry | {"manager": MANAGER, "fieldsV1": _owned_fields(each)} for each in applied]
    for each in status.get("responders", ()):
        fields = _owned_fields({"status": {"responders": [each]}})
        managed.append(entry | {"manager": each["name"], "fieldsV1": fields})
    assigned = {
        "name": name,
        "namespace": f"team-{number % 40}",
        "uid": _uid(kind, number),
        "resourceVersion": str(10**8 + number),
        "generation": 1,
        "creationTimestamp": now,
        "managedFields": managed,
    }
    document = {"metadata": metadata | assigned, "spec": spec, "status": status}
    return {"apiVersion": API_VERSION, "kind": kind} | document


def finished_surge(number, start):
    """Return the gate's request and the Eviction for a pod that surge has replaced."""
    now = format_time(datetime.fromtimestamp(start - number, UTC))
    pod = {"name": f"service-{number}-{_uid('hash', number)[:16]}", "uid": _uid("Pod", number)}
    conditions = [
        {"type": "Failed", "status": "False", "reason": "Succeeded", "message": ""},
        {"type": "TargetEvicted", "status": "True", "reason": "PodDeleted", "message": "Deleted."},
    ]
    conditions = [each | {"lastTransitionTime": now} for each in conditions]
    ended = {"conditions": conditions, "observedGeneration": 1}
    calls = {
        "usher.dev/caller-8c6976e5b5410415": now,
        "usher.dev/cordoned-node": f"node-{number % 5000}",
        "usher.dev/last-call-time": now,
        "usher.dev/last-caller": "admin",
    }
    metadata = {"annotations": calls, "labels": {"usher.dev/gate": "true"}}
    spec = {"intent": "Eviction", "requester": GATE_REQUESTER, "target": {"pod": pod}}
    name = f"gate-{pod['uid']}"
    request = _as_stored("EvictionRequest", number, name, now, metadata, spec, ended)

    priorities = {_WAIT_RESPONDER: 100_000, SURGE_RESPONDER: 1000, EVICTOR: 100}
    owner = {"uid": request["metadata"]["uid"], "name": name, "kind": "EvictionRequest"}
    metadata = {
        "labels": {GATE_REQUESTER: "requester"} | dict.fromkeys(priorities, "responder"),
        "ownerReferences": [owner | {"apiVersion": API_VERSION}],
    }
    turn = {"startTime": now, "heartbeatTime": now, "completionTime": now}
    status = ended | {
        "requesters": [{"name": GATE_REQUESTER, "intent": "Eviction"}],
        "targetResponders": [
            {"name": responder, "priority": priority, "state": "Completed"}
            for responder, priority in priorities.items()
        ],
        "responders": [
            {"name": _WAIT_RESPONDER, **turn, "message": "keepAvailable asks for a replacement"},
            {"name": SURGE_RESPONDER, **turn, "message": f"{pod['name']} has been replaced"},
            {"name": EVICTOR},
        ],
    }
    name, spec = f"pod-1-{pod['name']}", {"target": {"pod": pod}}
    return request, _as_stored("Eviction", number, name, now, metadata, spec, status)


class ApiServer:
    """Lists generated objects in pages, and stores what is written without checking it."""

    def __init__(self, pods, surges):
        start, encode = datetime.now(UTC).timestamp(), msgspec.json.encode
        self._listed = {"pods": [encode(memory.varied_pod(number)) for number in range(pods)]}
        for number in range(surges):
            request, eviction = finished_surge(number, start)
            self._listed.setdefault("evictionrequests", []).append(encode(request))
            self._listed.setdefault("evictions", []).append(encode(eviction))
        self._written = {}
        self._version = 10**9
        self._expired = asyncio.Event()
        self.responder_watches = 0
        self.writes = Counter()

    def expire_watches(self):
        self._expired.set()
        self._expired = asyncio.Event()

    async def handle(self, request):
        if request.method != "GET":
            return await self._write(request)
        if "watch" in request.query:
            return await self._watch(request)
        if "limit" in request.query or "labelSelector" in request.query:
            return self._list(request)
        if request.path in self._written:
            return web.json_response(self._written[request.path])
        return web.json_response({"kind": "Status", "code": 404, "reason": "NotFound"}, status=404)

    async def _write(self, request):
        document = json.loads(await request.read())
        self.writes[document.get("kind", "")] += 1
        metadata = document.setdefault("metadata", {})
        self._version += 1
        metadata |= {"resourceVersion": str(self._version), "uid": "written"}
        name = f"/{metadata.get('name')}" if request.method == "POST" else ""
        self._written[request.path + name] = document
        return web.json_response(document | {"status": {"allowed": True}})

    def _list(self, request):
        objects = self._listed.get(request.path.rpartition("/")[2]) or [
            msgspec.json.encode(document)
            for path, document in self._written.items()
            if path.startswith(f"{request.path}/")
        ]
        first = int(request.query.get("continue", 0))
        end = first + int(request.query.get("limit", len(objects)))
        token = str(end) if end < len(objects) else ""
        metadata = {"resourceVersion": str(self._version), "continue": token}
        page = {"metadata": metadata, "items": list(map(msgspec.Raw, objects[first:end]))}
        return web.Response(body=msgspec.json.encode(page), content_type="application/json")

    async def _watch(self, request):
        response = web.StreamResponse()
        await response.prepare(request)
        self.responder_watches += request.query.get("labelSelector") == SURGE_RESPONDER
        await self._expired.wait()
        status = {"kind": "Status", "code": 410, "reason": "Expired", "message": "too old"}
        await response.write(msgspec.json.encode({"type": "ERROR", "object": status}) + b"\n")
        return response


def _cpu_ticks(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return int(fields[11]) + int(fields[12])  # utime and stime, see proc_pid_stat(5)


def _peak_mib(pid):
    return int(re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


async def _measure(server, arguments, environment):
    """Run a process until it has listed everything several times, and return its peak memory."""
    process = await asyncio.create_subprocess_exec(
        sys.executable, *arguments, cwd=ROOT, env=environment
    )
    try:
        watches = server.responder_watches
        for _ in range(memory.LISTS):
            server.expire_watches()
            async with asyncio.timeout(10 * PATIENCE):
                is_busy = True
                while is_busy or server.responder_watches == watches:
                    before = _cpu_ticks(process.pid)
                    await asyncio.sleep(1)
                    is_busy = _cpu_ticks(process.pid) - before > _IDLE_TICKS
            watches = server.responder_watches
        return _peak_mib(process.pid)
    finally:
        process.kill()
        await process.wait()


async def _run(pods, surges, folder):
    server, app = ApiServer(pods, surges), web.Application()
    app.router.add_route("*", "/{path:.*}", server.handle)
    runner = web.AppRunner(app, handler_cancellation=True)
    await runner.setup()
    try:
        authority = Signed.make("authority", is_authority=True)
        context = server_context(folder, Signed.make("server", authority))
        await web.TCPSite(runner, HOST, 0, ssl_context=context).start()
        (folder / "ca.crt").write_bytes(authority.pem)
        (folder / "token").write_text("none")
        (folder / "usher").write_text(_PROGRAM)
        environment = os.environ | {
            "KUBERNETES_SERVICE_HOST": HOST,
            "KUBERNETES_SERVICE_PORT": str(runner.addresses[0][1]),
            "KUBECONFIG": "",
            "HOME": str(folder),
            "no_proxy": HOST,
        }
        leader = await _measure(server, (folder / "usher", *_CONTROLLER), environment)
        # A write would mean that the generated objects are not as the controller leaves them.
        assert not server.writes.keys() & {"Eviction", "EvictionRequest", "DeleteOptions"}
        return leader, await _measure(server, ("-c", _RESPONDER, folder), environment)
    finally:
        await runner.cleanup()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pods", type=int, default=30_000)
    parser.add_argument("--surges", type=int, default=20_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        leader, responder = asyncio.run(_run(options.pods, options.surges, Path(folder)))
    print(f"{options.pods:,} pods and {options.surges:,} finished surges")
    print(f"leader: {leader:.0f} MiB, {leader / LIMIT_MIB:.2f} of the chart's default limit")
    print(f"SDK responder: {responder:.0f} MiB")


if __name__ == "__main__":
    main()
