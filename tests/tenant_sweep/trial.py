"""Stores a tenant's objects while Usher runs, and checks that it keeps working for another team.

The objects reach the processes twice: through their watches, and through the lists after a restart.
"""

import asyncio
import io
import logging
import random
import traceback
from contextlib import ExitStack, contextmanager, nullcontext, redirect_stderr, redirect_stdout
from datetime import timedelta
from functools import partial
from types import SimpleNamespace
from typing import NamedTuple

import aiohttp
import click
import pytest
from kubernetes_asyncio import client
from structlog.testing import capture_logs
from usher_responder import _connection

from cli.command_line.model import Options
from cli.commands import audit, check, pause, status
from cli.connection import clients
from cluster.client import Cluster
from controller.add_ons.node_health.planning.plan import EvictionTiming
from controller.add_ons.node_health.reconciler import NodeHealthSettings
from controller.add_ons.surge import responder as surge_responder
from controller.add_ons.surge.reconciler import SurgeSettings
from controller.add_ons.wait_responder import http_probe
from controller.app import Controller, Settings
from controller.metrics import Metrics
from tests.fakes import virtual_time
from tests.fakes.hold_cluster import BEGIN
from tests.fakes.stateful_set_cluster import LEASE
from tests.gate.model.usher import SURGE_STATE
from tests.sweep import processes
from tests.sweep.messages import parse_request
from tests.sweep.users import ADMINISTRATOR, CONTROLLER
from tests.tenant_sweep import samples
from tests.tenant_sweep.samples import FAILED_NODE, NODE, new_object, on_failed_node, resource_of
from tests.tenant_sweep.server import Server
from tests.tenant_sweep.session import Session
from tests.tenant_sweep.storage import Storage, timestamp

TEAM = "team"
"""The namespace that must not suffer. It sorts after the tenant's."""
_HELD = "job-0"
_LIMIT_SECONDS = 60
_POLL_SECONDS = 0.25
_CALL_INTERVAL_SECONDS = 0.02
_NODE_HEALTH = NodeHealthSettings(timing=EvictionTiming(timedelta(seconds=2), timedelta(seconds=5)))


class Command(NamedTuple):
    command: click.Command
    arguments: tuple[str, ...]
    exit_codes: set[int]
    expected: str
    """What it must print."""


_COMMANDS = (
    Command(status.command, ("--all-namespaces",), {0}, _HELD),
    Command(audit.command, (), {0, 1}, ""),
    Command(check.command, ("--output", "wide"), {0, 1}, "StatefulSet/job"),
    # It exits with 1 if a tenant's Lease claims to be a controller, and rejects the pause.
    Command(pause.command, (), {0, 1}, f"controller {LEASE.namespace}/{LEASE.name} is paused"),
)


class ViolationError(Exception):
    """The other team has lost something."""


