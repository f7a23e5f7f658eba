"""When Usher counts the upstream controller as working."""

from datetime import timedelta
from types import SimpleNamespace

import pytest

from cluster.failures import Forbidden, NotFound, Unreachable
from cluster.installation.upstream import UpstreamState
from cluster.resources import CLUSTER_ROLES
from controller.upstream.detector import TRACE_AGE, UpstreamDetector
from controller.upstream.probe import MANAGER, UpstreamProbe
from rules.text.times import format_time
from tests.fakes.api_store import START

ACTIVE, ABSENT, UNKNOWN, _ = UpstreamState
TICK = 5


class Server:
    """An API server with the upstream controller's role, and a detector that polls it."""

    def __init__(self, *, is_upstream_working=False, leads=True):
        self.now = START
        self.time = SimpleNamespace(now=lambda: self.now)
        self.is_upstream_working = is_upstream_working
        self.role_failure = self.write_failure = self.probe = None
        self.is_backing_off = False
        """Whether the upstream controller ignores the stored probe, after failed writes."""
        self.writes = 0
        probe = UpstreamProbe(self, "usher-system", lambda: leads)
        self.detector = UpstreamDetector(self, self.time.now, probe)

    async def get(self, resource, _):
        if resource == CLUSTER_ROLES:
            if self.role_failure:
                raise self.role_failure
            return {}
        if self.probe is None:
            raise NotFound("no such request")
        if self.is_upstream_working and not self.is_backing_off:
            self.probe["managedFields"].append({"manager": MANAGER})
        return {"metadata": self.probe}

    async def create(self, _resource=None, _namespace="", document=None):
        stored = {"uid": "u", "creationTimestamp": format_time(self.now), "managedFields": []}
        self._write(stored | (document["metadata"] if document else {}))
        self.is_backing_off = False

    async def delete(self, *_):
        self._write(None)

    def _write(self, probe):
        if self.write_failure:
            raise self.write_failure
        self.probe, self.writes = probe, self.writes + 1

    def write_eviction(self, manager=MANAGER, ago=timedelta()):
        entry = {"manager": manager, "time": format_time(self.now - ago)}
        self.detector.check_eviction({"metadata": {"managedFields": [entry]}})

    async def states(self, seconds, *, is_writing=False):
        """Poll for ``seconds``, and return the state after each poll."""
        found = []
        for _ in range(seconds // TICK):
            self.now += timedelta(seconds=TICK)
            if is_writing:
                self.write_eviction()
            await self.detector.check_cluster_role()
            found.append(self.detector.state)
        return found


async def working_upstream():
    server = Server(is_upstream_working=True)
    assert await server.states(10) == [UNKNOWN, ACTIVE]
    return server


async def test_rbac_role_of_the_upstream_controller_alone_does_not_make_usher_yield():
    server = Server()
    states = await server.states(3600)
    assert (ACTIVE in states, set(states[7:])) == (False, {ABSENT})
    assert server.writes <= 2 * 3600 / 15
    server.is_upstream_working = True
    assert await server.states(TICK) == [ACTIVE]
    assert MANAGER in server.detector.stand_down_reason()


async def test_no_probe_is_written_without_the_upstream_role():
    server = Server(is_upstream_working=True)
    server.role_failure = NotFound("no such role")
    assert (set(await server.states(60, is_writing=True)), server.writes) == ({ABSENT}, 0)


@pytest.mark.parametrize("stops_after", [100, 105, 110])
async def test_stopped_upstream_controller_is_detected_within_a_minute(stops_after):
    server = await working_upstream()
    assert set(await server.states(stops_after)) == {ACTIVE}
    server.is_upstream_working = False
    assert (await server.states(50))[-1] is ABSENT


async def test_upstream_controller_still_counts_as_active_during_its_leader_change():
    server = await working_upstream()
    server.is_upstream_working = False
    states = await server.states(25)
    server.is_upstream_working = True
    assert set(states + await server.states(60)) == {ACTIVE}


async def test_busy_upstream_controller_that_ignores_the_probe_counts_as_active_only_for_a_while():
    server = await working_upstream()
    server.is_upstream_working = False
    assert set(await server.states(TRACE_AGE.seconds, is_writing=True)) == {ACTIVE}
    assert (await server.states(20, is_writing=True))[-1] is ABSENT


async def test_upstream_controller_stays_absent_despite_a_forged_field_manager():
    server = Server()
    await server.states(60)
    assert set(await server.states(600, is_writing=True)) == {ABSENT}


async def upstream_in_backoff(outage):
    """The upstream controller can write again, but will not retry the stored probe."""
    server = await working_upstream()
    server.is_upstream_working = False
    assert (await server.states(outage))[-1] is ABSENT
    server.is_upstream_working = server.is_backing_off = True
    return server


@pytest.mark.parametrize("outage", [100, 105, 110, 3600])
async def test_upstream_controller_in_backoff_is_detected_again_with_a_new_probe_request(outage):
    server = await upstream_in_backoff(outage)
    assert (await server.states(20))[-1] is ACTIVE


@pytest.mark.parametrize("outage", [100, 105, 110])
async def test_write_by_the_upstream_controller_triggers_a_new_probe_request_at_once(outage):
    server = await upstream_in_backoff(outage)
    assert (await server.states(2 * TICK, is_writing=True))[-1] is ACTIVE


async def test_standby_replica_sees_the_upstream_controller_as_absent_despite_replaced_probes():
    server = Server()
    await server.states(60)
    standby = UpstreamDetector(server, server.time.now, UpstreamProbe(server, "", lambda: False))
    await standby.check_cluster_role()
    assert standby.state is ABSENT


@pytest.mark.parametrize(
    "metadata", [{}, {"annotations": {"probe.usher.dev/unanswered-since": "x"}}]
)
async def test_probe_request_without_a_valid_annotation_counts_as_unanswered_since_its_creation(
    metadata,
):
    """Usher 0.5 wrote no annotation."""
    server = Server(is_upstream_working=True)
    await server.create(document={"metadata": metadata})
    server.is_backing_off = True
    server.now += timedelta(days=3)
    assert await server.states(2 * TICK) == [ABSENT, ACTIVE]


async def test_standby_replica_reads_the_upstream_probe_request_and_writes_nothing():
    server = Server(is_upstream_working=True, leads=False)
    assert (set(await server.states(60)), server.writes) == ({UNKNOWN}, 0)
    await server.create()
    assert (set(await server.states(60)), server.writes) == ({ACTIVE}, 1)


async def test_upstream_controller_state_becomes_unknown_only_after_a_long_api_outage():
    server = await working_upstream()
    server.role_failure = server.write_failure = Unreachable("no answer")
    assert set(await server.states(25)) == {ACTIVE}
    assert (await server.states(25))[-1] is UNKNOWN
    server.write_failure = None
    assert await server.states(TICK) == [ACTIVE]


@pytest.mark.parametrize("denied", ["role_failure", "write_failure"])
async def test_upstream_controller_is_detected_by_its_recent_writes_if_probing_is_forbidden(denied):
    server = Server(is_upstream_working=True)
    setattr(server, denied, Forbidden("no", "a permission"))
    server.write_eviction("kubectl")
    assert set(await server.states(60)) == {UNKNOWN}
    assert set(await server.states(60, is_writing=True)) == {ACTIVE}
    assert (await server.states(30))[-1] is UNKNOWN


@pytest.mark.parametrize("ago", [timedelta(days=31), -timedelta(days=365)])
def test_old_or_future_write_of_the_upstream_controller_does_not_make_usher_yield(ago):
    server = Server()
    server.write_eviction(ago=ago)
    assert server.detector.stand_down_reason() is None


@pytest.mark.parametrize("time", ["", "yesterday", None])
def test_upstream_write_without_a_valid_timestamp_does_not_make_usher_yield(time):
    detector = Server().detector
    detector.check_eviction({"metadata": {"managedFields": [{"manager": MANAGER, "time": time}]}})
    assert detector.stand_down_reason() is None


async def test_upstream_controller_is_detected_by_its_writes_if_there_is_no_probe_request():
    server = Server()
    server.write_failure = Forbidden("forbidden", "create evictionrequests")
    await server.detector.check_cluster_role()
    server.write_eviction()
    assert await server.states(TICK) == [ACTIVE]
    assert server.probe is None
