"""Pods of Deployments are replaced before they go; with Kubernetes' own controllers."""

import re
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from controller.add_ons.surge.registration import NAME
from tests.controller.add_ons.surge.bed import Shop, surging
from tests.controller.program import Program, reasons, states
from tests.e2e.api import APPLY, Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page
from tests.fakes.programs.metrics_server import autoscale, serve_metrics, use_half
from tests.gate.scene import controlled
from tests.gate.tools import KubectlDrain

pytestmark = pytest.mark.e2e
MANY = 20
SCALE_DOWN_SECONDS = 3
"""Long enough for surge to undo a withdrawn replacement."""
PLAIN = {"containers": [{"name": "c", "image": "c"}]}
"""The spec of a pod without responders."""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with surging() as cluster:
        yield cluster


@pytest.fixture(scope="module")
def controller(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Program]:
    with controlled(cluster, tmp_path_factory.mktemp("controller"), "--surge") as program:
        yield program


@pytest.fixture
def shop(cluster: Cluster, controller: Program) -> Shop:
    return Shop(cluster)


def test_kubectl_drains_a_single_replica_without_an_outage(shop: Shop, tmp_path: Path) -> None:
    shop.deploy()
    shop.protect()
    shop.open()
    before = shop.version()
    KubectlDrain(shop, tmp_path).wait()
    shop.wait_until_settled(1)
    assert shop.course(before) == (1, 1)
    assert [pod["spec"]["nodeName"] for pod in shop.pods()] == [shop.other]
    (eviction,) = shop.list("evictions")
    assert states(eviction)[NAME] == "Completed"
    expected = {"ReplacingPod", "ReplacementReady"}
    eventually(lambda: expected <= shop.events("Deployment"), "the Deployment has both Events")


def test_documented_transcripts_match_kubectls_output(shop: Shop, tmp_path: Path) -> None:
    """Without a responder, the PDB never allows the eviction. With surge, the same drain ends."""
    before, after = blocks(page("surge.md"), "console")[:2]
    shop.deploy(template={"metadata": {"labels": {"app": "web"}}, "spec": PLAIN})
    shop.protect()
    drain = KubectlDrain(shop, tmp_path, "--timeout=12s")
    eventually(drain.has_ended, "kubectl gives up")
    assert drain.count("Cannot evict pod as it would violate the pod's disruption budget.") > 1
    assert _lines(before) <= _lines(drain.text.replace(shop.namespace, "shop"))
    shop.delete("deployments", "web")
    eventually(lambda: not shop.list("pods"), "its pod is gone")
    shop.cordon(shop.name, is_on=False)
    shop.deploy(minReadySeconds=500)
    shop.open()
    drain = KubectlDrain(shop, tmp_path)
    eventually(partial(drain.count, "to become ready"), "kubectl says what is waited for")
    shop.patch(shop.path("deployments", "web"), {"spec": {"minReadySeconds": 0}})
    drain.wait()
    # This bed registers only the validating gate. With the chart, the mutating one answers first.
    printed = drain.text.replace('"gate.usher.dev"', '"start.gate.usher.dev"')
    assert _lines(after) <= _lines(printed.replace(shop.namespace, "shop"))


def _lines(transcript: str) -> set[str]:
    """Return the output's lines without pod names, node names and times."""
    text = re.sub(r"web-\w+-\w+|node-\w+|\b\d+s\b", "…", transcript)
    return {line for line in text.splitlines() if not line.startswith("$ ")}


def test_surge_policy_selects_pods_by_the_surge_label(shop: Shop) -> None:
    path = "/apis/usher.dev/v1alpha1/clusterresponderpolicies/usher-controller-surge"
    spec = eventually(lambda: shop.cluster.api("GET", path).body.get("spec"), "there is a policy")
    assert spec["podSelector"] == {"matchLabels": {"usher.dev/surge": "true"}}


def test_deleted_surge_policy_is_recreated(shop: Shop) -> None:
    path = "/apis/usher.dev/v1alpha1/clusterresponderpolicies/usher-controller-surge"

    def stored_spec() -> Object | None:
        return shop.cluster.api("GET", path).body.get("spec")

    spec = eventually(stored_spec, "there is a policy")
    for _ in range(2):
        shop.call("DELETE", path)
        assert eventually(stored_spec, "the policy is back") == spec


@pytest.mark.exhaustive
@pytest.mark.parametrize("max_surge", [1, "25%"])
def test_three_of_five_pods_are_replaced_with_five_always_ready(
    shop: Shop, max_surge: int | str
) -> None:
    shop.open()
    strategy = {"rollingUpdate": {"maxSurge": max_surge, "maxUnavailable": 0}}
    shop.deploy(replicas=5, strategy=strategy)
    shop.protect(least=5)
    before = shop.version()
    evictions = shop.ask()
    assert len(evictions) == 3
    shop.wait_until_drained(evictions)
    shop.wait_until_settled(5)
    assert shop.course(before) == (5, 3)


