"""Both elections, the controller's and the SDK's, while the API server is slow or hangs."""

import asyncio
from collections import deque
from contextlib import suppress
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from email.utils import format_datetime
from itertools import pairwise
from math import inf

import pytest
from kubernetes_asyncio.client import ApiException
from structlog.testing import capture_logs
from usher_responder._election import LeaseElection, LeaseLostError

from cluster.connection.server_time import ServerTime
from cluster.failures import Conflict, Unreachable
from cluster.leases.controller_lease import PAUSED, ControllerElector, with_annotation
from cluster.leases.leader_election import ElectionTimings
from drain.objects.key import Key
from tests.fakes import virtual_time

EPOCH = datetime(2026, 7, 1, tzinfo=UTC)
KEY = Key("db", "lease")


def now():
    return asyncio.get_running_loop().time()


class Server:
    """Stores one Lease, and records which replicas act."""

    def __init__(self):
        renewed = EPOCH + timedelta(seconds=now())
        spec = {"renewTime": renewed.isoformat()}
        self.lease = {"metadata": {"resourceVersion": "1"}, "spec": spec}
        self.acting, self.most_acting = set(), 0

    def store(self, lease):
        version = self.lease["metadata"]["resourceVersion"]
        if lease["metadata"]["resourceVersion"] != version:
            raise Conflict("the object has been modified")
        self.lease = deepcopy(lease)
        self.lease["metadata"]["resourceVersion"] = str(int(version) + 1)
        return deepcopy(self.lease)


class Replica:
    """One replica's connection, with the interfaces of both clients."""

    def __init__(self, server, *, read=0.0, write=0.0):
        self.server, self.read, self.write = server, read, write
        self.response = 0.0
        """How long the response to a write takes after it is stored."""
        self.next_writes = deque()
        """The durations of the next writes, in place of ``write``."""
        self.is_refused = False
        self.requests, self.terms = [], 0
        self.time = ServerTime()

    @property
    def acts(self):
        return self in self.server.acting

    async def act(self):
        self.terms += 1
        self.server.acting.add(self)
        self.server.most_acting = max(self.server.most_acting, len(self.server.acting))
        try:
            await asyncio.Event().wait()
        finally:
            self.server.acting.remove(self)

    async def _request(self, seconds):
        self.requests.append(sent := now())
        if self.is_refused:
            raise Unreachable("connection refused")
        await asyncio.sleep(seconds)
        date = format_datetime(EPOCH + timedelta(seconds=now()), usegmt=True)
        self.time.record_date_header(date, sent, now())

    async def get(self, *_):
        await self._request(self.read)
        return deepcopy(self.server.lease)

    async def replace(self, *arguments):
        await self._request(self.next_writes.popleft() if self.next_writes else self.write)
        stored = self.server.store(arguments[-1])
        await asyncio.sleep(self.response)
        return stored

    async def get_namespaced_custom_object(self, *_, _request_timeout):
        return await self._as_sdk(self.get(), _request_timeout)

    async def replace_namespaced_custom_object(self, *arguments, _request_timeout):
        return await self._as_sdk(self.replace(*arguments), _request_timeout)

    async def _as_sdk(self, request, seconds):
        try:
            return await asyncio.wait_for(request, seconds)
        except Conflict:
            raise ApiException(409, "Conflict") from None
        except Unreachable:
            raise ConnectionRefusedError from None


async def controller(replica):
    elector = ControllerElector(
        replica,
        KEY,
        str(id(replica)),
        ElectionTimings(),
        lambda _: None,
        annotations=dict,
        settings={},
    )
    while True:
        await elector.acquire()
        work = asyncio.create_task(replica.act())
        try:
            await elector.hold()
        finally:
            work.cancel()


async def sdk(replica):
    with suppress(LeaseLostError):
        await LeaseElection(replica, KEY.name, KEY.namespace).run(replica.act)


both_elections = pytest.mark.parametrize("elect", [controller, sdk])


def run(scene):
    """Run ``scene(server, start)``, in which ``start(elect, **latencies)`` adds a replica."""

    async def main():
        server, tasks = Server(), []

        def start(elect, **latencies):
            replica = Replica(server, **latencies)
            tasks.append(asyncio.create_task(elect(replica)))
            return replica

        await scene(server, start)
        assert server.most_acting <= 1
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)

    virtual_time.run(main(), "cluster", "usher_responder")


@both_elections
@pytest.mark.parametrize(("read", "write"), [(0.01, 4), (0.01, 4.9), (4, 4), (4.9, 0.01)])
def test_lease_is_acquired_and_kept_while_requests_take_under_five_seconds(elect, read, write):
    async def scene(_, start):
        leader = start(elect, read=read, write=write)
        await asyncio.sleep(10)
        standby = start(elect, read=read, write=write)
        await asyncio.sleep(600)
        assert (leader.acts, leader.terms, standby.terms) == (True, 1, 0)

    run(scene)


@both_elections
def test_leader_keeps_the_lease_when_writes_become_slow(elect):
    async def scene(_, start):
        leader = start(elect)
        for leader.write in (0, 4, 0, 4.9, 1):
            await asyncio.sleep(61)
        assert (leader.acts, leader.terms) == (True, 1)

    run(scene)


