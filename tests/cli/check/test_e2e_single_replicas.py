"""Random single replicas under ``keepAvailable`` go down only as ``usher check`` predicted.

The scheduler and the quota controller are real. Each Deployment has a namespace and nodes of its
own, and one or two traits. The full run has every trait alone, too.
"""

import json
import os
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.cli.check.bed import installed, without_usher
from tests.cli.check.operators import owner
from tests.cli.check.pools import ZONE, Pool, is_healthy, node_affinity, node_terms
from tests.controlplane.fake_kubelet import START_SECONDS
from tests.e2e.waiting import eventually
from tests.fewer import count
from tests.gate.tools import KubectlDrain
from tools.generate.check_scene import HOSTNAME, apart, spread

pytestmark = pytest.mark.e2e

CASES = count(40, in_ci=6)
AT_ONCE = 10
NFS = {"nfs": {"server": "nfs.invalid", "path": "/"}}
RESOURCES = {"requests": {"cpu": "100m"}, "limits": {"memory": "64Mi"}}
TRAITS = {
    "volume": [{}, NFS, NFS | {"mode": "ReadWriteMany"}],
    "quota": [
        {"hard": {"pods": "1"}},
        {"hard": {"limits.memory": "100Mi"}, "scopes": ["NotBestEffort"]},
        {"hard": {"pods": "2", "requests.cpu": "200m"}},
        {"hard": {"pods": "0"}, "scopes": ["BestEffort"]},
    ],
    "affinity": [apart("web"), apart("web", ZONE), node_affinity("age", "In", "old")],
    "spread": [spread("web", HOSTNAME), spread("web", ZONE, minDomains=2)],
    "strategy": [{"type": "Recreate"}, {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}],
    "autoscaler": [
        {"maximum": 1},
        {"maximum": 3},
        {"maximum": 3, "ownerReferences": [owner("acme.io/v1", "App", "web")]},
    ],
    "owner": ["reverts", "tolerates"],
}


def draw_cases(dice):
    """The first two make sure that one workload stays up and one goes down."""
    alone = [{name: value} for name, values in TRAITS.items() for value in values]
    dice.shuffle(alone)
    cases = [{}, {"volume": NFS}, *alone[: CASES // 2]]
    while len(cases) < CASES:
        cases.append(dice.choice(alone) | dice.choice(alone) | {"new zone": dice.choice("ab")})
    return cases


def build(cluster, case):
    pool = Pool(cluster)
    team = {"team": pool.namespace}
    pool.policy("web", wait={"atMost": "45s", "keepAvailable": True})
    pool.add_node("a", age="old", **team)
    pod = case.get("affinity", {}) | case.get("spread", {})
    pod |= {"nodeSelector": team, "tolerations": [pool.taint]}
    pod["containers"] = [{"name": "c", "image": "c", "resources": RESOURCES}]
    if "volume" in case:
        pool.add_volume("data", node_terms("team", "In", pool.namespace), **case["volume"])
        pod["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels, "annotations": {START_SECONDS: "3"}}, "spec": pod}
    spec = {
        "selector": {"matchLabels": labels},
        "strategy": case.get("strategy"),
        "template": template,
    }
    owners = [owner("acme.io/v1", "App", "web")] if "owner" in case else []
    pool.call(
        "POST",
        pool.path("deployments"),
        {"metadata": {"name": "web", "ownerReferences": owners}, "spec": spec},
    )
    pool.wait_for_workload("web")
    pool.add_node(case.get("new zone", "a"), **team)
    pool.cordon(pool.nodes[0])
    pool.wait_for_scheduler()
    if "autoscaler" in case:
        pool.autoscale("web", 1, **case["autoscaler"])
    if "quota" in case:
        path = pool.path("resourcequotas")
        pool.call("POST", path, {"metadata": {"name": "team"}, "spec": case["quota"]})

        def has_counted():
            used = pool.call("GET", f"{path}/team")["status"].get("used")
            return used and used.get("pods") != "2"  # the scheduler's probe is gone

        eventually(has_counted, "the quota counts the pod")
    return pool


@contextmanager
def watching_pods(pool, log):
    """Yield a function that returns every version of the pods so far, in order."""

    def versions():
        return [json.loads(line)["object"] for line in log.read_text().split("\n")[:-1]]

    plane = pool.cluster.plane
    command = [plane.binary("kubectl"), "--kubeconfig", plane.kubeconfig(), "get", "--raw"]
    path = f"{pool.path('pods')}?watch=1&labelSelector=app"
    with log.open("w") as output, subprocess.Popen([*command, path], stdout=output) as watch:
        try:
            eventually(versions, "the watch has started")
            yield versions
        finally:
            watch.kill()


def goes_down(pool, case, folder):
    """Drain the old node, and return whether the workload was ever without a ready pod."""

    def reconcile():
        if case.get("owner") == "reverts":
            pool.call("PATCH", pool.path("deployments", "web"), {"spec": {"replicas": 1}})

    def has_left(pod):
        return pod["spec"].get("nodeName") == pool.nodes[0] and not is_healthy(pod)

    with watching_pods(pool, folder / f"{pool.namespace}.json") as versions:
        KubectlDrain(pool.node(0), folder).wait_with(reconcile)
        eventually(lambda: any(map(has_left, versions())), "the watch has seen the eviction")
    ready = {}
    for pod in versions():
        ready[pod["metadata"]["uid"]] = is_healthy(pod)
        if not any(ready.values()):
            return True
    return False


@pytest.mark.scaled
def test_single_replicas_go_down_only_as_predicted(usher, tmp_path):
    cases = draw_cases(random.Random(os.environ["USHER_TEST_SEED"]))
    with (
        without_usher("--controllers=resourcequota-controller") as cluster,
        installed(cluster, tmp_path),
        ThreadPoolExecutor(AT_ONCE) as threads,
    ):
        kubeconfig = ("--kubeconfig", cluster.plane.kubeconfig())
        eventually(lambda: usher("check", *kubeconfig).exit_code == 0, "Usher is ready")
        pools = list(threads.map(lambda case: build(cluster, case), cases))
        report = json.loads(usher("check", "-l", "age=old", "-o", "json", *kubeconfig).stdout)
        results = list(threads.map(lambda *each: goes_down(*each, tmp_path), pools, cases))
    certain = {each["namespace"] for each in report["outages"]}
    possible = {each.partition("/")[0] for each in report["verdict"]["mayGoDown"]} - certain
    print(
        f"{len(cases)} cases: {len(certain)} certain, {len(possible)} possible, {sum(results)} down"
    )
    wrong = [
        (case, is_down)
        for pool, case, is_down in zip(pools, cases, results, strict=True)
        if pool.namespace not in possible and is_down != (pool.namespace in certain)
    ]
    assert wrong == []
    assert results[:2] == [False, True]
