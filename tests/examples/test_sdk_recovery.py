"""The SDK recovers from a dead watch, an etcd restore and a lost API server, in virtual time."""

import asyncio
from copy import deepcopy

import pytest
from kubernetes_asyncio.client import ApiException
from usher_responder import respond, responder
from usher_responder._client import _WATCH_SECONDS
from usher_responder._election import LeaseElection
from usher_responder.evictions import UndecidedForbiddenError
from usher_responder.testing import FakeEvictions

from rules.model.api import Eviction
from rules.model.decode import decode_model
from rules.model.lifecycle.absent_responders import absent_from
from rules.model.lifecycle.progress import classify_eviction
from tests.fakes import virtual_time


class DeadWatches(FakeEvictions):
    """Each watch ends on time, and delivers nothing."""

    pod_refusals = 0

    async def _events(self, _watch):
        await asyncio.sleep(_WATCH_SECONDS)
        for event in ():
            yield event

    async def get_pod(self, pod):
        if self.pod_refusals:
            self.pod_refusals -= 1
            raise UndecidedForbiddenError("forbidden")
        return await super().get_pod(pod)


def play(handler, change, seconds):
    """Call ``change`` ten seconds into a turn, and return what has run ``seconds`` later."""
    journal = []

    @responder("db.acme.io/failover")
    async def work(turn):
        journal.append("start")
        try:
            await handler(turn)
        finally:
            journal.append("end")

    @work.on_cancel
    async def undo(_turn):
        journal.append("undo")

    async def scene():
        evictions = DeadWatches()
        eviction = evictions.add(work)
        backup = deepcopy(eviction.document)
        task = asyncio.create_task(respond(work, evictions=evictions))
        await asyncio.sleep(10)
        journal.clear()
        change(evictions, eviction, backup)
        await asyncio.sleep(seconds)
        assert not task.done()
        return list(journal)

    return virtual_time.run(scene(), "usher_responder")


async def keep_reporting(turn):
    while True:
        await turn.report("copying")
        await asyncio.sleep(1)


async def stay_silent(_turn):
    await asyncio.Event().wait()


async def fail(_turn):
    raise RuntimeError("no standby")


async def finish(_turn):
    pass


def withdraw(evictions, eviction, _backup):
    evictions.withdraw(eviction)


def delete(evictions, eviction, _backup):
    evictions.delete(eviction)


def delete_while_server_starts(evictions, eviction, _backup):
    evictions.pod_refusals = 2
    evictions.delete(eviction)


def restore(_evictions, eviction, backup):
    eviction.document = backup


def restore_to_before_the_turn(_evictions, eviction, _backup):
    eviction.document["status"]["targetResponders"][0]["state"] = "Inactive"


@pytest.mark.parametrize("change", [withdraw, delete, delete_while_server_starts])
def test_handler_is_canceled_at_its_next_report_and_undone_after_a_new_list(change):
    assert play(keep_reporting, change, 5) == ["end"]
    assert play(keep_reporting, change, 12) == ["end", "undo"]


def test_failed_handler_is_not_retried_once_a_read_shows_the_end():
    assert play(fail, withdraw, 60) == ["start", "end", "undo"]


@pytest.mark.parametrize("change", [withdraw, restore_to_before_the_turn])
def test_silent_handler_is_canceled_within_two_minutes(change):
    assert play(stay_silent, change, 120) == ["end", "undo"]


def test_completed_turn_runs_again_only_if_a_restore_has_lost_its_completion():
    assert play(finish, lambda *_: None, 600) == []
    assert play(finish, restore, 120) == ["start", "end"]
    assert play(finish, restore, 600) == ["start", "end"]


class SlowLeases:
    """Each request takes a second, apart from those that time out."""

    def __init__(self):
        self.lease = {"metadata": {"resourceVersion": "1"}, "spec": {}}
        self.timeouts = 0

    async def _request(self, timeout_seconds):
        if self.timeouts:
            self.timeouts -= 1
            await asyncio.sleep(timeout_seconds)
            raise TimeoutError
        await asyncio.sleep(1)

    async def get_namespaced_custom_object(self, *_, _request_timeout):
        await self._request(_request_timeout)
        return self.lease

    async def replace_namespaced_custom_object(self, *arguments, _request_timeout):
        await self._request(_request_timeout)
        if arguments[-1]["metadata"] != self.lease["metadata"]:
            raise ApiException(409, "Conflict")
        version = int(self.lease["metadata"]["resourceVersion"]) + 1
        self.lease = arguments[-1] | {"metadata": {"resourceVersion": str(version)}}
        return self.lease


def test_leader_survives_a_request_that_times_out():
    leases, results = SlowLeases(), []

    async def lead():
        leases.timeouts = 1
        await asyncio.sleep(60)
        results.append(leases.timeouts)

    virtual_time.run(LeaseElection(leases, "failover", "db").run(lead), "usher_responder")
    assert results == [0]


def test_responder_whose_handler_keeps_failing_does_not_count_as_not_running():
    @responder("db.acme.io/failover")
    async def work(_turn):
        raise OSError

    async def scene():
        evictions = FakeEvictions()
        eviction = evictions.add(work)
        task = asyncio.create_task(respond(work, evictions=evictions))
        await asyncio.sleep(120)
        assert not task.done()
        return classify_eviction(decode_model(Eviction, eviction.document)).turn

    turn = virtual_time.run(scene(), "usher_responder")
    assert (turn.heartbeat_time, absent_from(turn)) == (None, None)
