"""After a lost CA, the agent waits for API servers only if a pod may serve."""

import asyncio
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from certs.contents import decode
from certs.renewal import WAIT
from certs.serving_pods import may_be_served
from cluster.failures import ServerFailure
from cluster.responses.listing import ListQuery
from tests.fakes.certificate_cluster import Bundles, Replica, World, settle
from tests.fakes.lists import fake_list

SERVICE = {"service": {"namespace": "usher-system", "name": "usher"}}
URL = {"url": "https://usher.example"}


def ask(clients: list[Any], slices: list[Any]) -> bool:
    def list_slices(query: ListQuery) -> list[Any]:
        assert query.namespace == "usher-system"
        assert query.selector == "kubernetes.io/service-name=usher"
        return slices

    cluster: Any = SimpleNamespace(list=fake_list(list_slices))
    configurations = [{"webhooks": [{"clientConfig": client}]} for client in clients]
    return asyncio.run(may_be_served(cluster, configurations))


def slice_with(**conditions: bool) -> dict[str, Any]:
    return {"endpoints": [{"conditions": conditions}]}


@pytest.mark.parametrize(
    ("slices", "may_serve"),
    [
        ([{"endpoints": None}], False),
        ([slice_with(ready=False)], False),
        ([slice_with(ready=False), slice_with(ready=True)], True),
        ([slice_with(ready=False, terminating=True)], True),
        ([slice_with()], True),
        ([], True),
    ],
)
def test_endpoints_decide_whether_a_pod_may_serve(slices: list[Any], *, may_serve: bool) -> None:
    assert ask([SERVICE], slices) is may_serve


@pytest.mark.parametrize("clients", [[], [URL], [SERVICE, URL]])
def test_pod_may_serve_unless_every_webhook_calls_a_service(clients: list[Any]) -> None:
    assert ask(clients, [{"endpoints": None}])


@pytest.fixture
def world() -> World:
    """A cluster whose Secret was deleted under a running pod."""
    world = World()
    settle(world, Replica(world, 0))
    world.delete()
    return world


def time_to_certificate(world: World, replica: Replica) -> timedelta:
    start = world.now
    settle(world, replica)
    assert decode(world.files).serving is not None
    return world.now - start


def test_new_installation_does_not_wait_for_a_lost_ca(world: World) -> None:
    world.served.clear()
    assert time_to_certificate(world, Replica(world, 1)) < WAIT / 4


def test_new_agent_waits_while_another_pod_serves(world: World) -> None:
    assert time_to_certificate(world, Replica(world, 1)) >= WAIT


def test_agent_that_has_delivered_a_certificate_waits_although_no_pod_is_ready() -> None:
    world = World()
    replica = Replica(world, 0)
    settle(world, replica)
    world.delete()
    world.served.clear()
    assert time_to_certificate(world, replica) >= WAIT


def test_agent_waits_if_it_cannot_read_the_endpoints(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail(*_: object) -> bool:
        raise ServerFailure("cannot be read")

    monkeypatch.setattr(Bundles, "may_be_served", fail)
    world.served.clear()
    assert time_to_certificate(world, Replica(world, 1)) >= WAIT