def test_many_deployments_are_surged_at_once_without_an_outage(shop: Shop) -> None:
    names = [f"web-{number}" for number in range(MANY)]
    shop.deploy(*names)
    shop.protect(*names)
    shop.open()
    before = shop.version()
    evictions = shop.ask()
    assert len(evictions) == MANY
    shop.wait_until_drained(evictions)
    for name in names:
        shop.wait_until_settled(1, name)
    assert shop.course(before) == (MANY, MANY)


@pytest.mark.parametrize("number", [1, 5])
def test_replica_count_that_a_user_sets_during_a_surge_is_kept(shop: Shop, number: int) -> None:
    shop.open()
    shop.deploy(replicas=3)
    shop.cordon(shop.other)  # no new pod finds a place
    evictions = shop.ask()
    eventually(lambda: shop.replicas() == 4, "one replica more")
    shop.scale(number)
    shop.open()
    shop.wait_until_drained(evictions)
    shop.wait_until_settled(number)


def test_withdrawal_restores_the_replica_count_and_keeps_the_old_pods(shop: Shop) -> None:
    """The replacement of one pod has begun, the other one waits for its turn."""
    shop.deploy(replicas=2)
    pods = _names(shop)
    evictions = shop.ask()
    eventually(lambda: len(shop.pods()) == 3, "a replacement that finds no place")
    eventually(lambda: any(map(_waits_for_its_turn, shop.list("evictions"))), "one waits")
    for pod in pods:
        shop.withdraw(f"drain-{pod}")
    for eviction in evictions:
        shop.wait_for_reason("evictions", eviction, "CanceledDueToNoRequesters")
    shop.wait_until_settled(2)
    assert _names(shop) == pods


def _waits_for_its_turn(eviction: Object) -> bool:
    return "queued; pods before it: 1" in str(eviction.get("status"))


def test_withdrawal_just_after_the_scale_down_keeps_the_old_pod(shop: Shop) -> None:
    """The pod is not deleted, because Kubernetes' own controllers are stopped."""
    shop.deploy()
    (pod,) = _names(shop)
    (eviction,) = shop.ask()
    eventually(lambda: len(shop.pods()) == 2, "a replacement that finds no place")
    (replacement,) = _names(shop) - {pod}
    shop.cluster.plane.stop_controller_manager()
    try:
        shop.open()
        shop.wait_for_message(eviction, "the pod is about to be deleted")
        shop.withdraw(f"drain-{pod}")
        shop.wait_for_reason("evictions", eviction, "CanceledDueToNoRequesters")
        eventually(lambda: shop.marked() == {replacement}, "the replacement is to go instead")
        assert (shop.replicas(), shop.ready()) == (1, 2)
    finally:
        shop.cluster.plane.start_controller_manager()
    shop.wait_until_settled(1)
    assert _names(shop) == {pod}


def test_withdrawal_removes_running_replacements_and_keeps_the_old_pods(shop: Shop) -> None:
    """By their age alone a ReplicaSet could not tell them apart."""
    names = [f"web-{number}" for number in range(MANY)]
    shop.deploy(*names, minReadySeconds=300)
    before = _names(shop, *names)
    shop.open()
    shop.ask()
    eventually(lambda: all(shop.ready(name) == 2 for name in names), "replacements run")
    for pod in before:
        shop.withdraw(f"drain-{pod}")
    for name in names:
        shop.wait_until_settled(1, name)
    assert _names(shop, *names) == before


def _names(shop: Shop, *deployments: str) -> set[str]:
    """Return the names of the pods that are not terminating."""
    return {pod["metadata"]["name"] for name in deployments or ("web",) for pod in shop.pods(name)}


def test_hpa_minimum_is_raised_during_a_surge_and_then_restored(shop: Shop) -> None:
    serve_metrics(shop.cluster)
    shop.deploy()
    autoscale(shop)
    owners = _minimum_owners(shop)
    use_half(shop, shop.pods()[0])
    evictions = shop.ask()
    eventually(lambda: len(shop.pods()) == 2, "a replacement that finds no place")
    use_half(shop, next(pod for pod in shop.pods() if "nodeName" not in pod["spec"]))

    def is_held(autoscaler: Object) -> bool:
        # The HPA wants one replica, but its raised minimum prevents that.
        return "TooFewReplicas" in reasons(autoscaler)

    held = shop.wait_for("horizontalpodautoscalers", "web", is_held)
    assert (held["spec"]["minReplicas"], shop.replicas()) == (2, 2)
    shop.open()
    shop.wait_until_drained(evictions)
    shop.wait_until_settled(1)
    shop.wait_for(
        "horizontalpodautoscalers", "web", lambda found: found["spec"]["minReplicas"] == 1
    )
    eventually(lambda: "usher-controller" not in _minimum_owners(shop), "surge releases the field")
    assert _minimum_owners(shop) == owners != []


