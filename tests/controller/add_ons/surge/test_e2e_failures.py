"""Surges with a controller for each test: failed replacements, crashes and conformance."""

import asyncio
import re
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest

from cli.conformance.running import run_scenarios
from cli.conformance.scenario_run import ResponderUnderTest
from cluster import client
from cluster.caches.informer import Informer
from cluster.caches.store import Store
from cluster.connection.kubeconfig import find_kubeconfig
from cluster.resources import PODS
from controller.add_ons.surge import responder
from controller.add_ons.surge.add_on import SurgeAddOn
from controller.add_ons.surge.deployments import MetadataOnlyObject
from controller.add_ons.surge.reconciler import SurgeSettings
from controller.add_ons.surge.registration import NAME
from controller.eviction.loop import WorkerLoop
from controller.eviction.routing import WorkItem
from controller.metrics import Metrics
from controller.prompts.prompter import Prompts
from controller.work_queue import WorkQueue
from drain.objects.key import Key
from rules.model.api import EVICTOR
from rules.model.decode import decode
from tests.builders.controller_parts import add_on_context, ignore
from tests.controller.add_ons.surge.bed import MEMORY, NO_LEADER_ELECTION, Shop, surging
from tests.controller.program import Program, running, states
from tests.controller.rights import CONTROLLER
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, fill_in, page, run_shell
from tests.fakes.programs.metrics_server import autoscale
from tests.gate.scene import controlled
from tools.generate.rendering import NAMESPACE

pytestmark = pytest.mark.e2e
MANY = 20


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with surging() as cluster:
        yield cluster


@pytest.fixture
def shop(cluster: Cluster) -> Shop:
    return Shop(cluster)


def without_a_node(shop: Shop) -> None:
    """Every node is cordoned."""


def over_quota(shop: Shop) -> None:
    quotas, hard = shop.path("resourcequotas"), {"pods": "1"}
    shop.call("POST", quotas, {"metadata": {"name": "pods"}, "spec": {"hard": hard}})
    # Kubernetes' controller would count them.
    shop.patch(f"{quotas}/pods/status", {"status": {"hard": hard, "used": hard}})


def without_image(shop: Shop) -> None:
    shop.break_other()
    shop.open()


FAILED_REPLACEMENTS: Final = (
    (without_a_node, "Unschedulable", "0/2 nodes are available"),
    (over_quota, "NotCreated", "exceeded quota: pods"),
    (without_image, "NotReady", "ErrImagePull: no such image"),
)
"""What prevents a replacement, its reason in the metrics, and its message."""


def test_next_responder_starts_when_surge_cannot_get_a_ready_replacement(
    cluster: Cluster, tmp_path: Path
) -> None:
    shops = {reason: Shop(cluster) for _, reason, _ in FAILED_REPLACEMENTS}
    pods, versions = {}, {}
    for prepare, reason, _ in FAILED_REPLACEMENTS:
        shop = shops[reason]
        shop.deploy()
        prepare(shop)
        pods[reason], versions[reason] = shop.pods(), shop.version()
    flags = ("--surge", "--surge-timeout", "10s", "--no-evictor")
    with controlled(cluster, tmp_path, *flags) as controller:
        evictions = {reason: shop.ask()[0] for reason, shop in shops.items()}
        for _, reason, words in FAILED_REPLACEMENTS:
            shop, name = shops[reason], evictions[reason]
            assert words in shop.wait_for_message(name, "Gave up: ")
            shop.wait_for("evictions", name, lambda found: states(found)[EVICTOR] == "Active")
            shop.wait_until_settled(1)
            assert f'surge_given_up_total{{reason="{reason}"}} 1.0' in controller.ask("/metrics")[1]
            assert shop.course(versions[reason]).least_ready == 1
            assert shop.pods()[0]["metadata"]["uid"] == pods[reason][0]["metadata"]["uid"]
            eventually(lambda shop=shop: "NoReplacement" in shop.events("Pod"), "it is an Event")