@both_elections
@pytest.mark.parametrize("write", [0.01, 1])
def test_hung_write_gets_a_second_attempt(elect, write):
    async def scene(_, start):
        leader = start(elect, read=0.01, write=write)
        for _ in range(20):
            await asyncio.sleep(30)
            leader.next_writes.append(inf)
        await asyncio.sleep(30)
        assert (leader.acts, leader.terms, len(leader.next_writes)) == (True, 1, 0)

    run(scene)


@both_elections
@pytest.mark.parametrize(("write", "response"), [(0, 0), (4, 0), (0, 4.9), (0, inf)])
@pytest.mark.parametrize("seconds", range(20, 26))
def test_leader_that_is_cut_off_stops_before_the_standby_starts(elect, write, response, seconds):
    async def scene(_, start):
        leader = start(elect, write=write)
        await asyncio.sleep(10)
        leader.response = response
        standby = start(elect)
        await asyncio.sleep(seconds)
        leader.read = leader.write = inf
        await asyncio.sleep(30)
        assert (leader.acts, standby.acts) == (False, True)

    run(scene)


@both_elections
def test_timeout_is_logged_as_a_timeout_and_not_as_a_wrong_clock(elect, caplog):
    async def scene(_, start):
        leader = start(elect)
        await asyncio.sleep(10)
        leader.write = 6
        await asyncio.sleep(120)
        assert not leader.acts

    with capture_logs() as logs:
        run(scene)
    text = f"{logs} {caplog.text}"
    assert "the request timed out" in text
    assert "clock" not in text


@pytest.mark.parametrize(("elect", "interval"), [(controller, 2), (sdk, 0.5)])
def test_refused_renewals_are_not_retried_in_a_busy_loop(elect, interval):
    async def scene(_, start):
        leader = start(elect)
        await asyncio.sleep(11)
        leader.is_refused, leader.requests = True, []
        await asyncio.sleep(7)
        assert min(b - a for a, b in pairwise(leader.requests)) >= interval - 0.001

    run(scene)


@pytest.mark.parametrize("seconds", range(20, 25))
def test_slow_renewals_leave_room_for_an_equally_slow_pause(seconds):
    """After a conflict, the API server runs a patch's admission again."""

    async def scene(server, start):
        start(controller, write=4)
        await asyncio.sleep(seconds + 0.5)
        async with asyncio.timeout(30):
            while PAUSED not in server.lease["metadata"].get("annotations", {}):
                patched = with_annotation(server.lease, PAUSED, "incident")
                await asyncio.sleep(4)
                with suppress(Conflict):
                    server.store(patched)
        renewed = server.lease["spec"]["renewTime"]
        await asyncio.sleep(20)
        assert server.lease["spec"]["renewTime"] != renewed
        assert PAUSED in server.lease["metadata"]["annotations"]

    run(scene)


def test_release_that_times_out_is_logged():
    async def scene():
        replica = Replica(Server())
        elector = ControllerElector(
            replica, KEY, "me", ElectionTimings(), lambda _: None, annotations=dict, settings={}
        )
        await elector.acquire()
        replica.write = inf
        await elector.release()

    with capture_logs() as logs:
        virtual_time.run(scene(), "cluster")
    assert "timed out" in logs[-1]["error"]


@pytest.mark.parametrize("seconds", [4, 4.3, 4.9])
@pytest.mark.parametrize("onset", [20, 20.5, 21, 21.9])
def test_sdk_keeps_its_lease_when_all_requests_suddenly_become_slow(seconds, onset):
    async def scene(_, start):
        leader = start(sdk)
        await asyncio.sleep(1)
        standby = start(sdk)
        for _ in range(3):
            await asyncio.sleep(onset)
            leader.read = leader.write = seconds
            await asyncio.sleep(60)
            leader.read = leader.write = 0
        assert (leader.acts, leader.terms, standby.terms) == (True, 1, 0)

    run(scene)


def test_sdk_repeats_a_write_that_times_out_without_a_read():
    async def scene(_, start):
        leader = start(sdk)
        await asyncio.sleep(1)
        leader.read = inf
        leader.next_writes.append(inf)
        await asyncio.sleep(60)
        assert (leader.acts, len(leader.next_writes)) == (True, 0)

    run(scene)


def test_sdk_keeps_its_lease_when_the_response_to_a_write_is_lost():
    async def scene(_, start):
        leader = start(sdk)
        await asyncio.sleep(1)
        leader.response = inf
        await asyncio.sleep(2)
        leader.response = 0
        await asyncio.sleep(60)
        assert leader.acts

    run(scene)


@pytest.mark.parametrize("is_taken", [False, True])
def test_sdk_reads_after_a_conflict_and_stops_only_for_another_holder(is_taken):
    async def scene(server, start):
        leader = start(sdk)
        await asyncio.sleep(1)
        lease = deepcopy(server.lease)
        lease["metadata"]["labels"] = {"team": "db"}
        if is_taken:
            lease["spec"]["holderIdentity"] = "another replica"
        server.store(lease)
        await asyncio.sleep(2 if is_taken else 60)
        assert leader.acts != is_taken
        assert server.lease["metadata"]["labels"] == {"team": "db"}
        assert server.lease["spec"]["holderIdentity"] == lease["spec"]["holderIdentity"]

    run(scene)