def _minimum_owners(shop: Shop) -> list[str]:
    entries = shop.get("horizontalpodautoscalers", "web")["metadata"]["managedFields"]
    return [e["manager"] for e in entries if "f:minReplicas" in e["fieldsV1"].get("f:spec", {})]


def test_surge_waits_for_a_running_rollout(shop: Shop) -> None:
    shop.deploy(strategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}})
    shop.cordon(shop.name)
    template = {"metadata": {"annotations": {"version": "2"}}}
    shop.patch(shop.path("deployments", "web"), {"spec": {"template": template}})
    eventually(lambda: len(shop.pods()) == 2, "a new pod that finds no place")
    old = next(pod for pod in shop.pods() if pod["spec"].get("nodeName"))
    evictions = shop.ask()
    words = "waiting for the rollout of its Deployment: 1 of 2 pods are new"
    shop.wait_for_message(evictions[0], words)
    assert shop.replicas() == 1
    shop.open()
    shop.wait_until_gone("pods", old["metadata"]["name"])
    shop.wait_until_settled(1)


@pytest.mark.parametrize("name", ["web", "w" * 60], ids=["short", "pod names without the hash"])
def test_withdrawal_after_two_rollouts_keeps_the_only_ready_pod(shop: Shop, name: str) -> None:
    def roll_out(version: str) -> None:
        time.sleep(1)  # Kubernetes orders ReplicaSets by their creation time, in whole seconds
        template = {"metadata": {"labels": {"version": version}}}
        shop.patch(shop.path("deployments", name), {"spec": {"template": template}})
        eventually(lambda: version in versions(), "the rollout has a pod without a node")

    def versions() -> list[str]:
        return sorted(pod["metadata"]["labels"].get("version", "1") for pod in shop.pods(name))

    shop.deploy(name)
    before = shop.version()
    (eviction,) = shop.ask()
    shop.wait_for_message(eviction, "to be scheduled")
    roll_out("2")
    eventually(lambda: versions() == ["1", "2"], "surge gives back the replica without a node")
    roll_out("3")
    eventually(lambda: versions() == ["1", "3"], "the second rollout replaces the first one's pod")
    shop.withdraw(eviction.replace("pod-1-", "drain-"))
    time.sleep(SCALE_DOWN_SECONDS)
    assert shop.ready(name) == 1
    shop.open()
    shop.wait_until_settled(1, name)
    assert shop.course(before).least_ready == 1


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"paused": True}, "Deployment web is paused"),
        ({"strategy": {"type": "Recreate", "rollingUpdate": None}}, "has the strategy Recreate"),
    ],
    ids=["paused", "Recreate"],
)
def test_surge_gives_up_on_a_paused_or_recreate_deployment(
    shop: Shop, changes: Object, words: str
) -> None:
    shop.deploy()
    shop.protect()
    shop.patch(shop.path("deployments", "web"), {"spec": changes})
    (eviction,) = shop.ask()
    assert words in shop.wait_for_message(eviction, "would refuse the eviction")
    assert shop.replicas() == 1
    shop.open()
    shop.delete("poddisruptionbudgets", "web")
    assert words in shop.wait_for_message(eviction, "Gave up: ")
    shop.wait_until_drained([eviction])
    shop.wait_until_settled(1)


@pytest.mark.parametrize("kind", ["StatefulSet", "DaemonSet", "Job", "ReplicaSet"])
def test_surge_gives_up_on_pods_of_other_workload_kinds(shop: Shop, kind: str) -> None:
    shop.cordon(shop.name)  # as long as it does not run, no pod of a Job ends
    pod = shop.create_pod("db-0", NAME, node=None, labels={"app": "db"})
    shop.own(kind, pod)
    shop.request(pod, "drain")
    assert f"the pod belongs to {kind} db" in shop.wait_for_message("pod-1-db-0", "Gave up: ")
    shop.wait_until_drained(["pod-1-db-0"])


def test_surge_gives_up_on_a_bare_pod(shop: Shop) -> None:
    shop.create_pod("db-0", NAME, node=shop.name)
    (eviction,) = shop.ask()
    assert "the pod belongs to no workload" in shop.wait_for_message(eviction, "Gave up: ")
    shop.wait_until_drained([eviction])


def test_surge_warns_when_it_takes_the_replicas_field_from_a_server_side_apply_manager(
    shop: Shop,
) -> None:
    shop.deploy()
    path = shop.path("deployments", "web") + "?fieldManager=helm"
    applied = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}}
    shop.call("PATCH", path, applied | {"spec": {"replicas": 1}}, content_type=APPLY)
    shop.open()
    shop.wait_until_drained(shop.ask())
    shop.wait_until_settled(1)
    eventually(lambda: "ReplicasOwnershipTaken" in shop.events("Deployment"), "a warning")
    changed = applied | {"spec": {"replicas": 2}}
    assert shop.cluster.api("PATCH", path, changed, content_type=APPLY).code == 409
    assert shop.cluster.api("PATCH", f"{path}&force=true", changed, content_type=APPLY).ok
