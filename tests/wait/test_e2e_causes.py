"""A drain and its Warning say why a replacement is not ready, for one replica and for several."""

from functools import partial
from itertools import product

import pytest

from tests.controller.add_ons.surge.bed import VALUES, Scheduler, Shop
from tests.e2e.waiting import eventually
from tests.gate.scene import Node, controlled, gated
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.wait.scene import apply, policy_for
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

TEMPLATE = {
    "metadata": {"labels": {"app": "web"}},
    "spec": {"containers": [{"name": "c", "image": "c"}]},
}
NO_VOLUME = 'MountVolume.SetUp failed for volume "tls"'


@pytest.fixture(scope="module")
def cluster():
    with (
        gated(Mode.CRD_1_30, VALUES, workloads=True) as (cluster, _),
        Scheduler(cluster).running(),
    ):
        yield cluster


def over_quota(shop):
    """This cluster has no quota controller to write the status."""
    quotas, hard = shop.path("resourcequotas"), {"pods": "0"}
    shop.call("POST", quotas, {"metadata": {"name": "pods"}, "spec": {"hard": hard}})
    shop.patch(f"{quotas}/pods/status", {"status": {"hard": hard, "used": hard}})


def without_image(shop):
    shop.break_other()
    shop.open()


def fail_to_mount(shop):
    """Report it as a kubelet does: the status has no message, and an Event has the cause."""

    def on_other_node():
        return [pod for pod in shop.pods() if pod["spec"].get("nodeName") == shop.other]

    metadata = eventually(on_other_node, "the replacement is scheduled")[0]["metadata"]
    container = {"name": "c", "state": {"waiting": {"reason": "ContainerCreating"}}}
    status = {"status": {"containerStatuses": [container]}}
    shop.patch(shop.path("pods", metadata["name"], "status"), status)
    pod = {"kind": "Pod", **{key: metadata[key] for key in ("namespace", "name", "uid")}}
    event = {"type": "Warning", "reason": "FailedMount", "message": NO_VOLUME + ": why" * 200}
    shop.call(
        "POST", shop.path("events"), {"metadata": {"name": "mount"}, "involvedObject": pod, **event}
    )


FAULTS = {
    "0/2 nodes are available": lambda _: None,
    "exceeded quota: pods": over_quota,
    "ErrImagePull: no such image": without_image,
    NO_VOLUME: without_image,
}


@pytest.mark.parametrize(
    "tool", [KubectlDrain, pytest.param(UsherDrain, marks=pytest.mark.exhaustive)]
)
def test_drain_and_warning_name_the_cause(cluster, tmp_path, tool):
    shops = {scene: Shop(cluster) for scene in product(FAULTS, (1, 2))}
    for (cause, replicas), shop in shops.items():
        shop.deploy(replicas=replicas, template=TEMPLATE)
        FAULTS[cause](shop)
        apply(shop, policy_for(shop, {"atMost": "45s", "keepAvailable": True}))
        name = shop.pods()[0]["metadata"]["name"]
        eventually(lambda s=shop, n=name: "keep its" in s.evict(n, "?dryRun=All").message, "policy")
    with controlled(cluster, tmp_path, "--surge"):
        drains = {scene: tool(shop, tmp_path) for scene, shop in shops.items()}
        for replicas in (1, 2):
            fail_to_mount(shops[NO_VOLUME, replicas])
        for (cause, replicas), drain in drains.items():
            lines = drain.wait().splitlines()
            assert any(cause in line and "Z at most" in line for line in lines), drain.text
            expiries = partial(Node.events, shops[cause, replicas], "EvictionWaitExpired")
            (warning,) = eventually(expiries, "the limit is reported")
            assert cause in warning
