"""When an agent with watches reads, and what that costs. It runs in virtual time."""

import asyncio
import shutil
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest
from cryptography import x509

from certs.agent import POLL_SECONDS
from certs.contents import CERTIFICATE, issued_at
from certs.handshake import Address, PresentedCertificate
from certs.renewal import Lifetimes, renewal_time
from tests.internal_errors import no_internal_errors
from tests.sweep.faults import LATENCY_SECONDS
from tests.sweep.installation import SECRET, configurations, run
from tests.sweep.messages import StatusError, forbidden
from tests.sweep.watches import Watch

__all__ = ["no_internal_errors"]

TARGET = next(iter(configurations()))
OBJECTS = len(configurations()) + 1
SETTLED = 12
"""Seconds after which a new agent has skipped a pass."""
NEXT_PASS = POLL_SECONDS + 1


def leaf(directory):
    return x509.load_pem_x509_certificate((directory / CERTIFICATE).read_bytes())


def count(requests, *verbs):
    """Count the requests for the Secret and the webhook configurations."""
    resources = {"secrets", *(each.resource.name for each in configurations())}
    return sum(requests[f"{verb} {resource}"] for verb in verbs for resource in resources)


def cost_of_polling(requests, seconds):
    """The reads of 1cfe26c3: a pass every five seconds, and those of each check of the Service."""
    passes = seconds / (POLL_SECONDS + OBJECTS * LATENCY_SECONDS)
    return OBJECTS * passes + (OBJECTS - 1) * requests["list services"]


def disturb_watches(installation, disturb):
    """Pass the reply to each new watch through ``disturb(request, reply)``."""
    server = installation.network.server
    serve = server.serve

    async def serve_disturbed(request):
        reply = await serve(request)
        return disturb(request, reply) if request.verb == "watch" else reply

    server.serve = serve_disturbed


def denied(request, _reply):
    return forbidden(request).reply


def denied_for_the_secret(request, reply):
    return denied(request, reply) if request.resource == "secrets" else reply


def gone(_request, _reply):
    return StatusError(410, "too old resource version").reply


def after(seconds, end):
    def disturb(_request, reply):
        asyncio.get_running_loop().call_later(seconds, end, reply.body)
        return reply

    return disturb


def buffered(_request, reply):
    reply.body._collect = lambda: None
    return reply


def test_idle_agent_reads_once_a_minute_and_renews_its_watches(tmp_path):
    async def test(installation):
        installation.start_agent()
        await asyncio.sleep(SETTLED)
        return await installation.count_requests(600)

    requests = run(test, tmp_path)
    assert requests["get secrets"] == 10
    assert (count(requests, "get"), count(requests, "watch")) == (10 * OBJECTS, 2 * OBJECTS)


def test_emptied_ca_bundle_is_repaired_at_the_next_pass_whenever_that_happens(tmp_path):
    async def test(installation):
        installation.start_agent()
        await asyncio.sleep(SETTLED)
        for step in range(10):
            await asyncio.sleep(2 * POLL_SECONDS + step / 2)
            installation.apply(TARGET)
            await asyncio.sleep(NEXT_PASS)
            assert installation.is_injected(TARGET), step

    run(test, tmp_path)


def test_change_during_a_pass_is_repaired_at_the_next_one(tmp_path):
    async def test(installation):
        installation.start_agent()
        await asyncio.sleep(SETTLED)
        while not (await installation.count_requests(LATENCY_SECONDS / 2))["get secrets"]:
            pass
        installation.apply(TARGET)  # after the pass has read it
        await asyncio.sleep(NEXT_PASS)
        assert installation.is_injected(TARGET)

    run(test, tmp_path)


def test_missing_configuration_is_not_polled_and_gets_its_bundle_when_it_appears(tmp_path):
    async def test(installation):
        installation.storage.remove(TARGET.resource.name, TARGET.name)
        installation.start_agent()
        await asyncio.sleep(SETTLED)
        assert not (await installation.count_requests(20))["get secrets"]
        installation.apply(TARGET)
        await asyncio.sleep(NEXT_PASS)
        assert installation.is_injected(TARGET)

    run(test, tmp_path)


def test_deleted_secret_is_replaced_and_the_wait_for_its_ca_is_polled(tmp_path):
    async def test(installation):
        directory = installation.start_agent(lives=Lifetimes(wait=timedelta(seconds=30)))
        await asyncio.sleep(SETTLED)
        first = leaf(directory)
        installation.storage.remove("secrets", SECRET.name)
        await asyncio.sleep(NEXT_PASS)
        assert installation.storage.lookup("secrets", *SECRET)
        assert (await installation.count_requests(21))["get secrets"] == 4
        assert leaf(directory) == first
        await asyncio.sleep(15)
        assert leaf(directory) != first

    run(test, tmp_path)


def test_renewal_that_falls_due_does_not_wait_for_the_next_minute(tmp_path):
    async def test(installation):
        directory = installation.start_agent(lives=Lifetimes(leaf=timedelta(seconds=30)))
        await asyncio.sleep(SETTLED)
        first = leaf(directory)
        await asyncio.sleep(20)
        delay = issued_at(leaf(directory)) - renewal_time(first)
        assert timedelta() <= delay <= timedelta(seconds=NEXT_PASS)

    run(test, tmp_path)


