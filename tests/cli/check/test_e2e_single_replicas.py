"""Random single replicas under ``keepAvailable`` go down only as ``usher check`` predicted.

The scheduler and the quota controller are real. Each Deployment has a namespace and nodes of its
own, and one or two traits. Every trait also occurs alone. Further cases vary the free room, and
the priorities of two Deployments on the old node and of a bystander on the new one.

A second test tries each obstacle to a surge, with and without a PDB that refuses the eviction.
"""

import json
import os
import random
import subprocess
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from itertools import compress, pairwise

import pytest

from drain.disruption.surge import ObstacleReason
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.policies import SURGE_RESPONDER
from tests.cli.check.bed import installed, ranked, without_usher
from tests.cli.check.pools import ZONE, Pool, is_healthy, node_affinity, node_terms
from tests.e2e.waiting import eventually
from tests.fakes.programs.operators import owner
from tests.gate.tools import KubectlDrain
from tools.controlplane.fake_kubelet import START_SECONDS
from tools.generate.check_scene import HOSTNAME, apart, spread

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

CASES = 40
ROOM_CASES = 20
AT_ONCE = 10
ROOM_AT_ONCE = 4
AMPLE = 2000
PRIORITIES = {"low": -100, "normal": 0, "high": 100}
ROOM_FINDINGS = ("no-room", "no-room-until-uncordon", "may-be-preempted")
NFS = {"nfs": {"server": "nfs.invalid", "path": "/"}}
RESOURCES = {"requests": {"cpu": "100m"}, "limits": {"memory": "64Mi"}}
OWNED_AUTOSCALER = {"maximum": 3, "ownerReferences": [owner("acme.io/v1", "App", "web")]}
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
    "autoscaler": [{"maximum": 1}, {"maximum": 3}, OWNED_AUTOSCALER],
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


def draw_room_cases(dice):
    """CPU is in thousandths. The first case has ample room, and the second must preempt."""

    def draw(free):
        sizes = {app: dice.choice([100, 200, 300]) for app in ("web", "api", "other")}
        priorities = {app: dice.choice(list(PRIORITIES)) for app in sizes}
        return {"free": free, "cpu": sizes, "priority": priorities}

    preempting = {
        "free": 0,
        "cpu": {"web": 100, "api": 100, "other": 100},
        "priority": {"web": "normal", "api": "high", "other": "normal"},
    }
    drawn = (draw(dice.choice([0, 100, 200, 300, 400, 600])) for _ in range(ROOM_CASES - 2))
    return [draw(AMPLE), preempting, *drawn]


def build_room(cluster, case):
    def deploy(app):
        resources = {"requests": {"cpu": f"{case['cpu'][app]}m"}}
        pod = {"containers": [{"name": "c", "image": "c", "resources": resources}]}
        pool.policy(app, wait={"atMost": "45s", "keepAvailable": True})
        pod |= {"priorityClassName": case["priority"][app]}
        pool.deploy(app, 1, pod, annotations={START_SECONDS: "3"})

    pool = Pool(cluster)
    pool.add_node(age="old")
    deploy("web")
    deploy("api")
    pool.add_node(capacity={"cpu": f"{case['free'] + case['cpu']['other']}m"})
    pool.cordon(pool.nodes[0])
    pool.wait_for_scheduler()
    deploy("other")
    return pool


