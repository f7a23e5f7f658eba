"""The gate's answers to the evictor of Kubernetes 1.38, and its Events beside that controller."""

import pytest

from cluster.resources import EVICTIONS, LEASES
from drain.objects.key import Key
from rules.model.api import EVICTOR
from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE
from rules.model.lifecycle.request_metadata import BACKGROUND_ANNOTATION, GATE_REQUESTER
from rules.rule_parts.callers import EVICTORS
from tests.fakes.gate_cluster import FAILOVER, World, call, gated, under_way
from tests.webhook.gate.calls import begin, denial, hold_message
from tests.webhook.running import eventually

LEASE = {"namespace": "usher-system", "name": "usher-controller"}
UPSTREAM = {"username": "system:kube-controller-manager"}


@pytest.fixture
def world():
    return World()


@pytest.fixture
def site(world, tmp_path):
    with gated(tmp_path, world, leases=(Key(**LEASE),)) as running:
        yield running


def at_the_evictor(*requesters):
    eviction = under_way(EVICTOR)
    eviction["status"]["requesters"] = [{"name": n, "intent": "Eviction"} for n in requesters]
    return eviction


@pytest.mark.parametrize("user", sorted(EVICTORS))
@pytest.mark.parametrize("responders", [(), (FAILOVER,)])
def test_paused_usher_denies_the_upstream_evictor_for_any_existing_pod(
    world, site, user, responders
):
    evictor = {"username": user}
    world.put_pod(*responders)
    assert not hold_message(call(site, userInfo=evictor))

    world.put(LEASES, {"metadata": LEASE | {"annotations": {"usher.dev/paused": "incident"}}})
    assert denial(call(site, userInfo=evictor)).endswith("`usher resume`: incident")
    assert not hold_message(call(site, userInfo=evictor, pod="gone"))

    world.put(LEASES, {"metadata": dict(LEASE)})
    assert not hold_message(call(site, userInfo=evictor))
    assert world.writes() == []


def test_upstream_evictor_is_denied_if_only_the_gate_requested_the_eviction(world, site):
    begin(world, site)
    world.put(EVICTIONS, at_the_evictor(GATE_REQUESTER))
    eventually(lambda: not hold_message(call(site)))
    assert denial(call(site, userInfo=UPSTREAM)) == AWAITING_RETRY_MESSAGE

    world.put(EVICTIONS, at_the_evictor(GATE_REQUESTER, "acme.io/drain"))
    eventually(lambda: call(site, userInfo=UPSTREAM).response["allowed"])


def test_upstream_evictor_evicts_for_the_descheduler_which_does_not_retry(world, site):
    begin(world, site)
    world.put(EVICTIONS, at_the_evictor(GATE_REQUESTER))
    eventually(lambda: not hold_message(call(site)))
    assert not call(site, userInfo=UPSTREAM).response["allowed"]

    world.patch_request({BACKGROUND_ANNOTATION: "true"})
    eventually(lambda: call(site, userInfo=UPSTREAM).response["allowed"])


@pytest.mark.parametrize(
    ("first_listed", "event"), [(0, "EvictionAdmitted"), (2, "RespondersSkipped")]
)
def test_event_says_whether_the_responders_ran(world, site, first_listed, event):
    begin(world, site)
    eviction = under_way(EVICTOR)
    for field in ("targetResponders", "responders"):
        del eviction["status"][field][:first_listed]
    world.put(EVICTIONS, eviction)
    eventually(lambda: f"create events {event}" in world.asked)
    assert set(world.writes()) - {"create events EvictionHeld"} == {f"create events {event}"}
