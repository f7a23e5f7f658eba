"""Pods that start on a node of a running drain, which may have been uncordoned or replaced."""

import asyncio
import json
from datetime import timedelta

import pytest

from cli.drain.arrivals import UNCHECKED, UNCORDONED
from cluster.failures import Forbidden, Unreachable
from rules.text.times import format_time
from tests.fakes.drain_api_server import (
    DENYING_WEBHOOK,
    FORBIDDEN,
    UNSERVED,
    WITH_DENIED_REPLACEMENT,
    Fault,
    Response,
    ScriptedCluster,
)

ON_CORDONED_NODE = "started on the cordoned node"
STEP_SECONDS = 15
GET_NODE = "get nodes"


class Pool(ScriptedCluster):
    """The pod ``first`` runs on the node ``a``, and ``last`` on ``b``. A test removes them."""

    def __init__(self, *steps):
        """After the cordon, each step is called with the pool, and then ``last`` is removed."""
        super().__init__()
        self.nodes = {name: {"metadata": {"name": name, "uid": name}, "spec": {}} for name in "ab"}
        self.objects["nodes"] = list(self.nodes.values())
        self.requested = set()
        self._steps = (*steps, remove("last"))
        self._pods, self._events = {}, {name: [] for name in self.nodes}
        self._script = None
        self._requests = {}
        for name, node in (("first", "a"), ("last", "b")):
            metadata = {"name": name, "namespace": "db", "uid": name}
            self._pods[name] = self.pod | {"metadata": metadata, "spec": {"nodeName": node}}

    def add_pod(self, name):
        created = format_time(self.time.now())
        metadata = {"name": name, "namespace": "db", "uid": name, "creationTimestamp": created}
        self._pods[name] = self.pod | {"metadata": metadata, "spec": {"nodeName": "a"}}
        self._send("ADDED", self._pods[name])

    def bind_old_pod(self, name, more):
        """The scheduler had chosen the node before the cordon."""
        metadata = {"name": name, "namespace": "db", "uid": name, **more}
        self._pods[name] = self.pod | {"metadata": metadata, "spec": {"nodeName": "a"}}
        self._send("ADDED", self._pods[name])

    def remove_pod(self, name):
        self._send("DELETED", self._pods.pop(name))

    def _send(self, kind, pod):
        self._version += 1
        pod["metadata"]["resourceVersion"] = str(self._version)
        event = json.dumps({"type": kind, "object": pod}).encode()
        self._events[pod["spec"]["nodeName"]].append(event)

    async def _play(self):
        for step in self._steps:
            await asyncio.sleep(STEP_SECONDS)
            step(self)

    async def _next_pod_event(self, node):
        await asyncio.sleep(1)
        return self._events[node].pop(0) if self._events[node] else b""

    async def send_with_reauth(self, request):
        response = await super().send_with_reauth(request)
        if not response.ok or "dryRun" in request.query:
            return response
        name = request.path.rpartition("/")[2]
        node = request.query.get("fieldSelector", "").removeprefix("spec.nodeName=")
        match request.call.verb, request.call.name:
            case "watch", "pods":
                response = Response(200, readline=lambda **_: self._next_pod_event(node))
            case "list", "pods":
                pods = [pod for pod in self._pods.values() if pod["spec"]["nodeName"] == node]
                response = Response(200, {"metadata": {"resourceVersion": "1"}, "items": pods})
            case "get", "nodes" if name not in self.nodes:
                response = Response(404, {"message": f'nodes "{name}" not found'})
            case "get", "nodes":
                response = Response(200, self.nodes[name])
            case "patch", "nodes":
                self._script = self._script or asyncio.create_task(self._play())
                self.nodes[name]["spec"] |= request.body["spec"]
                response = Response(200, self.nodes[name])
            case "patch", "evictionrequests":
                self.requested.add(request.body["spec"]["target"]["pod"]["name"])
                self._requests[name] = self.objects["evictionrequests"][0]
                self.objects["evictionrequests"] = list(self._requests.values())
        return response


def start(name):
    return lambda pool: pool.add_pod(name)


def remove(name):
    return lambda pool: pool.remove_pod(name)


def cordon(pool):
    pool.nodes["a"]["spec"] = {"unschedulable": True}


def uncordon(pool):
    pool.nodes["a"]["spec"] = {}