@pytest.mark.exhaustive  # test_crashes.py kills the controller too
def test_surges_finish_although_the_controller_is_killed_repeatedly(
    shop: Shop, tmp_path: Path
) -> None:
    names = [f"web-{number}" for number in range(MANY)]
    shop.deploy(*names)
    shop.protect(*names)
    before = shop.version()
    evictions = shop.ask()

    def begun() -> int:
        return sum(each["spec"]["replicas"] == 2 for each in shop.list("deployments"))

    def done() -> int:
        return MANY - sum(pod["spec"].get("nodeName") == shop.name for pod in shop.list("pods"))

    # At first no new pod can be scheduled, so no surge can finish before a kill.
    kills = [(begun, 1), (begun, MANY // 2), (begun, MANY), (done, 1), (done, MANY // 2)]
    for count, enough in kills:
        if count is done:
            shop.open()
        with Program(
            shop.cluster, tmp_path, *NO_LEADER_ELECTION, identity=CONTROLLER
        ).killed_afterwards():
            eventually(lambda: count() >= enough, f"{enough} of {MANY}")  # noqa: B023 - at once
    with running(shop.cluster, tmp_path, *NO_LEADER_ELECTION, identity=CONTROLLER):
        shop.wait_until_drained(evictions)
        for name in names:
            shop.wait_until_settled(1, name)
    assert shop.course(before) == (MANY, MANY)


def test_documented_commands_find_and_undo_a_surge_whose_record_is_lost(
    shop: Shop, tmp_path: Path
) -> None:
    def run(script: str, **names: str) -> str:
        plane, folder = shop.cluster.plane, tmp_path / uuid4().hex
        script = fill_in(script, namespace=shop.namespace, **names)
        environment = {"KUBECONFIG": str(plane.kubeconfig()), "HOME": str(tmp_path)}
        result = run_shell(script, folder, plane.binary("kubectl").parent, **environment)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def minimum() -> int:
        return shop.get("horizontalpodautoscalers", "web")["spec"]["minReplicas"]

    section = page("surge.md").partition("### Undo a surge by hand")[2]
    find, restore, unmark = blocks(re.sub(r"(?m)^   ", "", section), "sh")
    shop.deploy("web", "api")
    autoscale(shop)
    pods = {name: shop.pods(name)[0]["metadata"]["name"] for name in ("web", "api")}
    with running(shop.cluster, tmp_path, *NO_LEADER_ELECTION, identity=CONTROLLER):
        shop.ask()
        eventually(lambda: (len(shop.list("pods")), minimum()) == (4, 2), "both surges have begun")
    shop.call("DELETE", MEMORY)

    rows = (line.split() for line in run(find).splitlines())
    listed = {(row[0], row[2]) for row in rows if row[1] == shop.namespace}
    assert listed - {("Deployment", "web")} == {  # its autoscaler may have scaled it first
        ("Deployment", "api"),
        ("HorizontalPodAutoscaler", "web"),
        *(("Pod", pod) for pod in pods.values()),
    }
    run(restore, name="web")
    run(restore.splitlines()[-1], name="api")
    for pod in pods.values():
        run(unmark, pod=pod)
    for name in pods:
        shop.wait_until_settled(1, name)
    assert minimum() == 1
    assert shop.namespace not in run(f"{find.rstrip()} || true").split()


@asynccontextmanager
async def responding(cluster: client.Cluster) -> AsyncIterator[None]:
    """Run only the surge responder, because the full controller would also handle the Evictions."""
    queue, metrics = WorkQueue[WorkItem](), Metrics()
    core = add_on_context(cluster, metrics=metrics, enqueue=queue.add)
    surges = SurgeAddOn(
        SurgeSettings(Key("default", "surge"), responder.run),
        core,
        Prompts(core, is_permitted=False),
    )
    read, bad = partial(decode, MetadataOnlyObject), metrics.reading_failures
    pods = Informer(cluster, PODS, read, Store(), surges.pod_changed, bad, surges.on_pod_event)
    work = asyncio.gather(
        pods.run(),
        surges.run(),
        WorkerLoop(queue, surges.handlers, metrics, on_result=ignore).run(workers=2),
    )
    try:
        yield
        assert not work.done()
    finally:
        work.cancel()
        await asyncio.wait([work])


@pytest.mark.exhaustive
async def test_surge_passes_the_responder_conformance_scenarios(shop: Shop) -> None:
    # The Lease of an earlier test's killed controller would count as an active controller.
    shop.call("DELETE", f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases")
    shop.open()
    # A replacement takes so long that it can be stopped half way.
    strategy = {"rollingUpdate": {"maxSurge": 2}}
    shop.deploy(replicas=2, minReadySeconds=4, strategy=strategy)
    limits = {"life": timedelta(minutes=2), "turn": timedelta(minutes=2)}
    subject = ResponderUnderTest(
        NAME, shop.namespace, "app=web", settle=timedelta(seconds=2), **limits
    )
    kubeconfig = find_kubeconfig(shop.cluster.plane.kubeconfig(), "", {})
    async with client.Cluster(kubeconfig, "usher-test") as cluster, responding(cluster):
        results = await run_scenarios(cluster, subject, [], lambda _: None)
    assert {result.name: result.faults for result in results if result.faults} == {}
    assert [result.name for result in results if result.skipped] == ["restarted"]
