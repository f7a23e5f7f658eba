"""Drains of the real CloudNativePG. Only ``make test-database`` collects this file.

A commit needs both instances, and each can run only on its own node. So the database accepts no
writes from an instance's eviction until after the uncordon. The test prints how long that takes.
"""

import itertools
import os
import sys
from contextlib import contextmanager, nullcontext

import pytest

from tests.builders import app_manifests
from tests.e2e.waiting import eventually, repeatedly
from tests.nodes.cluster import TIMEOUT, is_ready
from tests.nodes.database import HOSTNAME, Database, install_operator, on_node
from tools import ROOT
from tools.binaries import binary_path

pytestmark = pytest.mark.real_nodes

_ROUNDS = 3
_ROLES = ("primary", "replica")
_NEIGHBOR_START_SECONDS = 45
_POLICIES = [
    f"--filename={ROOT}/examples/policies/{name}.yaml"
    for name in ("cloudnative-pg", "keep-available")
]
_DRAINS = (("kubectl", False), ("kubectl", True), ("usher", True))
"""Each drain's tool, and whether the policies exist."""


@pytest.fixture(scope="module")
def namespace(cluster):
    with cluster.namespace("db") as namespace:
        yield namespace


@pytest.fixture(scope="module")
def database(cluster, namespace):
    """Usher, the operator and the client run on the last node, which is never drained."""
    *nodes, last = cluster.nodes
    cluster.install({"surge": {"enabled": True}, "nodeSelector": {HOSTNAME: last}})
    install_operator(cluster, last)
    return Database(cluster, namespace, nodes, client_node=last)


@contextmanager
def _policies(namespace):
    namespace.kubectl("apply", *_POLICIES)
    eventually(
        lambda: all(each.get("status") for each in namespace.get(*_POLICIES)["items"]),
        "the policies have a status",
    )
    try:
        yield
    finally:
        namespace.kubectl("delete", *_POLICIES)


@contextmanager
def _slow_neighbor(namespace, node):
    """Run a Deployment's only pod on the node. Its replacement is slow to become ready."""
    preference = [{"weight": 100, "preference": on_node(node)}]
    affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preference}}
    program = ("ColdServer", str(_NEIGHBOR_START_SECONDS))
    namespace.apply(app_manifests.workload("Deployment", "web", *program, affinity=affinity))
    try:
        (pod,) = eventually(lambda: namespace.pods("app=web"), "the neighbor exists")
        name = pod["metadata"]["name"]
        eventually(lambda: _warm_up(namespace, name), "the neighbor listens")
        namespace.wait_until_ready(1, "app=web")
        assert namespace.get("pod", name)["spec"]["nodeName"] == node
        yield
    finally:
        namespace.kubectl("delete", "deployment", "web")
        eventually(lambda: not namespace.pods("app=web"), "the neighbor is gone")


def _warm_up(namespace, pod):
    try:
        namespace.call(pod, "warm-up")
    except AssertionError:
        return False
    return True


def _drain(cluster, tool, node):
    """Drain the node, and uncordon it at once."""
    programs = {
        "kubectl": [binary_path("kubectl-1.30")],
        "usher": [sys.executable, "-m", "cli.main"],
    }
    try:
        cluster.run(*programs[tool], "drain", node, "--delete-emptydir-data", TIMEOUT)
    finally:
        cluster.kubectl("uncordon", node)


def _has_left_early(instance, pods):
    """Whether the instance is evicted, although no other node has a ready pod of the neighbor."""
    staying = {pod["metadata"]["uid"] for pod in pods if "deletionTimestamp" not in pod["metadata"]}
    neighbors = [pod for pod in pods if pod["metadata"]["labels"].get("app") == "web"]
    served_from = {pod["spec"]["nodeName"] for pod in neighbors if is_ready(pod)}
    is_replaced = bool(served_from - {instance["spec"]["nodeName"]})
    return instance["metadata"]["uid"] not in staying and not is_replaced


def _measure(cluster, namespace, database, role, tool):
    """Drain an instance's node. Return the outages, and whether the instance left early."""
    instance = database.instance(role)
    node = instance["spec"]["nodeName"]
    with _slow_neighbor(namespace, node):
        began = database.wait_until_steady()
        with repeatedly(namespace.pods, 3) as snapshots:
            _drain(cluster, tool, node)
            database.wait_until_steady()
    return database.outages(began), any(_has_left_early(instance, pods) for pods in snapshots)


def test_instance_leaves_after_its_slow_neighbor_and_no_row_is_lost(cluster, namespace, database):
    """The drains alternate, so that a change of the machine's load affects all of them."""
    print("\nnode of  tool     policies  leaves  load  rows  seconds without writes")
    for _, role, (tool, has_policies) in itertools.product(range(_ROUNDS), _ROLES, _DRAINS):
        with _policies(namespace) if has_policies else nullcontext():
            outages, has_left_early = _measure(cluster, namespace, database, role, tool)
        parts = " + ".join(f"{each:.1f}" for each in outages)
        print(
            f"{role:8} {tool:8} {'yes' if has_policies else 'no':9}",
            f"{'early' if has_left_early else 'last':6} {os.getloadavg()[0]:5.1f}",
            f"{database.acknowledged_rows():5} {sum(outages):6.1f}  ({parts})",
            flush=True,
        )
        assert database.lost_rows() == []
        assert not (has_policies and has_left_early)
