"""However a drain ends, it withdraws its requests or says which of them remain."""

import asyncio
from contextlib import suppress
from datetime import timedelta
from math import inf

import pytest

from cli.commands import drain
from cli.drain.options import DrainOptions, DryRun
from cli.drain.printer import DrainPrinter
from cli.drain.running import DrainRun
from cli.drain.stop_text import describe_stop
from cli.drain.stopping import STOP_SECONDS, StopResult
from cli.forecast.reading.targets import Targets
from cluster.failures import Unreachable
from drain.objects.key import Key
from tests.fakes import virtual_time
from tests.fakes.drain_api_server import FORBIDDEN, UNSERVED, Fault, ScriptedCluster

POD = Key("db", "db-0")
TIMEOUT = timedelta(seconds=10)
PATCH = "patch evictionrequests"


def is_withdrawal(request):
    return request.body["spec"] == {"intent": "Withdrawn"}


class SlowCluster(ScriptedCluster):
    """A write of the request arrives late, even if its sender has stopped waiting."""

    def __init__(self, *, creation=0, withdrawal=0):
        super().__init__(hold=inf)
        self._creation, self._withdrawal = creation, withdrawal

    async def send_with_reauth(self, request):
        if request.call.name != "evictionrequests" or not request.body or "dryRun" in request.query:
            return await super().send_with_reauth(request)
        return await asyncio.shield(self._send_late(request))

    async def _send_late(self, request):
        await asyncio.sleep(self._withdrawal if is_withdrawal(request) else self._creation)
        return await super().send_with_reauth(request)


class RacingCluster(ScriptedCluster):
    """The controller evicts the pod just before the withdrawal. No watch shows that in time."""

    def __init__(self, *, terminates):
        super().__init__(hold=inf)
        self._terminates = terminates

    async def send_with_reauth(self, request):
        if request.call.name == "evictionrequests" and request.body and is_withdrawal(request):
            metadata = self.pod["metadata"] | {"deletionTimestamp": "2026-07-01T12:00:00Z"}
            self.objects["pods"] = [self.pod | {"metadata": metadata}] if self._terminates else []
        return await super().send_with_reauth(request)


def stop(cluster, **how):
    """Return the result of the withdrawal, and the seconds that the drain has run."""
    run, seconds = run_until_stopped(cluster, **how)
    return run.stopped, seconds


def last_words(cluster, **how):
    run, _ = run_until_stopped(cluster, **how)
    with drain.command.make_context("usher drain", ["old"]):
        return "\n".join(describe_stop(run, is_interrupted=True))


def run_until_stopped(cluster, *, cancel_after=None, **flags):
    run = DrainRun(DrainOptions(nodes=("old",), force=True, **flags).settings())

    async def work():
        loop, task = (
            asyncio.get_running_loop(),
            asyncio.create_task(run.run(cluster, Targets(("old",)))),
        )
        start = loop.time()
        if cancel_after is not None:
            loop.call_later(cancel_after, task.cancel)
        with suppress(asyncio.CancelledError, BrokenPipeError):
            await task
        seconds = loop.time() - start
        await asyncio.sleep(STOP_SECONDS)
        return seconds

    return run, virtual_time.run(work(), "cluster")


@pytest.mark.parametrize("how", [{"timeout": TIMEOUT}, {"cancel_after": 10}], ids=str)
@pytest.mark.parametrize(("keeps", "intent"), [(False, "Withdrawn"), (True, "Eviction")])
def test_stopped_drain_withdraws_its_request_and_changes_nothing_else(how, keeps, intent):
    cluster = ScriptedCluster(hold=inf)
    result, _ = stop(cluster, keep_requests=keeps, **how)
    assert (result, cluster.intents) == (StopResult(0 if keeps else 1), [intent])
    assert cluster.node["spec"] == {"unschedulable": True}
    assert "DELETE" not in {each.method for each in cluster.seen}


def test_closed_pipe_withdraws_the_request(monkeypatch):
    def write(*_):
        if cluster.intents:
            raise BrokenPipeError

    cluster = ScriptedCluster(hold=inf)
    monkeypatch.setattr(DrainPrinter, "warn_of_stand_down", write)
    assert (stop(cluster)[0], cluster.intents) == (StopResult(1), ["Withdrawn"])


