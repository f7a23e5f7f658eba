"""An API error does not end the report of a broken webhook configuration."""

from contextlib import suppress
from types import SimpleNamespace
from unittest.mock import Mock, patch

import pytest
from structlog.testing import capture_logs

from certs.injection import CaBundleClient, ConfigurationRef
from certs.monitor import RegistrationMonitor
from cluster.failures import ClusterFailure, Forbidden, NotFound, Unauthenticated
from cluster.installation.registration.faults import NO_ANSWER
from cluster.installation.registration.probe import GateAnswer, Probe
from cluster.installation.registration.webhooks import KINDS, START_WEBHOOK
from tests.fakes.lists import FakeLists, Listed

TARGET = ConfigurationRef(next(iter(KINDS)), "usher-gate")


def new_monitor(client, metrics):
    """The agent has read nothing yet, so the monitor reads the configuration itself."""
    bundles = CaBundleClient(client, [TARGET])
    return RegistrationMonitor(client, [TARGET], (), metrics=metrics, bundles=bundles)


class UnreachableGate(FakeLists):
    result = Probe.FAILED_OPEN

    async def get(self, *_):
        return {"webhooks": [{"name": START_WEBHOOK}]}

    async def answer_list(self, _query):
        return Listed([{"metadata": {"name": "default"}}])

    async def probe_gate(self, _namespace):
        if isinstance(self.result, ClusterFailure):
            raise self.result
        return GateAnswer(self.result)


@pytest.mark.parametrize(
    ("result", "causes"),
    [
        (Probe.ANSWERED, set()),
        (Probe.DENIED, {NO_ANSWER.cause}),
        (Unauthenticated("no", "evict"), {NO_ANSWER.cause}),
        (Forbidden("no", "evict", was_granted=True, refused_seconds=10), {NO_ANSWER.cause}),
    ],
    ids=["answer", "500", "401", "403"],
)
async def test_only_an_answer_of_the_gate_ends_its_fault(result, causes):
    client, reports = UnreachableGate(), []
    metrics = SimpleNamespace(record_faults=reports.append)
    monitor = new_monitor(client, metrics)
    for _ in range(4):
        await monitor.check()
    assert reports[-1] == {NO_ANSWER.cause}
    client.result = result
    with suppress(ClusterFailure):
        await monitor.check()
    assert reports[-1] == causes


async def test_repair_is_logged_although_it_passes_through_another_fault():
    client = UnreachableGate()
    monitor = new_monitor(client, Mock())
    with capture_logs() as logs:
        with patch.object(client, "get", side_effect=NotFound("no")):
            for _ in range(4):
                await monitor.check()
        await monitor.check()
        client.result = Probe.ANSWERED
        await monitor.check()
        await monitor.check()
    assert [each["log_level"] for each in logs] == ["error", "info"]


async def test_fault_in_the_agents_reads_is_confirmed_only_by_fresh_reads():
    client, reports = UnreachableGate(), []
    client.result = Probe.ANSWERED
    metrics = SimpleNamespace(record_faults=reports.append)
    bundles = CaBundleClient(client, [TARGET])
    with patch.object(client, "get", side_effect=NotFound("no")):
        await bundles.read()
    monitor = RegistrationMonitor(client, [TARGET], (), metrics=metrics, bundles=bundles)
    with patch.object(client, "get", wraps=client.get) as get:
        for _ in range(8):
            await monitor.check()
    assert reports == [set()] * 8
    assert get.call_count == 4
