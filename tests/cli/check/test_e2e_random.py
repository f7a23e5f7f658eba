"""Random small clusters: kubectl drain and the real scheduler do what ``usher check`` predicted.

USHER_CHECK_CLUSTERS sets how many are built without Usher, and as many again with it. Few
random clusters have nothing to fix, so every third one is simplified until the check passes. What
the check overlooks stays in it. More are drawn if too few pass, or too few are blocked.
"""

import json
import math
import os
import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import NamedTuple

import pytest

from rules.model.policies import SURGE_RESPONDER
from tests.cli.check.bed import installed, without_usher
from tests.cli.check.pools import (
    DATA_CLAIMS,
    MANY_GPUS,
    NEEDS_GPU,
    ZONE,
    Pool,
    is_healthy,
    is_ready,
    node_affinity,
    node_terms,
)
from tests.e2e.waiting import eventually, eventually_reach
from tests.fakes.programs.operators import name_of, node_of, owner
from tests.gate.tools import KubectlDrain
from tools.generate.check_scene import HOSTNAME, apart, spread

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

CLUSTERS = int(os.environ.get("USHER_CHECK_CLUSTERS", "20"))
FLOORS = {"finishes after exit code 0": math.ceil(CLUSTERS / 3), "hangs": math.ceil(CLUSTERS / 5)}
"""How many drains must test each of the two promises."""
SPARE_CLUSTERS = 20
AT_ONCE = 10
APPS = ("api", "db", "proxy", "web")
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
GPU = {"key": "gpu", "effect": "NoSchedule"}
BUDGETS = (
    *({"maxUnavailable": each} for each in (0, 1, 1, 1, 2, "34%")),
    *({"minAvailable": each} for each in (1, 1, 2, "50%", "100%")),
)


NOT_INSTALLED = {"api-not-served", "gate-not-registered", "no-leader"}


class Prediction(NamedTuple):
    outcomes: dict[str, str]
    """The predicted outcome of each workload on the drained nodes."""
    down: dict[str, str]
    """The workloads whose pods go down or may."""
    flags: list[str]
    faulty: list[str]
    """The workloads that make the exit code 1. Without Usher, its absence does not count."""

    @property
    def promise(self):
        if "blocked" in self.outcomes.values():
            return "hangs"
        return "finishes after exit code 0" if self.outcomes and not self.faulty else None


class Scene(NamedTuple):
    pool: Pool
    nodes: list[str]
    """The nodes to drain."""
    is_selected: bool
    """Whether ``usher check`` is run for these nodes only."""
    kinds: dict[str, str]
    """The resource of each workload."""


def random_constraints(dice, pool):
    port = {"containerPort": 80, "hostPort": dice.choice((80, 443))}
    choices = [
        {"nodeSelector": {"disk": "ssd"}},
        {"nodeSelector": {HOSTNAME: dice.choice(pool.nodes)}},
        node_affinity(ZONE, dice.choice(("In", "NotIn")), pool.zone("a")),
        node_affinity("cores", "Gt", "4"),
        {"tolerations": [GPU]},
        {"volumes": [{"name": "scratch", "emptyDir": {}}]},
        {"containers": [{"name": "c", "image": "c", "ports": [port]}]},
        apart(dice.choice(APPS)),
        NEEDS_GPU,
    ]
    return dice.choice(choices) | dice.choice(choices) if dice.random() < 0.7 else {}


def random_spread(dice, pool, app, pod):
    """The node selector keeps the other pools' nodes from counting as domains."""
    constraints = []
    for key in dice.choice(((HOSTNAME,), (ZONE,), (ZONE, HOSTNAME))):
        option = dice.choice(
            ({}, {}, {"maxSkew": 2}, {"nodeTaintsPolicy": "Honor"}, {"minDomains": 3})
        )
        constraints += spread(app, key, **option)["topologySpreadConstraints"]
    selector = pod.get("nodeSelector", {}) | {"team": pool.namespace}
    return {"topologySpreadConstraints": constraints, "nodeSelector": selector}


def with_random_preferences(dice, pool, pod):
    """Rank the nodes, because the scheduler would break ties without regard to the seed."""
    weights = dice.sample(range(1, 101), len(pool.nodes))
    terms = [
        {"weight": weight, "preference": node_terms(HOSTNAME, "In", node)["nodeSelectorTerms"][0]}
        for weight, node in zip(weights, pool.nodes, strict=True)
    ]
    affinity = pod.get("affinity", {})
    for_nodes = affinity.get("nodeAffinity", {}) | {PREFERRED: terms}
    return pod | {"affinity": affinity | {"nodeAffinity": for_nodes}}