def test_request_that_is_being_created_is_withdrawn_once_it_exists():
    cluster = SlowCluster(creation=10)
    assert (stop(cluster, cancel_after=5)[0], cluster.intents) == (StopResult(1), ["Withdrawn"])


def test_signal_does_not_interrupt_the_withdrawal_after_a_timeout():
    result, _ = stop(SlowCluster(withdrawal=10), timeout=TIMEOUT, cancel_after=15)
    assert result == StopResult(1)


@pytest.mark.parametrize("delays", [{"creation": 1000}, {"withdrawal": 1000}], ids=str)
def test_write_that_hangs_is_reported_in_time(delays, capsys):
    result, seconds = stop(SlowCluster(**delays), cancel_after=5)
    assert result == StopResult(0, {POD: "the API server has not answered"})
    assert seconds == pytest.approx(5 + STOP_SECONDS, abs=1)
    assert "Withdrawing the requests" in capsys.readouterr().err


@pytest.mark.parametrize("error", [FORBIDDEN, Unreachable("refused")], ids=str)
@pytest.mark.parametrize("seconds", [3, inf])
def test_failed_withdrawal_is_repeated_and_never_counts_as_done(error, seconds):
    cluster = ScriptedCluster(Fault(PATCH, error, seconds, is_withdrawal), hold=inf)
    result, _ = stop(cluster, timeout=TIMEOUT)
    if seconds == inf:
        assert (result.withdrawn, cluster.intents) == (0, ["Eviction"])
        assert error.message in result.remaining[POD]
    else:
        assert (result, cluster.intents) == (StopResult(1), ["Withdrawn"])


def test_request_of_a_killed_run_is_withdrawn_by_the_next():
    cluster = ScriptedCluster(hold=inf)
    stop(cluster, timeout=TIMEOUT, keep_requests=True)
    assert (stop(cluster, timeout=TIMEOUT)[0], cluster.intents) == (StopResult(1), ["Withdrawn"])


@pytest.mark.parametrize("how", [{"timeout": TIMEOUT}, {"cancel_after": 10}], ids=str)
@pytest.mark.parametrize("terminates", [False, True])
def test_pod_that_went_meanwhile_is_named_and_does_not_count_as_withdrawn(how, terminates):
    assert last_words(RacingCluster(terminates=terminates), **how).startswith(
        "\nThese pods went before the command had stopped:\n  db/db-0\n\n0 requests withdrawn.\n"
    )


def test_pod_that_went_during_a_failing_withdrawal_is_not_said_to_be_at_risk():
    cluster = ScriptedCluster(Fault(PATCH, FORBIDDEN, inf, is_withdrawal), hold=15)
    assert stop(cluster, timeout=TIMEOUT)[0] == StopResult(gone=[POD])


def test_failed_list_of_pods_does_not_count_as_their_departure():
    def is_stopped(_request):
        return cluster.intents == ["Withdrawn"]

    cluster = ScriptedCluster(Fault("list pods", FORBIDDEN, inf, is_stopped), hold=inf)
    assert stop(cluster, timeout=TIMEOUT)[0] == StopResult(1)


def test_signal_before_the_first_write_names_the_requests_of_an_earlier_run():
    def is_dry_run(request):
        return "dryRun" in request.query

    cluster = ScriptedCluster(Fault("patch nodes", UNSERVED, 2, is_dry_run), hold=inf)
    assert last_words(cluster, cancel_after=1) == ""

    cluster = ScriptedCluster(hold=inf)
    stop(cluster, timeout=TIMEOUT, keep_requests=True)
    cluster.faults = [Fault("patch nodes", UNSERVED, 2, is_dry_run)]
    assert last_words(cluster, cancel_after=1) == (
        "\nThese pods can still be evicted, because an earlier run's requests are open:\n"
        "  db/db-0\n"
        "To stop: usher drain --withdraw old"
    )


def test_signal_before_the_first_read_says_that_earlier_requests_may_be_open():
    words = last_words(ScriptedCluster(), cancel_after=0.001)
    assert "If an earlier run has left requests" in words
    assert words.endswith("To stop: usher drain --withdraw old")


@pytest.mark.parametrize("dry_run", DryRun)
def test_finished_drain_and_dry_run_withdraw_nothing(dry_run):
    cluster = ScriptedCluster()
    assert stop(cluster, dry_run=dry_run)[0] == StopResult()
    assert "Withdrawn" not in cluster.intents
