"""``keepAvailable`` in drains that do not go well, with the real scheduler and controllers."""

import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import datetime

import pytest

from tests.chart.registration import grant
from tests.cli.check.bed import VALUES, Bed, serving, without_usher
from tests.cli.check.pools import Pool, is_ready
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tests.gate.scene import controlled
from tests.gate.tools import KubectlDrain, UsherDrain, usher
from tests.outage import late_readiness
from tests.outage.history import recording
from tests.outage.node_bound import DATABASES, NodeBoundPool, evict, protect
from tools.controlplane.fake_kubelet import START_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

FLAGS = ("--surge", "--wait-limit=1h")
SLOW_START = {START_SECONDS: "3"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with without_usher() as cluster:
        cluster.install_definitions()
        grant(cluster, VALUES)
        with serving(cluster, tmp_path_factory.mktemp("webhook"), "--gate-mutating") as webhook:
            # On a busy machine, a call that times out would be admitted.
            Bed(cluster, webhook).register(lambda _kind, hook: hook | {"timeoutSeconds": 30})
            yield cluster


def hold_statuses(pool):
    holds = pool.call("GET", pool.path("evictionholds"))["items"]
    return {hold["spec"]["pod"]["name"]: hold["status"] for hold in holds}


def wait_until(timestamp):
    eventually(lambda: time.time() > timestamp, "the policy's own limit has passed")


def wait_until_databases_go_last(pool):
    """Wait until both databases' holds name the Job's pod and show the Job's limit."""

    def go_last():
        statuses = hold_statuses(pool)
        limit = statuses.pop(pool.job, {}).get("limitTime")
        neighbor = f"{pool.namespace}/report"
        words = f"goes down without it (it is evicted last on its node, after pod {neighbor}"
        shown = [(words in each["reason"], each.get("limitTime")) for each in statuses.values()]
        return shown == [(True, limit)] * len(DATABASES)

    eventually(go_last, "both databases wait for the Job")


def test_node_bound_databases_are_evicted_after_a_held_job_despite_a_controller_kill(
    cluster, tmp_path
):
    pools = {tool: NodeBoundPool(cluster) for tool in (KubectlDrain, UsherDrain)}
    for pool in pools.values():
        protect(pool, "report", atMost="30m")
        for app in DATABASES:
            protect(pool, app, atMost="20s", keepAvailable=True)

    with ExitStack() as stack:
        histories = [stack.enter_context(recording(pool)) for pool in pools.values()]
        controller = stack.enter_context(controlled(cluster, tmp_path / "first", *FLAGS))
        drains = [tool(pool.node(0), tmp_path) for tool, pool in pools.items()]
        for pool in pools.values():
            wait_until_databases_go_last(pool)
        one_retry_after_at_most = time.time() + 25
        controller.kill()
        stack.enter_context(controlled(cluster, tmp_path / "second", *FLAGS))
        wait_until(one_retry_after_at_most)

        for pool, history, drain in zip(pools.values(), histories, drains, strict=True):
            assert history.deletion_times == {}
            awaited = f"after pod {pool.namespace}/{pool.job}"
            assert awaited in drain.text
            assert awaited in usher(pool.node(0), "status", "-n", pool.namespace, "-o", "json")
            pool.finish_job()
        for pool, drain in zip(pools.values(), drains, strict=True):
            drain.wait()
            pool.uncordon(pool.nodes[0])
            pool.wait_for_databases()


def three_pods_on_one_node(cluster, **options):
    pool = Pool(cluster)
    pool.add_node()
    pool.deploy("web", 3, annotations=SLOW_START, **options)
    pool.add_node()
    pool.cordon(pool.nodes[0])
    pool.wait_for_scheduler()
    return pool


def fewest_ready_in_a_drain(pool, folder):
    with recording(pool) as history:
        KubectlDrain(pool.node(0), folder).wait()
        history.catch_up(pool, "web")
    return history.fewest_ready["web"]


def break_fourth_pod(pool):
    def on_new_node():
        return [pod for pod in pool.pods() if pod["spec"].get("nodeName") == pool.nodes[1]]

    (pod,) = eventually(on_new_node, "the fourth pod is scheduled")
    unready = {"type": "Ready", "status": "False", "lastTransitionTime": ago(hours=1)}
    path = f"{pool.path('pods', pod['metadata']['name'])}/status"
    pool.call("PATCH", path, {"status": {"conditions": [unready]}})


def resumed_drain_takes_turns_again(cluster, folder):
    pool = three_pods_on_one_node(cluster, kind="statefulsets", podManagementPolicy="Parallel")
    protect(pool, "web", atMost="60s", keepAvailable=True)
    first, *others = pool.pods()
    eventually(lambda: evict(pool, first).ok, "the first pod is evicted")
    held = [pod["metadata"]["name"] for pod in others if not evict(pool, pod).ok]
    limit = max(hold_statuses(pool)[name]["limitTime"] for name in held)

    wait_until(datetime.fromisoformat(limit).timestamp())
    eventually(
        lambda: not any(hold_statuses(pool)[name].get("limitTime") for name in held),
        "the clocks are reset",
    )
    assert fewest_ready_in_a_drain(pool, folder) == 2


def healthy_pods_go_one_at_a_time_beside_a_broken_one(cluster, folder):
    pool = three_pods_on_one_node(cluster)
    pool.call("PATCH", pool.path("deployments", "web"), {"spec": {"replicas": 4}})
    pool.wait_for_workload("web")
    break_fourth_pod(pool)
    protect(pool, "web", atMost="100s", keepAvailable=True)
    assert fewest_ready_in_a_drain(pool, folder) == 2


def healthy_pods_go_one_at_a_time_during_a_stuck_rollout(cluster, folder):
    pool = three_pods_on_one_node(cluster)
    template = {"metadata": {"annotations": {START_SECONDS: "inf"}}}
    pool.call("PATCH", pool.path("deployments", "web"), {"spec": {"template": template}})
    break_fourth_pod(pool)
    protect(pool, "web", atMost="1h", keepAvailable=True)
    assert fewest_ready_in_a_drain(pool, folder) == 2


def steps_of_a_workflow_are_not_held(cluster, _folder):
    pool = Pool(cluster)
    node = pool.add_node()
    owner = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Workflow", "name": "build"}
    owner |= {"uid": str(uuid.uuid4()), "controller": True}
    policies = {"server": "Always", "step-0": "Never", "step-1": "Never", "step-2": "OnFailure"}
    for name, policy in policies.items():
        metadata = {"name": name, "labels": {"app": "build"}, "ownerReferences": [owner]}
        spec = {"nodeName": node, "containers": [{"name": "c", "image": "c"}]}
        pod = {"metadata": metadata, "spec": spec | {"restartPolicy": policy}}
        pool.call("POST", pool.path("pods"), pod)
    eventually(lambda: all(map(is_ready, pool.pods())), "all pods run")
    protect(pool, "build", atMost="1h", keepAvailable=True)

    _server, *steps = pool.pods()
    assert [evict(pool, step).code for step in steps] == [201, 201, 201]


def scale_down_warning_is_only_for_a_held_pod(cluster, _folder):
    pool = Pool(cluster)
    node = pool.add_node()
    pool.deploy("web", 2)
    pool.age_pods()
    protect(pool, "web", atMost="1h", keepAvailable=True)
    taint = {"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}
    pool.change_node(node, taints=[pool.taint, taint])
    pool.wait_for_scheduler()

    spare, held = pool.pods("web")
    eventually(lambda: evict(pool, spare).ok, "the spare pod is evicted")
    assert evict(pool, held).code == 429

    def warned():
        events = pool.call("GET", f"{pool.path('events')}?fieldSelector=reason=ScaleDownDelayed")
        return {each["involvedObject"]["name"] for each in events["items"]}

    assert eventually(warned, "a pod has the warning") == {held["metadata"]["name"]}


SCENES = (
    resumed_drain_takes_turns_again,
    healthy_pods_go_one_at_a_time_beside_a_broken_one,
    healthy_pods_go_one_at_a_time_during_a_stuck_rollout,
    steps_of_a_workflow_are_not_held,
    scale_down_warning_is_only_for_a_held_pod,
    *late_readiness.SCENES,
)


@pytest.fixture(scope="module")
def outcomes(cluster, tmp_path_factory):
    """The scenes mostly wait, so they run at the same time."""
    with (
        controlled(cluster, tmp_path_factory.mktemp("controller"), *FLAGS),
        ThreadPoolExecutor(len(SCENES)) as threads,
    ):
        return {
            scene: threads.submit(scene, cluster, tmp_path_factory.mktemp("scene"))
            for scene in SCENES
        }


@pytest.mark.parametrize("scene", SCENES)
def test_each_drain_scenario_with_failures_ends_as_expected(outcomes, scene):
    outcomes[scene].result()
