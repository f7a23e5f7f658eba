"""The Patroni example's decisions in situations that are slow to produce with a real database."""

import aiohttp
import pytest
from aiohttp import web
from usher_responder.testing import FakeEvictions

from examples.patroni_responder import MemberPod, PatroniError, choose_candidate, step, switch_over

LEADER = {"name": "a", "role": "leader", "state": "running"}
REPLICA = {"name": "b", "role": "replica", "state": "streaming", "lag": 0}


@pytest.mark.parametrize(
    ("member", "pod", "alone", "beside_another"),
    [
        ({}, {}, "b", "b"),
        ({}, {"is_being_evicted": True}, None, "c"),
        ({}, {"is_ready": False}, None, "c"),
        ({}, {"is_on_drained_node": True}, "b", "c"),
        ({"lag": "unknown"}, {}, None, "c"),
        ({"lag": 2**21}, {}, None, "c"),
        ({"state": "starting"}, {}, None, "c"),
        ({"tags": {"nofailover": True}}, {}, None, "c"),
        ({"tags": {"failover_priority": 0}}, {}, None, "c"),
        ({"role": "sync_standby"}, {"is_being_evicted": True}, None, None),
    ],
)
def test_switchover_prefers_a_healthy_replica_that_is_not_being_evicted(
    member, pod, alone, beside_another
):
    pods = {"a": MemberPod(""), "b": MemberPod("", **pod), "c": MemberPod("")}
    members = [LEADER, REPLICA | member]
    assert choose_candidate(members, pods) == alone
    assert choose_candidate([*members, REPLICA | {"name": "c"}], pods) == beside_another


async def test_failed_switchover_or_patroni_error_never_releases_the_pod(aiohttp_server):
    members = [LEADER, REPLICA]

    async def handle(request):
        if request.method == "POST":
            return web.Response(status=412, text="no good candidates")
        return web.json_response({"members": members}, status=200 if members else 503)

    app = web.Application()
    app.router.add_route("*", "/{path}", handle)
    pods = dict.fromkeys("ab", MemberPod(f"http://127.0.0.1:{(await aiohttp_server(app)).port}"))
    async with aiohttp.ClientSession() as http:
        assert await step(http, "b", pods) == (True, "a is the leader")
        assert await step(http, "a", pods) == (
            False,
            "switchover to b: HTTP 412: no good candidates",
        )
        members.remove(LEADER)
        assert (await step(http, "b", pods))[0] is False
        members.clear()
        with pytest.raises(PatroniError, match="503"):
            await step(http, "a", pods)


async def test_known_cause_of_a_failure_is_reported():
    evictions = FakeEvictions()
    eviction = evictions.add(switch_over)
    await evictions.take_turn(switch_over, eviction)
    assert eviction.outcome == "failed"
    assert "the pod has no label cluster-name" in eviction.messages[-1]
