"""Random pods with all scheduling fields: the real scheduler strands none that the check passed.

USHER_CHECK_CLUSTERS sets how many small clusters are built. Unlike test_e2e_random.py, they have
no PDBs, so that every replacement is created.
"""

import json
import os
import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import reduce
from typing import NamedTuple

import pytest

from cli.forecast.objects.fields import NO_BEARING
from cli.forecast.objects.pod_fields import IN_TREE_DRIVERS, POD_SPEC
from tests.cli.check.pools import GPU_RESOURCE, Pool, is_ready
from tests.cli.check.random_fields import (
    APPS,
    DISK,
    DRIVER,
    EVALUATED,
    NOT_EVALUATED,
    PAGES,
    TAINT,
    Draw,
    container,
    merge,
)
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.fakes.programs.operators import name_of, node_of
from tools.controlplane import ControlPlane, Mode

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

CLUSTERS = int(os.environ.get("USHER_CHECK_CLUSTERS", "20"))
PARTS = EVALUATED + NOT_EVALUATED
NOT_DRAWN = {
    # Kubernetes 1.34 lacks these, or drops them by default.
    *("schedulingGroup", "volumes.image", "containers.volumeMounts.bindMountOptions"),
    *("volumes.projected.sources.clusterTrustBundle", "volumes.projected.sources.podCertificate"),
    "containers.restartPolicyRules.action",
    # Only Windows has these.
    "securityContext.windowsOptions.hostProcess",
    "containers.securityContext.windowsOptions.hostProcess",
    # One stands for all.
    *(f"volumes.{each}" for each in IN_TREE_DRIVERS),
}


class Scene(NamedTuple):
    pool: Pool
    nodes: list[str]
    """The nodes to drain."""
    fields: set[str]
    """Those that its templates and pods have."""


def bearing_fields(table, prefix=""):
    for name, entry in table.items():
        if isinstance(entry, dict):
            yield from bearing_fields(entry, f"{prefix}{name}.")
        elif entry is not NO_BEARING:
            yield (prefix + name).replace("initContainers", "containers")


def fields_of(value, prefix=""):
    if isinstance(value, list):
        for each in value:
            yield from fields_of(each, prefix)
    elif isinstance(value, dict):
        for name, each in value.items():
            yield (prefix + name).replace("initContainers", "containers")
            yield from fields_of(each, f"{prefix}{name}.")


def is_settled(pod):
    """Whether it runs, or nothing in this cluster is about to schedule it."""
    conditions = pod["status"].get("conditions", ())
    is_refused = any(
        each.get("reason") in ("Unschedulable", "SchedulingGated") for each in conditions
    )
    is_waiting = is_refused and not (node_of(pod) or pod["status"].get("nominatedNodeName"))
    return is_ready(pod) or is_waiting or pod["spec"]["schedulerName"] == "other"


def settled_pods(pool, replicas):
    def read():
        pods = pool.pods()
        is_complete = Counter(map(app_of, pods)) == replicas
        return is_complete and all(map(is_settled, pods)) and (pods,)

    with showing_pods(pool):
        return eventually(read, f"{pool.namespace}: the scheduler has tried all pods")[0]


@contextmanager
def showing_pods(pool):
    try:
        yield
    except AssertionError:
        print(pool.cluster.kubectl(pool.namespace, "get", "pods", "-owide").stdout)
        print([(pod["spec"], pod["status"]) for pod in pool.pods() if not is_ready(pod)])
        raise


def app_of(pod):
    return pod["metadata"]["labels"]["app"]


def add_nodes(dice, pool):
    for zone in "ababc"[: dice.randint(3, 5)]:
        capacity = {
            "cpu": dice.choice(("4", "8", "16")),
            "memory": dice.choice(("8Gi", "32Gi")),
            DISK: dice.choice(("5Gi", "20Gi")),
            PAGES: dice.choice(("0", "8Mi")),
            GPU_RESOURCE: dice.choice(("0", "2")),
        }
        labels = {"disk": dice.choice(("ssd", "hdd")), "kubernetes.io/os": "linux"}
        name = pool.add_node(zone, capacity, **labels)
        driver = {"name": DRIVER, "nodeID": name, "allocatable": {"count": dice.choice((0, 1, 9))}}
        body = {"metadata": {"name": name}, "spec": {"drivers": [driver]}}
        pool.call("POST", "/apis/storage.k8s.io/v1/csinodes", body)
        if dice.random() < 0.15:
            pool.change_node(name, taints=[pool.taint, TAINT])
    pool.wait_for_scheduler()


def is_valid(pool, spec):
    """Some parts exclude each other."""
    pod = {"metadata": {"name": "trial"}, "spec": spec}
    return pool.cluster.api("POST", pool.path("pods") + "?dryRun=All", pod).code != 422


