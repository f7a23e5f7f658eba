"""Which reads show that a held pod can return only to its own node."""

from types import SimpleNamespace

import pytest

from cluster.failures import Forbidden
from controller.add_ons.keep_available import ties
from controller.add_ons.keep_available.ties import TiedPods
from tests.wait.parts import JUST_REFUSED, NEVER_GRANTED, Clock, Objects, cached_pod

HOSTNAME = "kubernetes.io/hostname"
RACKS = {"node-1": "left", "node-2": "right", "node-3": "left"}
MOUNTS = {"volumes": [{"emptyDir": {}}, {"persistentVolumeClaim": {"claimName": "data"}}]}
BOUND = {"spec": {"volumeName": "disk"}}


def volume(label, value):
    term = {"matchExpressions": [{"key": label, "operator": "In", "values": [value]}]}
    return {"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}}


def cluster_with(spec=MOUNTS, claim=BOUND, disk=None):
    pod = {"spec": {"nodeName": "node-1"} | spec}
    return Objects(
        pods={"pod-a": pod, "pod-b": pod},
        persistentvolumeclaims={"data": claim},
        persistentvolumes={"disk": disk} if disk else {},
    )


def pods_on(*nodes):
    return [cached_pod(node, node=node) for node in nodes]


def tied_pods(cluster, pods=()):
    async def require(name, _seconds):
        return SimpleNamespace(labels={"rack": RACKS[name]})

    return TiedPods(cluster, SimpleNamespace(require=require), pods)


async def is_tied(tied, uid="a"):
    await tied.read(cached_pod(uid))
    return uid in tied


@pytest.mark.parametrize(
    ("cluster", "nodes", "expected"),
    [
        pytest.param(cluster_with({}), ["node-2"], False, id="no constraint"),
        pytest.param(cluster_with({"nodeSelector": {HOSTNAME: "node-1"}}), [], True, id="selector"),
        pytest.param(cluster_with(disk=volume(HOSTNAME, "node-1")), [], True, id="local volume"),
        pytest.param(cluster_with(disk=volume("rack", "left")), ["node-2"], True, id="only fit"),
        pytest.param(cluster_with(disk=volume("rack", "left")), RACKS, False, id="another fits"),
        pytest.param(cluster_with(disk=volume("rack", "left")), [], False, id="no other node"),
        pytest.param(cluster_with(disk={"spec": {}}), ["node-2"], False, id="network volume"),
        pytest.param(cluster_with(), ["node-2"], False, id="deleted volume"),
        pytest.param(Objects(), ["node-2"], False, id="deleted pod"),
    ],
)
async def test_pod_is_tied_if_its_constraints_fit_no_other_node(cluster, nodes, expected):
    tied = tied_pods(cluster, pods_on("node-1", *nodes))
    assert "a" not in tied
    assert await is_tied(tied) is expected


async def test_unbound_claim_causes_no_read_of_a_volume():
    cluster = cluster_with(claim={"spec": {}})
    assert not await is_tied(tied_pods(cluster))
    assert cluster.reads == ["pods/pod-a", "persistentvolumeclaims/data"]


async def test_constraints_are_read_once_and_a_new_node_ends_the_tie(monkeypatch):
    clock, pods = Clock(monkeypatch, ties), pods_on("node-2")
    cluster = cluster_with(disk=volume("rack", "left"))
    tied = tied_pods(cluster, pods)
    assert await is_tied(tied)
    pods += pods_on("node-3")
    clock.seconds = 4
    assert await is_tied(tied)
    clock.seconds = 5
    assert not await is_tied(tied)
    assert len(cluster.reads) == 3


@pytest.mark.parametrize("refusal", [JUST_REFUSED, NEVER_GRANTED], ids=["new", "lasting"])
async def test_refusal_decides_nothing(refusal):
    cluster = cluster_with(claim=refusal, disk=volume(HOSTNAME, "node-1"))
    tied = tied_pods(cluster)
    with pytest.raises(Forbidden):
        await is_tied(tied)
    cluster.objects["persistentvolumeclaims"]["data"] = BOUND
    assert await is_tied(tied)