def build(cluster, case):
    if "free" in case:
        return build_room(cluster, case)
    pool = Pool(cluster)
    team = {"team": pool.namespace}
    # The new node runs no pod, so keepAvailable would hold replicas with a volume as tied.
    if "replicas" not in case:
        pool.policy("web", wait={"atMost": "45s", "keepAvailable": True})
    pool.add_node("a", age="old", **team)
    pod = case.get("affinity", {}) | case.get("spread", {})
    pod |= {"nodeSelector": team, "tolerations": [pool.taint]}
    pod["containers"] = [{"name": "c", "image": "c", "resources": RESOURCES}]
    if "volume" in case:
        pool.add_volume("data", node_terms("team", "In", pool.namespace), **case["volume"])
        pod["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    if "volume without a claim" in case:
        pod["volumes"] = [{"name": "data"} | case["volume without a claim"]]
        pod["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    labels = {"app": "web"} | case.get("labels", {})
    annotations = {START_SECONDS: "3"} | case.get("annotations", {})
    template = {"metadata": {"labels": labels, "annotations": annotations}, "spec": pod}
    spec = {
        "selector": {"matchLabels": labels},
        "replicas": case.get("replicas", 1),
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
    """Drain the old node, and return the workloads that were ever without a ready pod."""

    def reconcile():
        if case.get("owner") == "reverts":
            pool.call("PATCH", pool.path("deployments", "web"), {"spec": {"replicas": 1}})

    def have_left():
        old = [pod for pod in versions() if pod["spec"].get("nodeName") == pool.nodes[0]]
        return {_app(pod) for pod in old} == {_app(pod) for pod in old if not is_healthy(pod)}

    with watching_pods(pool, folder / f"{pool.namespace}.json") as versions:
        KubectlDrain(pool.node(0), folder).wait_with(reconcile)
        eventually(have_left, "the watch has seen the evictions")
    ready, down = defaultdict(dict), set()
    for pod in versions():
        ready[_app(pod)][pod["metadata"]["uid"]] = is_healthy(pod)
        if not any(ready[_app(pod)].values()):
            down.add(f"{pool.namespace}/Deployment/{_app(pod)}")
    return down


def _app(pod):
    return pod["metadata"]["labels"]["app"]


def test_single_replicas_go_down_only_as_predicted(usher, tmp_path):
    dice = random.Random(os.environ["USHER_TEST_SEED"])
    cases = draw_cases(dice) + draw_room_cases(dice)
    with (
        without_usher("--controllers=resourcequota-controller") as cluster,
        installed(cluster, tmp_path),
        ThreadPoolExecutor(AT_ONCE) as threads,
    ):
        for name, value in PRIORITIES.items():
            priority = {"metadata": {"name": name}, "value": value}
            assert cluster.api("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", priority).ok
        kubeconfig = ("--kubeconfig", cluster.plane.kubeconfig())
        eventually(lambda: usher("check", *kubeconfig).exit_code == 0, "Usher is ready")
        pools = list(threads.map(lambda case: build(cluster, case), cases))
        report = json.loads(usher("check", "-l", "age=old", "-o", "json", *kubeconfig).stdout)
        results = []
        # Too many surges at once can outlast atMost on a busy machine.
        for start, end in pairwise([0, *range(CASES, len(cases), ROOM_AT_ONCE), None]):
            drain = partial(goes_down, folder=tmp_path)
            results += threads.map(drain, pools[start:end], cases[start:end])
    certain = {"{namespace}/{kind}/{name}".format(**each) for each in report["outages"]}
    possible = set(report["verdict"]["mayGoDown"]) - certain
    down = set().union(*results)
    print(f"{len(cases)} cases: {len(certain)} certain, {len(possible)} possible, {len(down)} down")
    case_of = {pool.namespace: case for pool, case in zip(pools, cases, strict=True)}
    wrong = {each: case_of[each.partition("/")[0]] for each in (down - possible) ^ certain}
    assert wrong == {}
    assert [len(each) for each in results[:2]] == [0, 1]
    assert [len(each) for each in results[CASES : CASES + 2]] == [0, 2]
    findings = (f for f in report["problems"] + report["notes"] if f["name"] in ROOM_FINDINGS)
    for subject in (subject for each in findings for subject in each["subjects"]):
        case = case_of[subject.partition("/")[0]]
        assert case["free"] < case["cpu"]["web"] + case["cpu"]["api"], subject


LISTS_SURGE = {RESPONDERS_ANNOTATION: json.dumps(ranked(SURGE_RESPONDER))}
"""``keepAvailable`` adds no surge to a Deployment that has two pods, as in a rollout."""
OBSTACLES = {
    None: [
        {},
        {"volume": NFS | {"mode": "ReadWriteMany"}},
        {"volume without a claim": NFS, "labels": {"usher.dev/surge": "true"}},
    ],
    ObstacleReason.PAUSED: [{"paused": True}],
    ObstacleReason.STRATEGY: [{"strategy": each} for each in TRAITS["strategy"]],
    ObstacleReason.OPT_OUT: [{"annotations": {"usher.dev/surge": "false"}}],
    ObstacleReason.ROLLOUT: [{"stuck rollout": True, "annotations": LISTS_SURGE}],
    ObstacleReason.AUTOSCALER_OWNER: [{"autoscaler": OWNED_AUTOSCALER}],
    ObstacleReason.VOLUME: [{"volume": each} for each in ({}, NFS, {"mode": "ReadWriteOncePod"})],
    ObstacleReason.SHARED_VOLUME: [{"volume": NFS, "replicas": 2, "annotations": LISTS_SURGE}],
    ObstacleReason.VOLUME_WITHOUT_CLAIM: [{"volume without a claim": NFS}],
    ObstacleReason.QUOTA: [{"quota": {"hard": {"pods": "1"}}}],
    ObstacleReason.PLACEMENT: [{"affinity": apart("web", ZONE)}],
    ObstacleReason.OWNER: [{"owner": "tolerates"}],
    "maxReplicas": [{"autoscaler": {"maximum": 1}}],
}
DENIALS = 6
"""kubectl gets these in 25 seconds. After 10, a refusing PDB makes surge try against the odds."""


def build_with_obstacle(cluster, case):
    pool = build(cluster, case)
    path = pool.path("deployments", "web")
    if case["pdb"]:
        pool.budget("web", minAvailable=case.get("replicas", 1))
    if "paused" in case:
        pool.call("PATCH", path, {"spec": {"paused": True}})
        pool.wait_for_workload("web")
    if "stuck rollout" in case:
        template = {"spec": {"nodeSelector": {"team": "none"}}}
        pool.call("PATCH", path, {"spec": {"template": template, "progressDeadlineSeconds": 2}})

        def is_stuck():
            status = pool.call("GET", path)["status"]
            return status["replicas"] == 2 and "ProgressDeadlineExceeded" in str(status)

        eventually(is_stuck, "the rollout is stuck")
    return pool


def starts_extra_pod(pool, case, folder):
    """Drain the old node. Return whether an extra pod had a node before any was told to stop."""
    replicas = case.get("replicas", 1)

    def is_decided():
        return drain.has_ended() or drain.count("will retry") >= DENIALS * replicas

    with watching_pods(pool, folder / f"{pool.namespace}.json") as versions:
        drain = KubectlDrain(pool.node(0), folder)
        eventually(is_decided, f"surge has had its chance in {pool.namespace}")
        drain.kill()
    running = {}
    for pod in versions():
        metadata = pod["metadata"]
        running[metadata["uid"]] = "nodeName" in pod["spec"] and "deletionTimestamp" not in metadata
        if sum(running.values()) > replicas:
            return True
    return False


def test_surge_starts_a_pod_only_where_the_check_did_not_rule_it_out(usher, tmp_path):
    assert OBSTACLES.keys() >= set(ObstacleReason)
    cases = [
        case | {"obstacle": obstacle, "pdb": has_pdb}
        for obstacle, variants in OBSTACLES.items()
        for case in variants
        for has_pdb in (False, True)
    ]
    with (
        without_usher("--controllers=resourcequota-controller") as cluster,
        installed(cluster, tmp_path),
        ThreadPoolExecutor(AT_ONCE) as threads,
    ):
        kubeconfig = ("--kubeconfig", cluster.plane.kubeconfig())
        eventually(lambda: usher("check", *kubeconfig).exit_code == 0, "Usher is ready")
        pools = list(threads.map(partial(build_with_obstacle, cluster), cases))
        report = json.loads(usher("check", "-l", "age=old", "-o", "json", *kubeconfig).stdout)
        results = list(threads.map(partial(starts_extra_pod, folder=tmp_path), pools, cases))
    # The verdict names only single replicas. Those that share a claim get a note.
    doubts = [each for each in report["notes"] if "may be unable to mount" in each["message"]]
    shared = {subject for each in doubts for subject in each["subjects"]}
    assert shared.isdisjoint(report["verdict"]["hangs"])
    announced = {each.partition("/")[0] for each in (*report["verdict"]["runsTwice"], *shared)}
    # The verdict does not warn of a second pod that a workload asks for with the label.
    labeled = {pool.namespace for pool in compress(pools, ("labels" in case for case in cases))}
    failing = (*report["verdict"]["goesDown"], *report["verdict"]["hangs"])
    announced |= labeled - {each.partition("/")[0] for each in failing}
    started = list(compress(cases, results))
    assert started == list(compress(cases, (pool.namespace in announced for pool in pools)))
    passable = (None, ObstacleReason.OWNER, ObstacleReason.SHARED_VOLUME)
    assert started == [case for case in cases if case["obstacle"] in passable]