def add_workload(draw, parts, *, may_change):
    """The last part may reach only the template, as when a StatefulSet is not updated yet."""
    pool, app, replicas = draw.pool, draw.app, draw.pick(1, 1, 2, 3)
    specs = [container(), *(part(draw) for part in parts)]
    if not is_valid(pool, reduce(merge, specs)):
        del specs[1]
    is_changed = (may_change and draw.dice.random() < 0.25) or "schedulingGates" in specs[-1]
    first = reduce(merge, specs[:-1] if is_changed else specs)
    options = {"podManagementPolicy": "Parallel", "updateStrategy": {"type": "OnDelete"}}
    kind, options = ("statefulsets", options) if is_changed else ("deployments", {})
    pool.create(app, replicas, first, kind=kind, labels={"tier": draw.pick("a", "b")}, **options)
    return kind, replicas, reduce(merge, specs)


def build(cluster, number):
    """Every part is the last one of some workload, once there are six clusters."""
    dice, pool = random.Random(f"{os.environ['USHER_TEST_SEED']}/{number}"), Pool(cluster)
    add_nodes(dice, pool)
    replicas, changes = Counter(), {}
    for position, app in enumerate(APPS, number * len(APPS)):
        is_free = position >= len(PARTS)
        last = dice.choice(EVALUATED * 2 + PARTS) if is_free else PARTS[position]
        other = dice.choice([each for each in EVALUATED if each is not last])
        draw = Draw(dice, pool, app)
        kind, replicas[app], spec = add_workload(draw, (other, last), may_change=is_free)
        settled_pods(pool, replicas)
        if kind == "statefulsets":
            changes[app] = spec | {"tolerations": [pool.taint, *spec.get("tolerations", ())]}
    fields = {field for pod in pool.pods() for field in fields_of(pod["spec"])}
    for app, spec in changes.items():
        body = {"spec": {"template": {"spec": spec}}}
        stored = pool.call("PATCH", pool.path("statefulsets", app), body)
        fields.update(fields_of(stored["spec"]["template"]["spec"]))
        wait_until_observed(pool, app)
    used = {node_of(pod) for pod in pool.pods()}
    shuffled = sorted(dice.sample(pool.nodes, len(pool.nodes)), key=lambda each: each not in used)
    return Scene(pool, shuffled[: dice.choice((1, 1, 2))], fields)


def wait_until_observed(pool, app):
    def is_observed():
        found = pool.call("GET", pool.path("statefulsets", app))
        return found["status"]["observedGeneration"] == found["metadata"]["generation"]

    eventually(is_observed, "the StatefulSet's status has the new revision")


def predict(usher, scene):
    """Return what the report says of each workload that it names."""
    pool = scene.pool
    flags = ("-n", pool.namespace, "-o", "json", "--kubeconfig", pool.cluster.plane.kubeconfig())
    report = json.loads(usher("check", *scene.nodes, *flags).stdout)
    findings, names = report["problems"] + report["notes"], ("unchecked-replacement", "not-checked")
    skipped = (each for each in findings if each["name"] in names)
    named = {subject: "not checked" for each in skipped for subject in each["subjects"]}
    assert sorted(named) == report["verdict"]["notChecked"]
    named |= dict.fromkeys(report["verdict"]["goesDown"] + report["verdict"]["mayGoDown"], "down")
    return {subject.rpartition("/")[2]: claim for subject, claim in named.items()}


def drain(scene, named):
    """Return each pair of a prediction and what happened."""
    pool = scene.pool
    before = pool.pods()
    for node in scene.nodes:
        pool.cordon(node)
    pool.wait_for_scheduler()
    leaving = [pod for pod in before if node_of(pod) in scene.nodes]
    for pod in leaving:
        pool.call("DELETE", pool.path("pods", name_of(pod)) + "?gracePeriodSeconds=0")
    replicas, running = Counter(map(app_of, before)), Counter(map(app_of, filter(is_ready, before)))

    def losers():
        return set(running - Counter(map(app_of, filter(is_ready, settled_pods(pool, replicas)))))

    with showing_pods(pool):
        message = f"{pool.namespace}: a drain of {scene.nodes} costs only {named} a pod"
        eventually(lambda: losers() <= named.keys(), message)
    lost = losers()
    moved = set(map(app_of, leaving))
    return [(named.get(app, "up"), "Pending" if app in lost else "runs") for app in moved | lost]


def test_every_replacement_that_stays_pending_was_named(usher):
    with (
        ControlPlane(Mode.CRD_1_34, workloads=True) as plane,
        closing(Cluster(plane)) as cluster,
        ThreadPoolExecutor(10) as threads,
    ):
        plane.start_controller_manager()
        plane.start_scheduler("kube-scheduler-1.34")
        plane.start_kubelet()
        scenes = list(threads.map(lambda number: build(cluster, number), range(CLUSTERS)))
        predictions = [predict(usher, each) for each in scenes]
        results = Counter(
            pair for pairs in threads.map(drain, scenes, predictions) for pair in pairs
        )
    print(dict(results))
    drawn = {field for each in scenes for field in each.fields}
    assert set(bearing_fields(POD_SPEC)) - NOT_DRAWN - drawn == set()
    assert results["up", "runs"] >= CLUSTERS / 4
    assert results["down", "Pending"] >= CLUSTERS / 4
