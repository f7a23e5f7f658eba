"""docs/node-pool-upgrade.md as typed, on the real scheduler."""

import pytest

from tests.cli.check.bed import installed, without_usher
from tests.cli.check.pools import Pool, is_ready, node_affinity
from tests.docs.answer import Answer
from tests.docs.upgrade_guide import (
    APPLY_POLICY,
    CHECK,
    CORDON,
    DRAIN_HELD,
    DRAIN_REST,
    DRAIN_WITH_BARE_PODS,
    OUTAGE_LINE,
    PROTECT_JOBS,
    RELEASE,
    REMOVE_NODE,
    RETURN_NODE,
    WATCH,
    UpgradeGuide,
)
from tests.e2e.waiting import eventually, repeatedly
from tests.outage.history import recording
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import RUN_SECONDS, STOP_SECONDS
from tools.generate.check_scene import HOSTNAME

pytestmark = pytest.mark.e2e

PRIMARY = {"role": "primary"}


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.CRD], ids=str)
def cluster(tmp_path_factory, request):
    with (
        without_usher(hardened=True, mode=request.param) as cluster,
        installed(cluster, tmp_path_factory.mktemp("usher")),
    ):
        yield cluster


@pytest.fixture
def pool(cluster):
    """Its nodes and policies are deleted afterwards, because a later check would count them."""
    pool = Pool(cluster)
    yield pool
    cluster.plane.kubectl("delete", "nodes", "--ignore-not-found", *pool.nodes, check=True)
    cluster.plane.kubectl("delete", "responderpolicies", "--all", "-n", pool.namespace, check=True)


@pytest.fixture
def guide(cluster, tmp_path):
    return UpgradeGuide(cluster.plane, tmp_path)


def spread_over_hosts(app, when="DoNotSchedule"):
    constraint = {
        "maxSkew": 1,
        "topologyKey": HOSTNAME,
        "whenUnsatisfiable": when,
        "labelSelector": {"matchLabels": {"app": app}},
    }
    return {"topologySpreadConstraints": [constraint]}


def one_per_node(pool, app, kind="deployments"):
    """Start a pod on each node. Their replacements may share a node."""
    spec = spread_over_hosts(app, "ScheduleAnyway")
    assert pool.deploy(app, len(pool.nodes), spec, kind=kind) == len(pool.nodes)
    assert nodes_of(pool, app) == pool.nodes


def nodes_of(pool, app):
    return sorted(pod["spec"]["nodeName"] for pod in pool.pods(app) if is_ready(pod))


def set_role(pool, pod, role):
    path = pool.path("pods", pod["metadata"]["name"])
    pool.call("PATCH", path, {"metadata": {"labels": {"role": role}}})


def add_primary(pool, app):
    """Make the pod on the first node the primary, and return a step of its operator."""
    (primary,) = [pod for pod in pool.pods(app) if pod["spec"]["nodeName"] == pool.nodes[0]]
    set_role(pool, primary, "primary")
    old_nodes, promoted = set(pool.nodes), []

    def switch_over():
        ready = [pod for pod in pool.pods(app) if is_ready(pod)]
        moved = [pod for pod in ready if pod["spec"]["nodeName"] not in old_nodes]
        if moved and not promoted:
            promoted.append(nodes_of(pool, "web"))
            set_role(pool, moved[0], "primary")
            set_role(pool, primary, "standby")
        return promoted

    return switch_over


def add_job(pool):
    """Start a Job with an emptyDir that never ends by itself. Return its pod's name."""
    spec = {
        "containers": [{"name": "c", "image": "c"}],
        "restartPolicy": "Never",
        "tolerations": [pool.taint],
        "volumes": [{"name": "scratch", "emptyDir": {}}],
    }
    metadata = {"labels": {"app": "report"}, "annotations": {RUN_SECONDS: "inf", STOP_SECONDS: "1"}}
    job = {
        "metadata": {"name": "report"},
        "spec": {"template": {"metadata": metadata, "spec": spec}},
    }
    pool.call("POST", pool.path("jobs"), job)
    (pod,) = eventually(lambda: list(filter(is_ready, pool.pods("report"))), "the Job runs")
    return pod["metadata"]["name"]


def add_bare_pod(pool):
    spec = {"containers": [{"name": "c", "image": "c"}], "tolerations": [pool.taint]}
    metadata = {"name": "debug", "labels": {"app": "debug"}}
    pool.call("POST", pool.path("pods"), {"metadata": metadata, "spec": spec})
    eventually(lambda: nodes_of(pool, "debug"), "the pod runs")


