"""How the gate finds the pods with responders that share a PDB with a pod without any."""

import math

import pytest

from cluster.resources import DISRUPTION_BUDGETS, EVICTIONS, PODS
from tests.fakes.gate_cluster import FAILOVER, World, call, gated, under_way
from tests.webhook.gate.calls import denial
from tests.webhook.running import eventually
from webhook.gate import shared_pdbs


class SelectorRecorder(World):
    """Records the selectors of pod lists. World itself understands only ``key=value``."""

    def __init__(self):
        super().__init__()
        self.selectors = []

    async def answer_list(self, query):
        if query.resource is PODS and query.namespace:
            self.selectors.append(query.selector)
            query = query._replace(selector="app=db")
        return await super().answer_list(query)


def put_pdb(world, selector):
    metadata = {"name": "db", "namespace": "default"}
    world.put(DISRUPTION_BUDGETS, {"metadata": metadata, "spec": {"selector": selector}})


def put_plain_pod(world):
    world.put_pod(metadata={"name": "db-1", "uid": "uid-db-1", "labels": {"app": "db"}})


def test_cached_pdb_members_are_refreshed_when_a_new_pods_responder_starts(tmp_path, monkeypatch):
    monkeypatch.setattr(shared_pdbs, "_MEMBERS_SECONDS", math.inf)
    world = World()
    put_pdb(world, {"matchLabels": {"app": "db"}})
    put_plain_pod(world)
    with gated(tmp_path, world) as site:
        assert call(site, pod="db-1").response["allowed"]

        world.put_pod(FAILOVER, metadata={"labels": {"app": "db"}})
        world.put(EVICTIONS, under_way())
        eventually(lambda: not call(site, pod="db-1").response["allowed"])
        assert "other pods of PodDisruptionBudget db" in denial(call(site, pod="db-1"))


@pytest.mark.parametrize(
    ("expression", "text"),
    [
        ({"key": "app", "operator": "In", "values": ["db", "web"]}, "app in (db,web)"),
        ({"key": "tier", "operator": "NotIn", "values": ["a", "b"]}, "tier notin (a,b)"),
        ({"key": "app", "operator": "Exists"}, "app"),
        ({"key": "canary", "operator": "DoesNotExist"}, "!canary"),
    ],
    ids=["In", "NotIn", "Exists", "DoesNotExist"],
)
def test_pods_are_listed_with_the_pdbs_selector(tmp_path, expression, text):
    world = SelectorRecorder()
    put_pdb(world, {"matchLabels": {"app": "db"}, "matchExpressions": [expression]})
    put_plain_pod(world)
    with gated(tmp_path, world) as site:
        assert call(site, pod="db-1").response["allowed"]
    assert world.selectors == [f"app=db,{text}"]