def delete(pool):
    del pool.nodes["a"]


def recreate(pool):
    pool.nodes["a"] = {"metadata": {"name": "a", "uid": "another"}, "spec": {}}


def fail_reads(error, *seconds):
    def is_first_node(request):
        return request.path.endswith("/a")

    return lambda pool: pool.faults.append(Fault(GET_NODE, error, *seconds, applies=is_first_node))


EMPTY = remove("first")


@pytest.mark.parametrize(
    "steps",
    [
        pytest.param([uncordon, start("new")], id="uncordoned"),
        pytest.param([uncordon, start("new"), remove("new")], id="new pod goes"),
        pytest.param([uncordon, start("new"), cordon, start("newer")], id="cordoned again"),
        pytest.param([delete, start("new")], id="deleted"),
        pytest.param([recreate, start("new")], id="recreated"),
        pytest.param([recreate, cordon, start("new")], id="recreated with a cordon"),
        pytest.param([uncordon, fail_reads(Unreachable("down"), 99), start("new")], id="outage"),
    ],
)
def test_new_pods_on_a_drained_node_are_ignored_once_it_is_back(steps, capsys):
    pool = Pool(EMPTY, *steps)
    assert (pool.drain(), pool.requested) == (0, {"first", "last"})
    output = capsys.readouterr().out
    assert output.endswith("2 of 2 pods are gone\n")
    assert output.count("node/a drained") == 1
    assert "new" not in output


@pytest.mark.parametrize(
    ("steps", "reason"),
    [
        pytest.param([EMPTY, start("new")], ON_CORDONED_NODE, id="still cordoned"),
        pytest.param(
            [EMPTY, start("new"), uncordon, start("ignored")], ON_CORDONED_NODE, id="too early"
        ),
        pytest.param(
            [EMPTY, fail_reads(UNSERVED, 30), start("new")], ON_CORDONED_NODE, id="failed read"
        ),
        pytest.param([uncordon, start("new"), EMPTY], UNCORDONED, id="not drained yet"),
    ],
)
def test_other_new_pods_are_reported_and_not_evicted(steps, reason, capsys):
    pool = Pool(*steps)
    assert (pool.drain(), pool.requested) == (1, {"first", "last"})
    output = capsys.readouterr().out
    assert "2 of 3 pods are gone; 1 not evicted" in output
    assert f"db/new {reason}" in output


@pytest.mark.parametrize("outage", [0, 10])
def test_late_pod_is_requested_only_if_usher_admits_its_replacement(outage, capsys):
    def bind(pool):
        pool.faults.append(Fault("list validatingwebhook", Unreachable("down"), outage))
        pool.bind_old_pod("denied", WITH_DENIED_REPLACEMENT)
        pool.bind_old_pod("plain", WITH_DENIED_REPLACEMENT | {"annotations": {}})

    pool = Pool(bind, EMPTY, remove("plain"))
    pool.objects["validatingwebhookconfigurations"] = [DENYING_WEBHOOK]
    assert (pool.drain(), pool.requested) == (1, {"first", "plain", "last"})
    assert "db/denied may stay down" in capsys.readouterr().out


def test_timeout_names_a_new_pod_whose_node_cannot_be_read(capsys):
    pool = Pool(EMPTY, uncordon, fail_reads(Unreachable("down")), start("new"))
    assert pool.drain(timeout=timedelta(minutes=5)) == 1
    assert f"db/new {UNCHECKED}" in capsys.readouterr().out


def test_lasting_refusal_to_read_a_drained_node_ends_the_drain():
    with pytest.raises(Forbidden):
        Pool(EMPTY, uncordon, fail_reads(FORBIDDEN), start("new")).drain()


def test_withdrawal_names_only_the_nodes_that_it_uncordons(capsys):
    pool = Pool()
    cordon(pool)
    assert pool.drain(withdraw=True) == 0
    assert capsys.readouterr().out == "node/a uncordoned\n0 requests withdrawn\n"
    assert not pool.nodes["a"]["spec"]["unschedulable"]


def test_withdrawal_uncordons_a_node_that_it_may_not_read():
    pool = Pool()
    cordon(pool)
    fail_reads(FORBIDDEN)(pool)
    assert pool.drain(withdraw=True) == 0
    assert not pool.nodes["a"]["spec"]["unschedulable"]