def test_guide_waits_for_a_job_upgrades_one_node_in_place_and_removes_another(pool, guide):
    upgraded = pool.add_node(pool="old")
    job_pod = add_job(pool)
    pool.deploy("web", 1)
    removed = pool.add_node(pool="old")
    # This pod keeps step 4 running until the first node is back.
    pool.deploy("busy", 1, node_affinity(HOSTNAME, "NotIn", upgraded), labels=PRIMARY)
    pool.policy("busy", wait={"atMost": "1h", "while": {"matchLabels": PRIMARY}})
    new = pool.add_node(pool="new")

    guide.run(PROTECT_JOBS, namespace=pool.namespace)
    guide.run(APPLY_POLICY)
    guide.run(CHECK, exit_codes=(0, 1))
    guide.run(CORDON)
    with guide.start(DRAIN_HELD) as drain:
        eventually(lambda: "ResponderPolicy jobs" in drain.output or drain.has_ended, "a hold")
        status = guide.run(WATCH)
        assert "waiting for wait.usher.dev/policy" in " ".join(status.split())
        states = Answer("troubleshooting.md", "Why is a drain stuck?")
        states.assert_explains(status, "wait.usher.dev/policy")
        assert nodes_of(pool, "report") == [upgraded]
        finished = {"status": {"phase": "Succeeded"}}
        pool.call("PATCH", pool.path("pods", job_pod) + "/status", finished)
        drain.wait()

    with guide.start(DRAIN_REST) as drain:
        eventually(lambda: f"node/{upgraded} drained" in drain.output or drain.has_ended, "a node")
        guide.run(RETURN_NODE, node=upgraded)
        pool.deploy("later", 1, {"nodeSelector": {HOSTNAME: upgraded}})
        assert not drain.has_ended
        pool.patch_pods("busy", {"labels": {"role": None}})
        assert drain.wait().endswith(f"node/{removed} drained\n2 of 2 pods are gone\n")
    guide.run(REMOVE_NODE, node=removed)

    assert pool.call("GET", "/api/v1/nodes?labelSelector=pool%3Dold")["items"] == []
    assert (nodes_of(pool, "web"), nodes_of(pool, "later")) == ([new], [upgraded])
    eventually(
        lambda: pool.call("GET", pool.path("jobs", "report"))["status"].get("succeeded"),
        "the Job succeeds",
    )


def test_guide_keeps_a_single_replica_up_and_needs_force_for_a_bare_pod(pool, guide):
    old = pool.add_node(pool="old")
    pool.deploy("web", 1)
    pool.deploy("db", 1, kind="statefulsets")
    add_bare_pod(pool)
    new = pool.add_node(pool="new")

    guide.run(APPLY_POLICY)
    report = guide.run(CHECK, exit_codes=(1,)).replace(pool.namespace, "shop")
    guide.run(f"{CHECK.strip()} --ignore preventable-outage={pool.namespace}/StatefulSet/db")
    assert " ".join(OUTAGE_LINE.split()) in " ".join(report.split())
    verification = Answer("keep-available.md", "3. Verify")
    verification.assert_explains(report, "Will briefly run twice", "No ready pod for a time")
    guide.run(CORDON)
    guide.run(DRAIN_HELD)
    assert "debug" in guide.run(DRAIN_REST, exit_codes=(1,))
    assert [nodes_of(pool, app) for app in ("web", "db", "debug")] == [[old]] * 3

    with recording(pool) as history:
        guide.drain_and_remove_nodes(DRAIN_WITH_BARE_PODS)
        for app in ("web", "db"):
            eventually(lambda app=app: nodes_of(pool, app) == [new], f"{app} runs on the new node")
        history.catch_up(pool, "web")
    assert history.went_down == {"db", "debug"}
    assert pool.pods("debug") == []


@pytest.mark.exhaustive
def test_guide_empties_a_pool_with_a_primary_a_job_and_hard_spread(pool, guide):
    old = [pool.add_node(pool="old") for _ in range(3)]
    one_per_node(pool, "web")
    one_per_node(pool, "db", "statefulsets")
    switch_over = add_primary(pool, "db")
    pdb = {"minAvailable": 1, "selector": {"matchLabels": PRIMARY}}
    pool.call("POST", pool.path("poddisruptionbudgets"), {"metadata": {"name": "db"}, "spec": pdb})
    assert pool.deploy("bus", 3, spread_over_hosts("bus")) == 3
    pool.budget("bus", maxUnavailable=1)
    job_pod = add_job(pool)
    pool.policy("report", wait={"atMost": "1h"})
    new = pool.add_node(pool="new")

    guide.run(APPLY_POLICY)
    assert "held" in guide.run(CHECK, exit_codes=(0, 1))
    guide.run(CORDON)
    with guide.start(DRAIN_HELD) as drain:
        eventually(lambda: "ResponderPolicy report" in drain.output or drain.has_ended, "a hold")
        assert "ResponderPolicy report" in guide.run(WATCH)
        guide.run(RELEASE, pod=job_pod, namespace=pool.namespace)
        assert "node/" not in drain.wait()
    assert nodes_of(pool, "web") == old

    with repeatedly(switch_over, pause=0.2) as switchovers:
        output = guide.drain_and_remove_nodes()

    (web_nodes_at_switchover,) = switchovers[-1]
    assert set(old[1:]) <= set(web_nodes_at_switchover), "unprotected pods wait for their node"
    assert [line for line in output.splitlines() if line.startswith("node/")] == [
        f"node/{node} drained" for node in old
    ]
    assert pool.call("GET", "/api/v1/nodes?labelSelector=pool%3Dold")["items"] == []
    for app in ("web", "db", "bus"):
        eventually(lambda app=app: nodes_of(pool, app) == [new] * 3, f"{app} runs on the new node")


def test_guide_moves_a_standby_for_a_primary_that_a_policy_holds(pool, guide):
    for _ in range(2):
        pool.add_node(pool="old")
    one_per_node(pool, "db", "statefulsets")
    switch_over = add_primary(pool, "db")
    pool.policy("db", wait={"atMost": "1h", "while": {"matchLabels": PRIMARY}})
    new = pool.add_node(pool="new")

    guide.run(APPLY_POLICY)
    with repeatedly(switch_over, pause=0.2):
        guide.follow()

    eventually(lambda: nodes_of(pool, "db") == [new] * 2, "the database runs on the new node")
