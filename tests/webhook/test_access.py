"""Only calls with the gate secret start responders."""

import pytest
from structlog.testing import capture_logs

from tests.webhook.gate.world import FAILOVER, World, gated
from tests.webhook.reviews import review

SECRET = "s3cret" * 6
EVICTION = review(
    "CREATE",
    {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": "web-0", "namespace": "default"},
    },
    kind={"group": "policy", "version": "v1", "kind": "Eviction"},
    resource="pods",
    subresource="eviction",
)


@pytest.fixture
def world() -> World:
    world = World()
    world.put_pod(FAILOVER)
    return world


def test_only_the_secret_path_writes(tmp_path, world):
    with capture_logs() as logs, gated(tmp_path, world, gate_secret=SECRET) as site:
        for path in ("/gate", "/gate/wrong", f"/gate/{SECRET[:-1]}", f"/gate/{SECRET}0"):
            assert site.call(EVICTION, target=path).response["status"]["code"] == 429
        for path in ("/", "/gate/", "/gate/%C3%A9", f"/gate/{SECRET}/more"):
            answer = site.call(EVICTION, target=path)
            assert answer.status == 404
            assert SECRET.encode() not in answer.body
        assert world.writes() == []

        answer = site.call(EVICTION, target=f"/gate/{SECRET}?timeout=3s")
        assert answer.response["status"]["code"] == 429
        assert len(world.requests()) == 1
    assert sum("wrong secret" in line["event"] for line in logs) == 1
    assert "no secret" not in str(logs)
    assert SECRET not in str(logs)


@pytest.mark.parametrize("path", ["/gate", f"/gate/{SECRET}"])
def test_without_a_secret_it_warns_and_serves_both_paths(tmp_path, world, path):
    with capture_logs() as logs, gated(tmp_path, world) as site:
        assert site.call(EVICTION, target=path).response["status"]["code"] == 429
    assert len(world.requests()) == 1
    assert sum("the gate has no secret" in line["event"] for line in logs) == 1


def test_excluded_namespaces_are_admitted_without_a_lookup(tmp_path, world):
    with gated(tmp_path, world, gate_excluded_namespaces=("default",)) as site:
        assert site.call(EVICTION, target="/gate").response["allowed"]
    assert world.writes() == []
    assert "get pods/web-0" not in world.asked
