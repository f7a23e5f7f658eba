"""With ``nodeTaintsPolicy: Honor``, surge leaves out the nodes that the scheduler leaves out."""

import asyncio

import pytest

from cluster.failures import Forbidden
from cluster.resources import NODES, PODS
from drain.objects.key import Key
from tests.controller.add_ons.surge.reconciling import start_turn
from tests.fakes.surge_cluster import NAMESPACE, Leader, World

SPREAD = {
    "maxSkew": 1,
    "topologyKey": "zone",
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {"matchLabels": {"app": "web"}},
}


class Zones(World):
    """The first of two replicas runs in zone a. All later pods run in zone b."""

    def __init__(self, first_node, policy="Honor"):
        self._spread = SPREAD | {"nodeTaintsPolicy": policy}
        super().__init__(web=2)
        for name, spec in (("a", first_node), ("b", {})):
            node = {"metadata": {"labels": {"zone": name}}, "spec": spec}
            self._store(NODES, Key("", name), node)

    def _make_pod(self, name):
        super()._make_pod(name)
        self.stored[PODS, Key(NAMESPACE, f"{name}-rs-{self.made}")]["spec"] = {
            "nodeName": "a" if self.made == 1 else "b",
            "topologySpreadConstraints": [self._spread],
            "tolerations": [{"key": "dedicated", "operator": "Exists"}],
        }


class UnreadableZones(Zones):
    async def get(self, resource, key):
        if resource is NODES:
            raise Forbidden("forbidden", "get nodes", refused_seconds=10)
        return await super().get(resource, key)


def tainted(key, effect="NoSchedule"):
    return {"taints": [{"key": key, "effect": effect}]}


async def replacement_problem(world):
    leader = Leader(world)
    await leader.lead(["web-rs-1"])
    return leader.turns["web-rs-1"].result()


@pytest.mark.parametrize(
    "node",
    [
        {"unschedulable": True},
        tainted("karpenter.sh/disrupted"),
        tainted("ToBeDeletedByClusterAutoscaler"),
        tainted("example.com/draining"),
        tainted("example.com/broken", "NoExecute"),
        tainted("node.kubernetes.io/disk-pressure"),
    ],
)
async def test_replacement_stays_if_no_pod_could_return_to_the_old_zone(node):
    assert await replacement_problem(world := Zones(node)) is None
    assert (world.made, world.least) == (3, {"web": 2})


@pytest.mark.parametrize(
    ("node", "policy"),
    [
        ({}, "Honor"),
        (tainted("dedicated"), "Honor"),
        (tainted("example.com/draining", "PreferNoSchedule"), "Honor"),
        (tainted("example.com/draining"), "Ignore"),
    ],
)
async def test_surge_gives_up_if_the_old_zone_still_counts(node, policy):
    problem = await replacement_problem(Zones(node, policy))
    assert "violate the topology spread constraint" in problem.message


async def test_missing_permission_on_nodes_is_named_and_skips_no_check():
    leader = Leader(world := UnreadableZones({}))
    turn = await start_turn(leader)
    for _ in range(6):
        world.tick()
        await leader.work()
    assert "the permission to get nodes is missing" in leader.told["web-rs-1"][-1]
    assert "web-rs-1" in [each["metadata"]["name"] for each in world.pods("web")]
    turn.cancel()
    await asyncio.gather(turn, return_exceptions=True)