def deploy_what_fits(pool, app, replicas, pod, *, kind, **options):
    """Create a workload, and scale it down to the replicas that fit. Return their number."""
    is_ordered = kind == "statefulsets" and options.get("podManagementPolicy") != "Parallel"

    def settled_pods():
        pods = pool.pods(app)
        pending = [each for each in pods if not is_ready(each)]
        is_complete = len(pods) == replicas or (pending and is_ordered)
        is_tried = all(not node_of(each) and "Unschedulable" in str(each) for each in pending)
        return is_complete and is_tried and pods

    pool.create(app, replicas, pod, kind=kind, **options)
    pods = eventually(settled_pods, f"the scheduler has tried all pods of {app}")
    pool.call("PATCH", pool.path(kind, app), {"spec": {"replicas": sum(map(is_ready, pods))}})
    return pool.wait_for_workload(app, kind)


def add_workload(dice, pool, app, *, has_usher):
    """Add a random workload, and return its resource name.

    No use of ``dice`` depends on what the scheduler does, so a seed is reproducible.
    """
    pod, replicas, options = random_constraints(dice, pool), dice.choice((1, 2, 2, 3, 3)), {}
    if dice.random() < 0.3:
        pod |= apart(app, dice.choice((HOSTNAME, HOSTNAME, ZONE)))
    if dice.random() < 0.4:
        pod |= random_spread(dice, pool, app, pod)
    if dice.random() < 0.3:
        for number in range(replicas):
            zone, node = pool.zone(dice.choice("ab")), dice.choice(pool.nodes)
            key, value = dice.choice(((ZONE, zone), (ZONE, zone), (HOSTNAME, node)))
            pool.add_volume(f"data-{app}-{number}", node_terms(key, "In", value))
        options = {"kind": "statefulsets", "volumeClaimTemplates": DATA_CLAIMS}
    elif dice.random() < 0.3:
        order = dice.choice(("OrderedReady", "OrderedReady", "Parallel"))
        options = {"kind": "statefulsets", "podManagementPolicy": order}
    elif has_usher and dice.random() < 0.6:
        strategy = dice.choice(("RollingUpdate", "RollingUpdate", "Recreate"))
        options = {"responder": SURGE_RESPONDER, "strategy": {"type": strategy}}
    if has_usher and dice.random() < 0.2:
        pool.policy(app, wait={"atMost": "3s"})
    kind, pod = options.pop("kind", "deployments"), with_random_preferences(dice, pool, pod)
    replicas = deploy_what_fits(pool, app, replicas, pod, kind=kind, **options)
    has_autoscaler, room = dice.random() < 0.4, dice.choice((0, 1))
    has_unready_pod, position = dice.random() < 0.25, dice.random()
    if replicas and has_autoscaler and kind == "deployments":
        pool.autoscale(app, replicas, replicas + room)
    if replicas and has_unready_pod:
        pods = sorted(pool.pods(app), key=lambda each: (node_of(each), name_of(each)))
        pool.set_ready(name_of(pods[int(position * replicas)]), "False")
    return kind


def build(cluster, seed, *, has_usher, has_new_node):
    dice, pool = random.Random(seed), Pool(cluster)
    for zone in "ababc"[: dice.randint(2, 5)]:
        disk, cores = dice.choice(("ssd", "hdd")), dice.choice(("4", "8"))
        capacity = dice.choice((MANY_GPUS, None))
        pool.add_node(zone, capacity, disk=disk, cores=cores, team=pool.namespace)
    pool.wait_for_scheduler()
    kinds = {app: add_workload(dice, pool, app, has_usher=has_usher) for app in APPS}
    groups = [APPS[:2], APPS[2:3], APPS[3:]] if dice.random() < 0.2 else [(a,) for a in APPS]
    for apps in (each for each in groups if dice.random() < 0.7):
        owners = [owner("acme.io/v1", "Installer", apps[0])] if dice.random() < 0.3 else []
        pool.budget(apps[0], *apps, owners=owners, **dice.choice(BUDGETS))
    for node in (each for each in pool.nodes if dice.random() < 0.25):
        if dice.random() < 0.5:
            pool.cordon(node)
        else:
            pool.change_node(node, taints=[pool.taint, GPU])
    is_selected = dice.random() < 0.7
    size = dice.randint(1, len(pool.nodes) - 1) if is_selected else 1
    shuffled, used = dice.sample(pool.nodes, len(pool.nodes)), set(map(node_of, pool.pods()))
    nodes = sorted(shuffled, key=lambda each: each not in used)[:size]  # empty nodes come last
    if has_new_node:
        pool.add_node(dice.choice("ab"), MANY_GPUS, disk="ssd", cores="8", team=pool.namespace)
    return Scene(pool, nodes, is_selected, kinds)


