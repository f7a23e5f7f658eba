"""The controller and the forecast agree on volumes that select their node by any label."""

from types import SimpleNamespace

import pytest
from msgspec import to_builtins

from cli.forecast.objects.storage import PersistentVolume
from cli.forecast.report.building import build_report
from cluster.drain.hold.nodes import NodeReader
from controller.add_ons.keep_available.ties import TiedPods
from controller.eviction.caches import PodCacheEntry, PodHealth
from tools.generate.check_scene import ZONE, cluster, node, pod, policy

DB, JOB, ID = "shop/StatefulSet/db", "shop/Job/export", "openebs.io/nodeid"
CLAIM = {"volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]}
SCENES = {
    "own ID": ((ID, "b", 0), "goes-last"),
    "shared ID": ((ID, "a", 0), None),
    "too many nodes": ((ID, "b", 100), "kept-down"),
    "own zone": ((ZONE, "b", 1), "goes-last"),
    "own zone, and no DaemonSet": ((ZONE, "b", 0), "kept-down"),
    "shared zone": ((ZONE, "a", 1), None),
}


def scene(key, other_value, further_nodes):
    """``db-0`` has a volume that needs the value "a" of node-1, and a held neighbor."""
    term = {"matchExpressions": [{"key": key, "operator": "In", "values": ["a"]}]}
    volume = PersistentVolume(spec={"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}})
    return cluster(
        node("node-1", {key: "a"}),
        node("node-2", {key: other_value}),
        *(node(f"further-{n}") for n in range(further_nodes)),
        pod(DB, 0, spec=CLAIM),
        pod(DB, 1, node="node-2"),
        pod(JOB),
        *(pod("shop/DaemonSet/agent", n, node=f"further-{n}") for n in range(further_nodes)),
        policy(JOB, wait={"atMost": "4h"}),
        policy(DB, wait={"atMost": "10m", "keepAvailable": True}),
        volumes={("shop", "data"): volume},
    )


@pytest.mark.parametrize("nodes", [[], ["node-1"]])
@pytest.mark.parametrize(("options", "wanted"), SCENES.values(), ids=SCENES)
def test_check_predicts_a_tie_or_says_that_the_controller_cannot_tell(options, wanted, nodes):
    notes = build_report(scene(*options), nodes).notes
    found = [each for each in notes if each.name in ("goes-last", "kept-down")]
    assert [each.name for each in found] == ([wanted] if wanted else [])
    assert any("cannot tell" in each.message for each in found) is (wanted == "kept-down")


@pytest.mark.parametrize(("options", "wanted"), SCENES.values(), ids=SCENES)
async def test_controller_sees_the_predicted_ties_and_reads_each_object_once(options, wanted):
    state, reads = scene(*options), []
    stored = {each.metadata.name: to_builtins(each) for each in state.nodes} | {
        "db-0": {"spec": {"nodeName": "node-1", **CLAIM}},
        "data": {"spec": {"volumeName": "disk"}},
        "disk": to_builtins(state.volumes["shop", "data"]),
    }

    async def get(_resource, key):
        reads.append(key)
        return stored[key.name]

    health = (PodHealth(each.spec.node_name, each.workload) for each in state.pods)
    cached = [SimpleNamespace(value=PodCacheEntry(b"", health=each)) for each in health]
    client = SimpleNamespace(get=get)
    tied = TiedPods(client, NodeReader(client), cached)
    for _ in range(2):
        await tied.read(SimpleNamespace(uid="u", key=state.pods[0].key))
        assert ("u" in tied) is (wanted == "goes-last")
    assert len(reads) == len(set(reads))