class Trial:
    def __init__(self, objects, loop, *, is_drained):
        self._objects, self._loop, self._is_drained = objects, loop, is_drained
        self.storage = Storage(loop.time)
        self.server = Server(self.storage)
        self.violations, self.logs, self.outputs = [], [], {}
        self._tasks, self._prepared = {}, set()

    def run(self, commands):
        self._store(installation())
        try:
            self._loop.run_until_complete(self._serve())
        except ViolationError as violation:
            self.violations.append(str(violation))
        for command in commands:
            self._run_command(*command)
        self.violations += (
            f"the webhook raised {_describe(e)}" for e in self.server.webhook_errors
        )
        self._loop.run_until_complete(self._stop())

    async def _serve(self):
        await self._start("first")
        self._store(self._objects)
        await self._drain_and_request("db-0")
        await self._stop()
        await self._start("second")
        await self._drain_and_request("db-1")

    def _store(self, objects):
        for document in objects:
            name = document["metadata"].get("namespace")
            if name and not self.storage.lookup("namespaces", "", name):
                labels = {"labels": {"kubernetes.io/metadata.name": name}}
                self.storage.save("namespaces", new_object("v1", "Namespace", "", name, labels))
            self.storage.save(resource_of(document), document)

    async def _start(self, identity):
        ready, admission = asyncio.Event(), SimpleNamespace()
        self._tasks = {
            "webhook": asyncio.create_task(processes.run_webhook(admission, ready)),
            "controller": asyncio.create_task(_run_controller(identity)),
            "responder": asyncio.create_task(processes.run_responder(self._prepare, self._undo)),
        }
        await self._wait_for("the webhook never became ready", ready.is_set)
        self.server.register(admission.handlers)
        await self._wait_for("no leader started", lambda: self._leader() == identity)

    async def _stop(self):
        """The leader releases its Lease, as in a rollout."""
        self.server.register({})
        for task in self._tasks.values():
            task.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)
        if lease := self.storage.lookup("leases", *LEASE):
            self.storage.save("leases", lease | {"spec": lease["spec"] | {"holderIdentity": ""}})

    async def _drain_and_request(self, name):
        await asyncio.sleep(_POLL_SECONDS)
        pods = [each["metadata"] for each in self.storage.listed("pods")]
        async with asyncio.TaskGroup() as calls:  # like kubectl, which has a goroutine for each pod
            for pod in (each for each in pods if self._is_drained and each["namespace"] != TEAM):
                calls.create_task(self._evict(pod["namespace"], pod["name"]))
                await asyncio.sleep(_CALL_INTERVAL_SECONDS)
        await self._evict(TEAM, _HELD)
        self._store([samples.request(TEAM, name)])
        await self._wait_for("the request never ended", partial(self._has_ended, name))
        if (TEAM, name) not in self._prepared:
            raise ViolationError("a pod went without its responder")
        if self.storage.lookup("nodes", "", FAILED_NODE):
            await self._strand(f"stranded-{name}")

    async def _strand(self, name):
        self._store([on_failed_node(samples.pod(TEAM, name, "stranded"))])
        await self._wait_for(
            "a pod stayed on the failed node", lambda: not self.storage.lookup("pods", TEAM, name)
        )

    async def _evict(self, namespace, name):
        metadata = {"name": name, "namespace": namespace}
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
        path = f"/api/v1/namespaces/{namespace}/pods/{name}/eviction"
        await self.server.serve(parse_request(ADMINISTRATOR, "POST", path, body))

    def _leader(self):
        lease = self.storage.lookup("leases", *LEASE)
        return lease and lease["spec"].get("holderIdentity")

    def _has_ended(self, pod):
        request = self.storage.lookup("evictionrequests", TEAM, f"evict-{pod}")
        conditions = request.get("status", {}).get("conditions", ())
        return any(e["type"] == "TargetEvicted" and e["status"] == "True" for e in conditions)

    async def _wait_for(self, failure, is_done):
        for _ in range(int(_LIMIT_SECONDS / _POLL_SECONDS)):
            await asyncio.sleep(_POLL_SECONDS)
            for name, task in self._tasks.items():
                if task.done():
                    raise ViolationError(f"the {name} ended with {_describe(task.exception())}")
            if not self.storage.lookup("pods", TEAM, _HELD):
                raise ViolationError("the held pod was evicted")
            if is_done():
                return
        raise ViolationError(failure)

    async def _prepare(self, turn):
        """The tenant's turns never end."""
        if turn.pod.namespace != TEAM:
            await asyncio.Event().wait()
        self._prepared.add((TEAM, turn.pod.name))

    async def _undo(self, turn):
        self._prepared.discard((turn.pod.namespace, turn.pod.name))

    def _run_command(self, command, arguments, exit_codes, expected):
        name, output, start = command.name, io.StringIO(), self._loop.time()
        has_started = not self.violations
        try:
            with redirect_stdout(output), redirect_stderr(output):
                code = command.main(list(arguments), name, standalone_mode=False)
        except click.ClickException as error:
            self.violations.append(f"usher {name} failed: {error.message[:200]}")
            return
        except Exception as error:  # noqa: BLE001 - a user would get a traceback
            self.violations.append(f"usher {name} ended with {_describe(error)}")
            return
        self.outputs[name] = output.getvalue()
        if code not in exit_codes:
            self.violations.append(f"usher {name} exited with {code}")
        elif has_started and expected not in self.outputs[name]:
            self.violations.append(f"usher {name} did not print '{expected}'")
        elif self._loop.time() - start > _LIMIT_SECONDS:
            self.violations.append(f"usher {name} waited for more than {_LIMIT_SECONDS} s")