def simplify(scene, app):
    """Give the workload's PDB the usual setting. If it has that one, delete the workload."""
    pool = scene.pool
    pdbs = pool.pdbs()
    own = [n for n in pdbs if app in pdbs[n]["spec"]["selector"]["matchExpressions"][0]["values"]]
    if own and pdbs[own[0]]["spec"].get("maxUnavailable") != 1:
        usual = {"spec": {"minAvailable": None, "maxUnavailable": 1}}
        pool.call("PATCH", pool.path("poddisruptionbudgets", own[0]), usual)
    else:
        pool.call("DELETE", pool.path(scene.kinds.pop(app), app))
        eventually(lambda: not pool.pods(app), f"the pods of {app} are gone")
    for name in own:
        pool.wait_for_pdb(name)


def read_report(usher, scene, *, has_usher):
    """Return the report and its problems. Under load, Usher itself may be reported for a time."""
    # An outage does not excuse a drain that fails to end.
    pool, ignored = scene.pool, ("preventable-outage",) if has_usher else NOT_INSTALLED
    arguments = ("-n", pool.namespace, *(scene.nodes if scene.is_selected else ()), "-o", "json")

    def read():
        run = usher("check", *arguments, "--kubeconfig", pool.cluster.plane.kubeconfig())
        report = json.loads(run.stdout)
        assert run.exit_code == bool(report["problems"])
        problems = [each for each in report["problems"] if each["name"] not in ignored]
        subjects = [subject for each in problems for subject in each["subjects"]]
        if all(each.startswith(f"{pool.namespace}/") for each in subjects):
            return report, problems
        print(problems)
        return None

    return eventually(read, "only workloads have problems")


def predict(usher, scene, *, has_usher):
    report, problems = read_report(usher, scene, has_usher=has_usher)
    pool, nodes, is_selected, _ = scene
    blockers = [
        cause
        for node in report["nodes"]
        if node["name"] in nodes and node["outcome"] == "blocked"
        for cause in node["causes"]
    ]
    outcomes, names = {}, {each["name"] for each in problems}
    drained = {pod["metadata"]["labels"]["app"] for pod in pool.pods() if node_of(pod) in nodes}
    for each in report["workloads"]:
        app = each["name"].partition("/")[2]
        is_known = each["outcome"] != "blocked" or f"{pool.namespace}/{each['name']}" in blockers
        if app in drained and is_known:
            outcomes[app] = each["outcome"]
    if {"blocked", "may-block"} & {each["outcome"] for each in report["workloads"]}:
        assert {"spent-budget", "unschedulable-replacement", "replacement-not-created"} & names
    flags = [each["remedy"].split()[1] for each in report["notes"] if each["name"] == "local-data"]
    verdict = report["verdict"]
    assert verdict["notChecked"] == []  # test_e2e_random_fields.py draws the other fields
    down = {each.rpartition("/")[2]: "may go down" for each in verdict["mayGoDown"]}
    for each in verdict["goesDown"]:  # without a selection, that may be on another node
        down[each.rpartition("/")[2]] = "goes down" if is_selected else "may go down"
    for each in (each for each in problems if each["name"] == "replacement-not-created"):
        for app in (subject.rpartition("/")[2] for subject in each["subjects"]):
            down[app] = down[app].replace("goes down", "is not recreated")
    faulty = {subject.rpartition("/")[2] for each in problems for subject in each["subjects"]}
    return Prediction(outcomes, down, flags, sorted(faulty))


def draw_clusters(usher, cluster, threads, *, has_usher):
    """Return scenes with their predictions, enough of them to reach ``FLOORS``."""

    def draw(number, must_pass):
        seed = f"{os.environ['USHER_TEST_SEED']}/{has_usher}/{number}"
        return build(cluster, seed, has_usher=has_usher, has_new_node=must_pass), must_pass

    def finish(scene, must_pass):
        while (prediction := predict(usher, scene, has_usher=has_usher)).faulty and must_pass:
            simplify(scene, prediction.faulty[0])
        return scene, prediction

    # The fixture ``usher`` redirects the standard streams, so it must not run beside other threads.
    built = list(threads.map(lambda number: draw(number, number % 3 == 0), range(CLUSTERS)))
    drawn = [finish(*each) for each in built]
    for number in range(CLUSTERS, CLUSTERS + SPARE_CLUSTERS):
        missing = Counter(FLOORS) - Counter(prediction.promise for _, prediction in drawn)
        if missing:
            drawn.append(finish(*draw(number, must_pass="hangs" not in missing)))
    return drawn


def is_unready(pod):
    return is_ready(pod) and not is_healthy(pod)


def describe(scene):
    """Say where the pods are, by the numbers of the nodes. An unready one has a question mark."""
    pool = scene.pool
    places = sorted(
        f"{pod['metadata']['labels']['app']}@{pool.nodes.index(node_of(pod))}"
        + ("?" if is_unready(pod) else "")
        for pod in pool.pods()
    )
    return f"{pool.namespace} drains {[pool.nodes.index(each) for each in scene.nodes]}: {places}"


