"""Which writes get the common labels, and which denials get a remedy."""

import json

import pytest

from cluster.connection.transport import Transport
from cluster.failures import Rejected
from cluster.own_objects import REMEDY, OwnObjectsClient
from cluster.resources import DEPLOYMENTS, EVICTION_REQUESTS, EVICTIONS, LEASES, NODES
from drain.objects.key import Key

KEY = Key("shop", "web")
TEAM = {"team": "platform"}


@pytest.fixture
def client(monkeypatch):
    """A client whose API server answers with the request's body."""

    async def echo(_, request):
        return json.dumps(request.body).encode()

    monkeypatch.setattr(Transport, "response_body", echo)
    return OwnObjectsClient(None, "test", TEAM)


def labeled(labels):
    return {"metadata": {"labels": labels}}


async def test_each_kind_of_write_gets_the_labels_and_leaves_its_argument_alone(client):
    document = labeled({})
    assert await client.create(LEASES, "shop", document) == labeled(TEAM)
    assert await client.replace(LEASES, KEY, document) == labeled(TEAM)
    assert await client.merge(EVICTION_REQUESTS, KEY, {}) == labeled(TEAM)
    assert json.loads(await client.apply(EVICTIONS, KEY, document, manager="m")) == labeled(TEAM)
    assert document == labeled({})


async def test_objects_of_others_and_subresources_get_none(client):
    assert await client.merge(NODES, KEY, {}) == {}
    assert await client.merge(DEPLOYMENTS, KEY, {}) == {}
    assert await client.apply(EVICTIONS, KEY, {}, subresource="status", manager="m") == b"{}"


async def test_update_replaces_an_outdated_value_and_keeps_other_labels(client):
    stored = labeled({"team": "old", "backup": "no"})
    assert await client.replace(LEASES, KEY, stored) == labeled(TEAM | {"backup": "no"})


async def test_labels_that_usher_reads_are_neither_added_nor_replaced(client):
    client.labels = {"usher.dev/gate": "true", "role": "requester", "acme.io/drain": "x"}
    own = labeled({"acme.io/drain": "requester"})
    assert await client.create(EVICTIONS, "shop", own) == own
    request = await client.create(EVICTION_REQUESTS, "shop", {})
    assert request == labeled({"role": "requester", "acme.io/drain": "x"})


@pytest.mark.parametrize(
    ("message", "has_remedy"),
    [
        ('admission webhook "validation.gatekeeper.sh" denied the request: no', True),
        ("ValidatingAdmissionPolicy 'team' with binding 'all' denied request: no", True),
        ('admission webhook "validate.usher.dev" denied the request: no', False),
        ("exceeded quota: objects", False),
    ],
)
async def test_only_the_denial_of_another_rule_gets_the_remedy(
    client, monkeypatch, message, has_remedy
):
    async def deny(*_):
        raise Rejected(message)

    monkeypatch.setattr(Transport, "response_body", deny)
    with pytest.raises(Rejected, match=f"{message}$") as raised:
        await client.create(EVICTION_REQUESTS, "shop", {})
    assert (REMEDY in str(raised.value)) == has_remedy