def _describe(error):
    """Return the exception's type and message, and the last places that it passed."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    frames = traceback.extract_tb(error.__traceback__)[-4:] if error else ()
    places = (f"{'/'.join(each.filename.split('/')[-2:])}:{each.lineno}" for each in frames)
    return f"{type(error).__name__}: {str(error)[:100]} ({' > '.join(places)})"


def installation():
    """Two nodes, Usher's webhooks, and the other team's pods."""
    room = {"cpu": "1k", "memory": "1Ti", "pods": "1k", "ephemeral-storage": "1Ti"}
    state = {"allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
    for name in (NODE, "spare"):
        metadata = {"labels": {"kubernetes.io/hostname": name}}
        spec = {"unschedulable": name == NODE}
        yield new_object("v1", "Node", "", name, metadata, spec=spec, status=state)
    config = {"service": {"namespace": LEASE.namespace, "name": "usher"}}
    rules = [{"operations": ["CREATE"], "apiGroups": [""], "resources": ["pods", "pods/eviction"]}]
    shared = {"clientConfig": config, "rules": rules}
    for kind, names in (("Validating", ("validate", "gate")), ("Mutating", ("pods.mutate",))):
        webhooks = [{"name": f"{name}.usher.dev", **shared} for name in names]
        version = "admissionregistration.k8s.io/v1"
        yield new_object(version, f"{kind}WebhookConfiguration", "", "usher", webhooks=webhooks)
    yield new_object("v1", "Service", LEASE.namespace, "usher", spec={"ports": [{"port": 443}]})
    yield samples.policy(TEAM, "jobs", {"matchLabels": {"app": "job"}}, minAge="24h")
    yield samples.pod(TEAM, _HELD, "job")
    yield samples.pod_with_responder(TEAM, "db-0")
    yield samples.pod_with_responder(TEAM, "db-1")


def failed_node(*, is_tainted):
    """Node health limits the rate of evictions from an unready node, but not from a tainted one."""
    cause = {"key": "k", "value": "v"} if is_tainted else {"key": "node.kubernetes.io/not-ready"}
    taint = cause | {"effect": "NoExecute", "timeAdded": timestamp(900)}
    ready = {"type": "Ready", "status": str(is_tainted), "lastTransitionTime": timestamp()}
    spec = {"taints": [taint]}
    return new_object("v1", "Node", "", FAILED_NODE, spec=spec, status={"conditions": [ready]})


async def _run_controller(identity):
    surges = SurgeSettings(SURGE_STATE, surge_responder.run)
    add_ons = {"surges": surges, "node_health": _NODE_HEALTH, "annotate_held_nodes": True}
    settings = Settings(None, identity, LEASE, **add_ons)
    async with Cluster(None, CONTROLLER) as cluster:
        await Controller(cluster, settings, Metrics()).watch_and_reconcile()


async def _answer_probe(*_):
    return "it answered 503"


@contextmanager
def _connected_to(server, loop):
    """Also run the commands on ``loop``, beside the servers. Nothing opens a socket."""

    def init_rest_client(rest_client, _configuration):
        rest_client.proxy = rest_client.proxy_headers = rest_client.server_hostname = None
        rest_client.pool_manager = Session(server, read_bufsize=_connection._READ_BUFFER_BYTES)

    with processes.connected_to(None), pytest.MonkeyPatch.context() as patch:
        patch.setattr(aiohttp, "ClientSession", partial(Session, server))
        patch.setattr(client.rest.RESTClientObject, "__init__", init_rest_client)
        patch.setattr(http_probe, "probe_session", nullcontext)
        patch.setattr(http_probe, "ask", _answer_probe)
        patch.setattr(clients, "asyncio", SimpleNamespace(run=loop.run_until_complete))
        patch.setattr(clients.ClusterOptions, "load_kubeconfig", lambda _: None)
        patch.setenv("COLUMNS", "200")
        patch.setattr(Options, "configure_logs", lambda *_, **__: None)
        patch.setattr(logging.getLogger("usher_responder"), "disabled", True)
        yield


@contextmanager
def connected(new_trial):
    """Yield ``new_trial(loop)``, whose server gets all requests, in virtual time."""

    async def connect():
        await asyncio.sleep(BEGIN - loop.time())
        stack.enter_context(_connected_to(trial.server, loop))

    random.seed(0)  # the product's jitter
    with ExitStack() as stack, virtual_time.running(*processes.PACKAGES) as runner:
        loop = runner.get_loop()
        trial = new_trial(loop)
        trial.logs = stack.enter_context(capture_logs())
        runner.run(connect())
        yield trial


def play(objects, commands=_COMMANDS, *, is_drained=True):
    """Return the finished trial. With ``is_drained``, a drain calls for the tenant's pods.

    If ``objects`` has a :func:`failed_node`, node health must evict the other team's pods from it.
    """
    with connected(partial(Trial, objects, is_drained=is_drained)) as trial:
        trial.run(commands)
    return trial