def test_lost_and_unwritable_key_pair_is_retried_at_each_pass(tmp_path):
    async def test(installation):
        directory = installation.start_agent()
        await asyncio.sleep(SETTLED)
        first = leaf(directory)
        shutil.rmtree(directory)
        directory.touch()
        await asyncio.sleep(NEXT_PASS)
        assert "cannot write the key pair" in installation.warnings[0]
        directory.unlink()
        await asyncio.sleep(NEXT_PASS)
        assert leaf(directory) == first

    run(test, tmp_path)


def test_agent_with_a_directory_for_its_store_keeps_polling(tmp_path):
    async def test(installation):
        directory = installation.start_agent(secret=None)
        await asyncio.sleep(SETTLED)
        first = leaf(directory)
        (directory / CERTIFICATE).write_bytes(b"")
        await asyncio.sleep(NEXT_PASS)
        assert leaf(directory) != first

    run(test, tmp_path)


def test_server_that_starts_in_seconds_causes_no_warning(tmp_path, monkeypatch):
    handshake = AsyncMock(side_effect=ConnectionRefusedError("refused"))
    monkeypatch.setattr("certs.agent.fetch_certificate", handshake)

    async def test(installation):
        directory = installation.start_agent(served=Address("localhost", 9443))
        await asyncio.sleep(17)
        for _ in range(2):
            handshake.side_effect = None
            handshake.return_value = PresentedCertificate(leaf(directory))
            await asyncio.sleep(NEXT_PASS)
            assert installation.logs[-1]["event"] == "certificate served"
            secret = installation.storage.lookup("secrets", *SECRET)
            installation.storage.save(
                "secrets", secret | {"data": secret["data"] | {"tls.crt": ""}}
            )
            await asyncio.sleep(2 * NEXT_PASS)
        assert installation.warnings == []

    run(test, tmp_path)


@pytest.mark.parametrize("seconds", [0, 5], ids=["refused", "hanging"])
def test_server_that_stays_down_is_a_warning_within_30_seconds(tmp_path, monkeypatch, seconds):
    async def fail(*_):
        await asyncio.sleep(seconds)
        raise OSError("no")

    monkeypatch.setattr("certs.agent.fetch_certificate", fail)

    async def test(installation):
        installation.start_agent(served=Address("localhost", 9443))
        await asyncio.sleep(30)
        assert installation.warnings == ["TLS handshake with localhost:9443 failed: no"]

    run(test, tmp_path)


def test_stalled_watch_delays_one_repair_by_a_minute_at_most_and_the_next_not_at_all(tmp_path):
    async def test(installation):
        installation.start_agent()
        await asyncio.sleep(SETTLED)
        for watch in installation.storage.watches:
            watch._collect = lambda: None
        installation.apply(TARGET)
        await asyncio.sleep(NEXT_PASS)
        assert not installation.is_injected(TARGET)
        await asyncio.sleep(60 - NEXT_PASS)
        assert installation.is_injected(TARGET)
        installation.apply(TARGET)
        await asyncio.sleep(NEXT_PASS)
        assert installation.is_injected(TARGET)

    run(test, tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize(
    "disturb",
    [
        denied,
        denied_for_the_secret,
        gone,
        buffered,
        pytest.param(after(0, Watch._end), id="ends-at-once"),
        pytest.param(after(2, Watch.disconnect), id="cut-after-2-seconds"),
        pytest.param(after(7, Watch.disconnect), id="cut-after-7-seconds"),
    ],
)
def test_failing_watches_delay_no_repair_and_cost_no_more_than_polling(tmp_path, disturb):
    async def test(installation):
        disturb_watches(installation, disturb)
        installation.start_agent()
        await asyncio.sleep(1)
        requests = await installation.count_requests(600)
        assert count(requests, "get", "watch") <= cost_of_polling(requests, 600)
        for _ in range(5):
            installation.apply(TARGET)
            await asyncio.sleep(NEXT_PASS)
            assert installation.is_injected(TARGET)
        assert installation.warnings == []

    run(test, tmp_path)


@pytest.mark.slow
def test_denied_watch_is_logged_once_and_a_later_permission_is_used(tmp_path):
    async def test(installation):
        installation.network.server._may_watch = False
        installation.start_agent()
        assert count(await installation.count_requests(1200), "watch") <= 7
        (line,) = (each for each in installation.logs if "cannot watch" in each["event"])
        assert "the permission to watch" in line["error"]
        installation.network.server._may_watch = True
        await asyncio.sleep(900 + NEXT_PASS)
        assert (await installation.count_requests(120))["get secrets"] == 2

    run(test, tmp_path)


def test_flood_of_events_costs_no_more_than_polling(tmp_path):
    async def flood(storage):
        while True:
            document = storage.lookup(TARGET.resource.name, "", TARGET.name)
            annotations = {"acme.io/version": str(storage.version)}
            metadata = document["metadata"] | {"annotations": annotations}
            storage.save(TARGET.resource.name, document | {"metadata": metadata})
            await asyncio.sleep(0.5)

    async def test(installation):
        installation.start_agent()
        await asyncio.sleep(SETTLED)
        installation.start(flood(installation.storage))
        requests = await installation.count_requests(330)
        assert requests["get secrets"] > 60
        assert count(requests, "get", "watch") <= cost_of_polling(requests, 330)

    run(test, tmp_path)
