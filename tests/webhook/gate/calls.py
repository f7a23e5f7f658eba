"""Starts a hold with a call of ``pods/eviction``, and reads the gate's answers."""

from cluster.resources import EVICTIONS
from tests.builders.reviews import Json
from tests.fakes.gate_cluster import FAILOVER, World, call, under_way
from tests.webhook.running import Answer, Running, eventually
from webhook.gate.messages import MESSAGE_PREFIX

OTHER_UID = "11111111-7064-51e5-0c98-57dd86b50043"
MESH = "mesh.acme.io/drain"


def hold_message(answer: Answer) -> str:
    """Return the message of a held call, or "" if the call is admitted."""
    response = answer.response
    if response["allowed"]:
        assert "status" not in response
        return ""
    status = response["status"]
    assert (status["code"], status["reason"]) == (429, "TooManyRequests")
    # With that field, client-go would retry silently and not show why it waits.
    assert "retryAfterSeconds" not in status["details"]
    assert MESSAGE_PREFIX in status["message"]
    return str(status["message"])


def denial(answer: Answer, code: int = 429) -> str:
    """The message of a denial that the descheduler must not count as an eviction in progress."""
    status = answer.response["status"]
    assert (answer.response["allowed"], status["code"]) == (False, code)
    assert MESSAGE_PREFIX not in status["message"]
    return str(status["message"])


def annotations(world: World) -> Json:
    return world.requests()[0]["metadata"]["annotations"]


def begin(world: World, site: Running) -> None:
    """Call for a pod with two responders, and let the first one begin."""
    world.put_pod(FAILOVER, MESH)
    assert hold_message(call(site))
    eventually(world.requests)
    world.grant()
    world.put(EVICTIONS, under_way())
    eventually(lambda: "failing over" in hold_message(call(site)))
    world.asked.clear()