def lacks_a_pod(pods, replicas):
    """Whether a pod is unschedulable or was never created.

    An ordered StatefulSet creates no further pod while an earlier one is unready.
    """
    return "Unschedulable" in str(pods) or (any(map(is_unready, pods)) and len(pods) < replicas)


def check_replacements(pool, replicas, outcomes, down):
    """Assert that only the reported workloads lose pods, and return the tested predictions."""
    tested = []
    for app, outcome in outcomes.items():
        if app not in down:
            eventually(
                lambda app=app: sum(map(is_ready, pool.pods(app))) >= replicas[app],
                f"{pool.namespace}: {app} has all of its pods again",
            )
            tested.append("stays up")
        elif down[app] != "may go down" and outcome in ("evicted", "held"):
            eventually(
                lambda app=app: lacks_a_pod(pool.pods(app), replicas[app]),
                f"{pool.namespace}: {app} has a pod that fits no node, or is not created",
            )
            pods = pool.pods(app)
            # If the drain has replaced the unready pod, the next one is created and stays Pending.
            if down[app] == "is not recreated" and any(map(is_unready, pods)):
                assert len(pods) < replicas[app], pool.namespace
            tested.append(down[app])
    return tested


def drain(scene, prediction, folder):
    """Assert each prediction, and return those that the drain has tested."""
    pool, nodes, (outcomes, down, flags, faulty) = scene.pool, scene.nodes, prediction
    replicas = Counter(pod["metadata"]["labels"]["app"] for pod in pool.pods())
    originals = {pod["metadata"]["uid"] for pod in pool.pods() if node_of(pod) in nodes}

    def remaining(*wanted):
        pool.expire_disruptions(nodes)
        pods = (pod["metadata"] for pod in pool.pods() if pod["metadata"]["uid"] in originals)
        return [each for each in pods if outcomes.get(each["labels"]["app"]) in wanted]

    def refusals(pod):
        return sum(each.count(f'pods/"{pod["name"]}"') for each in drains)

    leaving = len(remaining("evicted", "held"))
    for node in nodes:
        pool.cordon(node)
    pool.wait_for_scheduler()
    # One kubectl would not reach the second node while the first one hangs.
    drains = [KubectlDrain(pool.node(pool.nodes.index(each)), folder, *flags) for each in nodes]
    try:
        eventually_reach(
            leaving,
            lambda: leaving - len(remaining("evicted", "held")),
            f"{pool.namespace}: {outcomes}",
        )
        for each in () if faulty else drains:
            each.wait()
        before = {pod["uid"]: refusals(pod) for pod in remaining("blocked")}
        eventually(
            lambda: all(refusals(pod) >= before[pod["uid"]] + 4 for pod in remaining("blocked")),
            "each remaining pod is refused four more times",
        )
    except AssertionError:
        print(pool.cluster.kubectl(pool.namespace, "get", "pods,pdb,hpa", "-owide").stdout)
        raise
    finally:
        for each in drains:
            each.kill()
    stuck = {pod["labels"]["app"] for pod in remaining("blocked")}
    assert stuck == {app for app in outcomes if outcomes[app] == "blocked"}, pool.namespace
    replaced = check_replacements(pool, replicas, outcomes, down)
    return [prediction.promise or "no promise", *outcomes.values(), *replaced]


@pytest.fixture(scope="module")
def cluster():
    with without_usher() as cluster:
        yield cluster


@pytest.mark.parametrize("has_usher", [False, True], ids=["without Usher", "with Usher"])
def test_kubectl_drain_does_what_check_predicted_for_random_clusters(
    usher, cluster, has_usher, tmp_path
):
    kubeconfig, tested = ("--kubeconfig", cluster.plane.kubeconfig()), Counter()
    with ExitStack() as stack, ThreadPoolExecutor(AT_ONCE) as threads:
        if has_usher:
            # Surge does not time out while a PDB refuses the pod, so this flag changes no outcome.
            stack.enter_context(installed(cluster, tmp_path, "--surge-timeout", "10s"))
            eventually(lambda: usher("check", "-n", "default", *kubeconfig).exit_code == 0, "ready")
        else:
            empty = usher("check", *kubeconfig)
            assert (empty.exit_code, empty.stdout.count("Usher is not installed")) == (1, 1)
        drawn = draw_clusters(usher, cluster, threads, has_usher=has_usher)
        for scene, prediction in drawn:
            print(describe(scene), prediction)
        for outcomes in threads.map(lambda each: drain(*each, tmp_path), drawn):
            tested.update(outcomes)
    print(len(drawn), "clusters:", dict(tested))
    assert not Counter(FLOORS) - tested
